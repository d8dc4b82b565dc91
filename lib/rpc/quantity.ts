import type { Hex } from '#common/ids.ts'
import { ChainError } from './errors.ts'

/**
 * Reads a number of a JSON-RPC answer.
 * @throws ChainError MALFORMED, which names the request.
 */
export function parseQuantity(what: string, answer: unknown): bigint {
  if (typeof answer === 'string' && /^0x[0-9a-fA-F]{1,64}$/.test(answer)) return BigInt(answer)

  const got = JSON.stringify(answer)?.slice(0, 120)
  throw new ChainError('MALFORMED', `${what}: expected a number in hex from the execution client, got ${got}`, { what })
}

/** Reads a block number, a nonce or a time, like `parseQuantity`. */
export function parseSafeQuantity(what: string, answer: unknown): number {
  const amount = parseQuantity(what, answer)
  if (amount <= Number.MAX_SAFE_INTEGER) return Number(amount)
  throw new ChainError('MALFORMED', `${what}: expected a number below 2^53 from the execution client, got ${amount}`, {
    what,
  })
}

/**
 * Reads the bytes of a JSON-RPC answer.
 * @throws ChainError MALFORMED, which names the request.
 */
export function parseHexData(what: string, answer: unknown): Hex {
  if (typeof answer === 'string' && /^0x([0-9a-fA-F]{2})*$/.test(answer)) return answer.toLowerCase() as Hex

  const got = JSON.stringify(answer)?.slice(0, 120)
  throw new ChainError('MALFORMED', `${what}: expected bytes in hex from the execution client, got ${got}`, { what })
}

/** Returns a number as JSON-RPC takes it: hex without leading zeros. */
export function toQuantity(value: number | bigint): string {
  return `0x${value.toString(16)}`
}
