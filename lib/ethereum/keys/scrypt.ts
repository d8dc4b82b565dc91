import type { ScryptOptions } from 'node:crypto'

// Limits, so that a manipulated key file cannot use up the machine's memory or time.
/** N·r·p: four times geth's, which is 1 GiB and some seconds. */
const MAX_SCRYPT_WORK = 2 ** 23
const MAX_SCRYPT_BYTES = 129 * MAX_SCRYPT_WORK
const MAX_ROUNDS = 10 ** 7

/**
 * Returns Node's options for a cost of scrypt (RFC 7914).
 * @throws RangeError above the limit.
 */
export function toScryptOptions(N: number, r: number, p: number): ScryptOptions {
  // Reject 0 too, which Node would replace by its default.
  if (Math.min(N, r, p) >= 1 && N * r * p <= MAX_SCRYPT_WORK) return { N, r, p, maxmem: MAX_SCRYPT_BYTES }
  throw new RangeError(`expected a cost of scrypt from 1 to ${MAX_SCRYPT_WORK}, got n = ${N}, r = ${r}, p = ${p}`)
}

/**
 * Returns the rounds of PBKDF2.
 * @throws RangeError above the limit.
 */
export function checkPbkdf2Rounds(rounds: number): number {
  if (rounds <= MAX_ROUNDS) return rounds
  throw new RangeError(`expected at most ${MAX_ROUNDS} rounds of PBKDF2, got ${rounds}`)
}
