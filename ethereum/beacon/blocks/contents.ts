/**
 * The SSZ of BlockContents begins with the offsets of its parts. The last two are the proofs and
 * the blobs. Before them are the block and, from Gloas on, its payload.
 */
const OFFSET_BYTES = 4
const LEAST_PARTS = 3

type Places = { readonly head: number; readonly proofs: number; readonly blobs: number }

/** Returns where the parts begin. Undefined if they are not in order. */
function placesIn(ssz: Uint8Array): Places | undefined {
  if (ssz.length < LEAST_PARTS * OFFSET_BYTES) return undefined
  const view = new DataView(ssz.buffer, ssz.byteOffset, ssz.byteLength)
  const head = view.getUint32(0, true)
  if (head < LEAST_PARTS * OFFSET_BYTES || head > ssz.length) return undefined
  const [proofs, blobs] = [view.getUint32(head - 2 * OFFSET_BYTES, true), view.getUint32(head - OFFSET_BYTES, true)]
  return proofs >= head && blobs >= proofs && blobs <= ssz.length ? { head, proofs, blobs } : undefined
}

/** Returns contents with the same block, and with other proofs and blobs. */
function withBlobs(ssz: Uint8Array, places: Places, { proofs, blobs }: Readonly<Record<'proofs' | 'blobs', Uint8Array>>): Uint8Array {
  const contents = Buffer.concat([ssz.subarray(0, places.proofs), proofs, blobs])
  contents.writeUInt32LE(places.proofs + proofs.length, places.head - OFFSET_BYTES)
  return contents
}

const NOTHING = new Uint8Array(0)

/**
 * Splits BlockContents into contents without blobs, and the blobs with their proofs. Undefined if
 * there are none, or if the bytes are no contents.
 */
export function detachBlobs(ssz: Uint8Array): { readonly ssz: Uint8Array; readonly blobs: Uint8Array | undefined } {
  const places = placesIn(ssz)
  if (places === undefined || places.proofs === ssz.length) return { ssz, blobs: undefined }
  const head = Buffer.alloc(OFFSET_BYTES)
  head.writeUInt32LE(places.blobs - places.proofs)
  return {
    ssz: withBlobs(ssz, places, { proofs: NOTHING, blobs: NOTHING }),
    blobs: Buffer.concat([head, ssz.subarray(places.proofs)]),
  }
}

/** Reverses `detachBlobs`. Bytes of another member may make contents that are none. */
export function attachBlobs(ssz: Uint8Array, blobs: Uint8Array): Uint8Array {
  const places = placesIn(ssz)
  if (places === undefined || blobs.length < OFFSET_BYTES) return ssz
  const length = new DataView(blobs.buffer, blobs.byteOffset, blobs.byteLength).getUint32(0, true)
  const from = Math.min(OFFSET_BYTES + length, blobs.length)
  return withBlobs(ssz, places, { proofs: blobs.subarray(OFFSET_BYTES, from), blobs: blobs.subarray(from) })
}
