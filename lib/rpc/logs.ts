import type { AbstractProvider, Filter, Log } from 'ethers'
import { ChainError } from './errors.ts'
import { lacksLogs, namesLimit } from './missing-logs.ts'
import { findRpcError } from './revert.ts'

/** A range of blocks, including both ends. */
export type BlockRange = { readonly from: number; readonly to: number }

/** After this many pages, the pager tries one of twice the size, because a limit on results depends on the blocks. */
const SUCCESSES_TO_GROW = 16
/** The search for a node's limit ends when less than this fraction is left to gain. */
const SEARCH_PRECISION = 0.05

/**
 * There is no standard error for a range that is too large: nodes send any JSON-RPC error, HTTP 413, or time out.
 * A node without limits sends more than `readText` accepts.
 */
export const mayBeTooLarge = (error: unknown): boolean =>
  (findRpcError(error) !== undefined && (namesLimit(error) || !lacksLogs(error))) ||
  (error instanceof ChainError &&
    (error.code === 'TIMEOUT' || error.data.status === 413 || error.cause instanceof RangeError))

/** Reads the logs of a block range in pages. It searches for the largest page that the node accepts, and remembers it. */
export class LogPager {
  readonly #maxPageSize: number
  /** The largest page that the node has served, or 0. */
  #accepted = 0
  /** The smallest page that the node has refused. */
  #refused = Number.POSITIVE_INFINITY
  #successes = 0

  /** @param maxPageSize The most blocks in one request. */
  constructor(maxPageSize = Number.POSITIVE_INFINITY) {
    this.#maxPageSize = maxPageSize
  }

  /**
   * Returns the logs of all pages, in order.
   * @throws The error of `readPage` if even a single block fails.
   */
  async read<T>(
    { from, to }: BlockRange,
    readPage: (page: BlockRange) => Promise<readonly T[]>,
  ): Promise<readonly T[]> {
    const logs: T[] = []

    for (let first = from; first <= to; ) {
      const size = Math.min(to - first + 1, this.#maxPageSize, this.#choosePageSize())

      try {
        for (const log of await readPage({ from: first, to: first + size - 1 })) logs.push(log)
        this.#noteSuccess(size)
        first += size
      } catch (error) {
        const isTooLarge = size > 1 && mayBeTooLarge(error)
        this.#successes = 0
        this.#refused = isTooLarge ? Math.min(this.#refused, size) : Number.POSITIVE_INFINITY
        if (!isTooLarge || size <= this.#accepted) this.#accepted = 0
        if (!isTooLarge) throw error
      }
    }

    return logs
  }

  #choosePageSize(): number {
    if (this.#successes >= SUCCESSES_TO_GROW) return 2 * this.#accepted

    const gap = this.#refused - this.#accepted
    return gap > SEARCH_PRECISION * this.#accepted ? this.#accepted + Math.floor(gap / 2) : this.#accepted
  }

  #noteSuccess(size: number): void {
    this.#successes++
    this.#accepted = Math.max(this.#accepted, size)
    if (size >= this.#refused) this.#refused = Number.POSITIVE_INFINITY
  }
}

/** Returns the logs of a range of any length, the oldest first. */
export function getLogsPaged(
  provider: Pick<AbstractProvider, 'getLogs'>,
  filter: Pick<Filter, 'address' | 'topics'>,
  range: BlockRange,
): Promise<readonly Log[]> {
  return new LogPager().read(range, ({ from, to }) => provider.getLogs({ ...filter, fromBlock: from, toBlock: to }))
}

/** A place in the chain: that of the log with this index in its block. */
export type Place = Pick<Log, 'blockNumber' | 'index'>

/** Orders logs as the chain has emitted them. */
export const compareLogs = (a: Place, b: Place): number => a.blockNumber - b.blockNumber || a.index - b.index

/** Sorts ranges, and joins those that overlap or have at most `maxGap` blocks between them. */
export function mergeRanges(ranges: readonly BlockRange[], maxGap = 0): readonly BlockRange[] {
  const merged: BlockRange[] = []

  for (const range of ranges.toSorted((a, b) => a.from - b.from)) {
    const last = merged.at(-1)
    if (last === undefined || range.from - last.to - 1 > maxGap) merged.push(range)
    else merged[merged.length - 1] = { from: last.from, to: Math.max(last.to, range.to) }
  }

  return merged
}
