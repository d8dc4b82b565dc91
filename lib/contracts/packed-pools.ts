import { type PackedPool, unpackPool } from '#client/reads/pool-lifecycle.ts'
import type { Contracts } from './ports.ts'

/** Packed pools per call. ethers needs a few milliseconds to decode this many. */
const WORDS_PER_CALL = 500

/**
 * Reads the pools with ids from 1 to `last` at the latest block.
 * @throws ChainError
 */
export async function readPackedPools({ read }: Pick<Contracts, 'read'>, last: number): Promise<readonly PackedPool[]> {
  const found: PackedPool[] = []

  for (let first = 1; first <= last; first += WORDS_PER_CALL) {
    const size = Math.min(WORDS_PER_CALL, last + 1 - first)
    const words = await read({ contract: 'pools', method: 'pools', args: [first, size] })
    for (const word of words) found.push(unpackPool(word, found.length + 1))
  }

  return found
}
