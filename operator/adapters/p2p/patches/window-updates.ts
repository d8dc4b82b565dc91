import { override } from './override.ts'

// Bytes of a yamux header: version (0), type, flags (2), stream (4), length (4), big-endian.
const HEADER_BYTES = 12
const WINDOW_UPDATE = 1

/** A quarter of the smallest window, so the sender never runs out of window. */
const HOLD_BYTES = 64 << 10
/** The limit for streams with a held update. An honest connection has six. */
const MAX_HELD = 64

type Bytes = Uint8Array | { readonly byteLength: number; subarray(): Uint8Array }

/**
 * Batches a stream's yamux window updates until they add up to `HOLD_BYTES`. The library sends one for each message.
 * The yamux specification allows both.
 */
export function holdWindowUpdates<D extends Bytes>(stream: { send(data: D | Uint8Array): boolean }): void {
  const held = new Map<number, number>()
  override<typeof stream.send>(stream, 'send', (send) => (data) => {
    const update = decodeUpdate(data)
    if (update === undefined) return send(data)

    const bytes = (held.get(update.stream) ?? 0) + update.bytes
    held.delete(update.stream)
    if (bytes >= HOLD_BYTES) return send(encodeUpdate(update.stream, bytes))
    held.set(update.stream, bytes)

    // Evict the least recently updated stream. Otherwise closed streams would fill the map, and nothing would be
    // batched.
    const [oldest] = held
    if (oldest === undefined || held.size <= MAX_HELD) return true
    held.delete(oldest[0])
    return send(encodeUpdate(...oldest))
  })
}

/** Decodes a plain window update. Undefined for any other frame, also for updates that open or close a stream. */
function decodeUpdate(data: Bytes): { readonly stream: number; readonly bytes: number } | undefined {
  if (data.byteLength !== HEADER_BYTES) return undefined

  const frame = data.subarray()
  const view = new DataView(frame.buffer, frame.byteOffset, HEADER_BYTES)
  // Version 0, the type, and no flags, read as one number.
  if (view.getUint32(0) !== WINDOW_UPDATE << 16) return undefined
  return { stream: view.getUint32(4), bytes: view.getUint32(8) }
}

function encodeUpdate(stream: number, bytes: number): Uint8Array {
  const frame = new Uint8Array(HEADER_BYTES)
  const view = new DataView(frame.buffer)
  view.setUint32(0, WINDOW_UPDATE << 16)
  view.setUint32(4, stream)
  view.setUint32(8, bytes)
  return frame
}
