import { hasher } from '@chainsafe/persistent-merkle-tree'
import { BYTES_PER_CHUNK } from './flat-tree.ts'

// Hashes and searches SSZ lists of fixed-size records directly on their bytes, without deserializing them.

/** Records that are hashed at a time. */
const BATCH = 4_096
const KEY_BYTES = 48

/** Returns the size in bytes of the leaves of the smallest full tree that holds `bytes` bytes. */
const getTreeBytes = (bytes: number): number =>
  BYTES_PER_CHUNK * 2 ** Math.ceil(Math.log2(Math.ceil(bytes / BYTES_PER_CHUNK)))

/** Hashes `count` trees of one size, whose leaves follow each other, and returns their roots. */
function computeRoots(leaves: Uint8Array, count: number): Uint8Array {
  let level = leaves

  while (level.length > count * BYTES_PER_CHUNK) {
    const above = new Uint8Array(level.length / 2)
    hasher.hashInto(level, above)
    level = above
  }

  return level
}

/** For a few bytes, a loop is faster than `set` with a subarray. */
function copy(source: Uint8Array, from: number, target: Uint8Array, to: number, length: number): void {
  for (let i = 0; i < length; i++) target[to + i] = source[from + i] ?? 0
}

/**
 * Returns the hash tree roots of a list's records, one after the other.
 * @param fields The size of each field of a record, in bytes.
 * @throws RangeError if the last record is incomplete.
 */
export function computeRecordRoots(records: Uint8Array, fields: readonly number[]): Uint8Array {
  const recordBytes = fields.reduce((sum, bytes) => sum + bytes, 0)
  const width = getTreeBytes(fields.length * BYTES_PER_CHUNK)
  const count = records.length / recordBytes
  if (!Number.isInteger(count))
    throw new RangeError(`expected records of ${recordBytes} bytes each, got ${records.length} bytes`)

  const roots = new Uint8Array(count * BYTES_PER_CHUNK)

  for (let first = 0; first < count; first += BATCH) {
    const size = Math.min(BATCH, count - first)
    const chunks = new Uint8Array(size * width)
    let start = first * recordBytes

    for (const [field, bytes] of fields.entries()) {
      const to = field * BYTES_PER_CHUNK

      if (bytes <= BYTES_PER_CHUNK) {
        for (let i = 0; i < size; i++) copy(records, start + i * recordBytes, chunks, to + i * width, bytes)
      } else {
        const padded = getTreeBytes(bytes)
        const leaves = new Uint8Array(size * padded)
        for (let i = 0; i < size; i++) copy(records, start + i * recordBytes, leaves, i * padded, bytes)

        const hashed = computeRoots(leaves, size)
        for (let i = 0; i < size; i++) copy(hashed, i * BYTES_PER_CHUNK, chunks, to + i * width, BYTES_PER_CHUNK)
      }

      start += bytes
    }

    roots.set(computeRoots(chunks, size), first * BYTES_PER_CHUNK)
  }

  return roots
}

/**
 * Creates a search function for records that start with a public key. It takes a prefix that includes at least the key,
 * and returns the index of the first matching record. It scans an index of the last 4 bytes of each key, and compares
 * the whole prefix only on a hit.
 */
export function createRecordFinder(
  records: Uint8Array,
  recordBytes: number,
): (start: Uint8Array) => number | undefined {
  const bytes = Buffer.from(records.buffer, records.byteOffset, records.byteLength)
  const keyEnds = new Int32Array(records.length / recordBytes)
  for (let index = 0; index < keyEnds.length; index++)
    keyEnds[index] = bytes.readInt32LE(index * recordBytes + KEY_BYTES - 4)

  return (prefix) => {
    const keyEnd = Buffer.from(prefix).readInt32LE(KEY_BYTES - 4)

    for (let index = keyEnds.indexOf(keyEnd); index >= 0; index = keyEnds.indexOf(keyEnd, index + 1)) {
      const at = index * recordBytes
      if (bytes.subarray(at, at + prefix.length).equals(prefix)) return index
    }

    return undefined
  }
}
