import type { Hex } from '#common/ids.ts'
import { ParseError } from '#common/parse.ts'

/**
 * V8 stores typed arrays of up to this size inline. For those, copying is faster than accessing `.buffer`, which moves
 * the bytes off the heap.
 */
const MAX_INLINE_BYTES = 64

/** Returns bytes as lower-case hex with 0x. */
export function bytesToHex(bytes: Uint8Array): Hex {
  const view =
    bytes.length <= MAX_INLINE_BYTES
      ? Buffer.from(bytes)
      : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  return `0x${view.toString('hex')}`
}

/**
 * Returns the bytes of 0x-prefixed hex.
 * @throws ParseError
 */
export function hexToBytes(hex: string): Uint8Array {
  // Node stops decoding at the first character that is no hex digit.
  const bytes = Buffer.from(hex.slice(2), 'hex')

  if (!hex.startsWith('0x') || bytes.length * 2 !== hex.length - 2) {
    throw new ParseError('NOT_HEX', `expected 0x and an even number of hex digits, got ${hex.slice(0, 80)}`)
  }

  return new Uint8Array(bytes)
}
