import { createKeccak } from 'hash-wasm'
import type { Hex } from '#common/ids.ts'
import { hexToBytes } from './hex.ts'

// In WebAssembly a hash takes a tenth of the time.
const hasher = await createKeccak(256)

/** Returns the Keccak-256 hash of bytes, as bytes. */
export const keccakBytes = (data: Uint8Array): Uint8Array => hasher.init().update(data).digest('binary')

/**
 * Returns the Keccak-256 hash of bytes, or of 0x-prefixed hex.
 * @throws ParseError
 */
export function keccak256(data: Uint8Array | string): Hex {
  const bytes = typeof data === 'string' ? hexToBytes(data) : data
  return `0x${hasher.init().update(bytes).digest('hex')}`
}
