import { hasher } from '@chainsafe/persistent-merkle-tree'
import type { PublicKey } from '../../client/ids.ts'
import { bytesToHex, hexToBytes } from '../core/parse.ts'
import type { ValidatorArgs } from '../core/proof-arguments.ts'
import { BYTES_PER_CHUNK } from './flat-tree.ts'

/**
 * Size of a validator's record in the SSZ of a state: eight fields of fixed size (consensus spec,
 * Validator).
 */
export const RECORD_BYTES = 121
const RECORD_CHUNKS = 8
/** Records that are hashed at a time. */
const BATCH = 4_096

/** Returns the hash tree roots of the registry's records, one after the other. */
export function recordRoots(registry: Uint8Array): Uint8Array {
  const count = registry.length / RECORD_BYTES
  const roots = new Uint8Array(count * BYTES_PER_CHUNK)
  const keys = new Uint8Array(BATCH * 2 * BYTES_PER_CHUNK)
  const keyRoots = new Uint8Array(BATCH * BYTES_PER_CHUNK)
  const chunks = new Uint8Array(BATCH * RECORD_CHUNKS * BYTES_PER_CHUNK)
  for (let first = 0; first < count; first += BATCH) {
    const size = Math.min(BATCH, count - first)
    for (let i = 0; i < size; i++) {
      const at = (first + i) * RECORD_BYTES
      keys.set(registry.subarray(at, at + 48), i * 2 * BYTES_PER_CHUNK)
    }
    hasher.hashInto(keys.subarray(0, size * 2 * BYTES_PER_CHUNK), keyRoots.subarray(0, size * BYTES_PER_CHUNK))
    for (let i = 0; i < size; i++) {
      const at = (first + i) * RECORD_BYTES
      const to = i * RECORD_CHUNKS * BYTES_PER_CHUNK
      chunks.set(keyRoots.subarray(i * BYTES_PER_CHUNK, (i + 1) * BYTES_PER_CHUNK), to)
      chunks.set(registry.subarray(at + 48, at + 80), to + BYTES_PER_CHUNK)
      chunks.set(registry.subarray(at + 80, at + 88), to + 2 * BYTES_PER_CHUNK)
      chunks[to + 3 * BYTES_PER_CHUNK] = registry[at + 88] ?? 0
      for (let epoch = 0; epoch < 4; epoch++) {
        chunks.set(registry.subarray(at + 89 + epoch * 8, at + 97 + epoch * 8), to + (4 + epoch) * BYTES_PER_CHUNK)
      }
    }
    let level = chunks.subarray(0, size * RECORD_CHUNKS * BYTES_PER_CHUNK)
    while (level.length > size * BYTES_PER_CHUNK) {
      const above = new Uint8Array(level.length / 2)
      hasher.hashInto(level, above)
      level = above
    }
    roots.set(level, first * BYTES_PER_CHUNK)
  }
  return roots
}

/** Reads the record at a place of the registry. */
export function recordAt(registry: Uint8Array, index: number): ValidatorArgs {
  const record = registry.subarray(index * RECORD_BYTES, (index + 1) * RECORD_BYTES)
  const numbers = new DataView(record.buffer, record.byteOffset, RECORD_BYTES)
  const key = new Uint8Array(2 * BYTES_PER_CHUNK)
  key.set(record.subarray(0, 48))
  return {
    pubkeyRoot: bytesToHex(hasher.digest64(key.subarray(0, BYTES_PER_CHUNK), key.subarray(BYTES_PER_CHUNK))),
    withdrawalCredentials: bytesToHex(record.subarray(48, 80)),
    effectiveBalance: numbers.getBigUint64(80, true),
    slashed: record[88] === 1,
    activationEligibilityEpoch: numbers.getBigUint64(89, true),
    activationEpoch: numbers.getBigUint64(97, true),
    exitEpoch: numbers.getBigUint64(105, true),
    withdrawableEpoch: numbers.getBigUint64(113, true),
  }
}

/**
 * Returns the place of the record with this public key. Undefined when the registry does not have
 * it.
 */
export function placeOf(registry: Uint8Array, publicKey: PublicKey): number | undefined {
  const bytes = Buffer.from(registry.buffer, registry.byteOffset, registry.byteLength)
  const key = hexToBytes(publicKey)
  let at = bytes.indexOf(key)
  // The same bytes may also stand across two fields, or two records.
  while (at % RECORD_BYTES > 0) at = bytes.indexOf(key, at + 1)
  return at < 0 ? undefined : at / RECORD_BYTES
}
