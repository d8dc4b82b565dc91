import { OpenPoolsError } from '#common/errors.ts'
import type { Hex } from '#common/ids.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'

/**
 * A peer's bytes are not a valid message.
 * - TOO_LONG: the message has more bytes than it should
 * - MALFORMED: the message ends early, or a field has a value that it cannot have
 */
export class CodecError extends OpenPoolsError<'TOO_LONG' | 'MALFORMED'> {}

// The signer process hashes packed lists and should load few packages, so these functions do not use `ssz.ts`.

/** Concatenates values of `size` bytes each. Null becomes zeros. */
export const packHexList = (values: readonly (Hex | null)[], size: number): Uint8Array =>
  hexToBytes(`0x${values.map((value) => value?.slice(2) ?? '00'.repeat(size)).join('')}`)

/**
 * Reverses `packHexList`.
 * @throws CodecError unless the bytes are exactly `count` values.
 */
export function unpackHexList(bytes: Uint8Array, count: number, size: number): readonly (Hex | null)[] {
  if (bytes.length !== count * size)
    throw new CodecError('MALFORMED', `expected ${count * size} bytes, got ${bytes.length}`)
  return Array.from({ length: count }, (_, index) =>
    zeroToNull(bytesToHex(bytes.subarray(index * size, (index + 1) * size))),
  )
}

/** Returns null for an all-zero value. Null is encoded and hashed as zeros, so decoders must not tell the two apart. */
export const zeroToNull = <T extends Hex>(value: T): T | null => (/^0x0*$/.test(value) ? null : value)
