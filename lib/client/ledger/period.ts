// Turns a period into blocks.
import { isLocalChain } from '#common/local-chain.ts'
import { ClientError } from '../errors.ts'
import type { Header } from '../logs/log-cache.ts'
import { type BlockView, isBlockStale, type Network } from '../network.ts'

/** A period in seconds since 1970. Without an end, it reaches the deployment or the view's block. */
export type HistoryPeriod = {
  readonly from?: number | undefined
  /** The first second after the period. */
  readonly until?: number | undefined
}

/** @throws ClientError BAD_PERIOD, or STALE_NODE if a node that is behind would cut the period short. */
export function checkPeriod({ chainId }: Network, { block }: BlockView, period: HistoryPeriod): void {
  const { from = 0, until = Number.POSITIVE_INFINITY } = period
  // This refuses NaN and a `Date` too.
  const isValid = typeof from === 'number' && typeof until === 'number' && from < until
  if (isValid && until > block.timestamp && !isLocalChain(chainId) && isBlockStale(block.timestamp))
    throw new ClientError('STALE_NODE', { time: block.timestamp })
  if (!isValid || from > block.timestamp) throw new ClientError('BAD_PERIOD', { from, until })
}

export type BlockTime = Pick<Header, 'number' | 'timestamp'>

/**
 * Returns the number of the last block before a time (seconds since 1970). Slots are regular, so interpolation finds it
 * in a few requests.
 * @param known Blocks in ascending order. The result is never outside them.
 */
export async function findBlockBefore(
  time: number,
  known: readonly [BlockTime, ...BlockTime[]],
  getHeader: (number: number) => Promise<BlockTime>,
): Promise<number> {
  let low = known.findLast(({ timestamp }) => timestamp < time)
  let high = known.find(({ timestamp }) => timestamp >= time)
  if (low === undefined) return known[0].number
  if (high === undefined) return low.number

  for (let guesses = 0; high.number - low.number > 1; guesses++) {
    // Where blocks are irregular, interpolation crawls. Bisecting in between bounds the search.
    const isBisecting = guesses > 3 && guesses % 2 === 0
    const fraction: number = isBisecting ? 0.5 : (time - low.timestamp) / (high.timestamp - low.timestamp)
    const guess: number = low.number + Math.floor(fraction * (high.number - low.number))
    const block = await getHeader(Math.min(high.number - 1, Math.max(low.number + 1, guess)))
    if (block.timestamp < time) low = block
    else high = block
  }

  return low.number
}
