import type { AbstractProvider, Filter, Log } from 'ethers'
import { ChainError } from './errors.ts'
import { findRpcError } from './revert.ts'

/** A range of blocks, including both ends. */
export type BlockRange = { readonly from: number; readonly to: number }

/** Consecutive pages that a node must accept before the page size is doubled again. */
const SUCCESSES_TO_GROW = 16

/**
 * There is no standard error for a range that is too large: nodes send any JSON-RPC error, HTTP 413, or time out.
 * A node without limits sends more than `readText` accepts.
 */
const mayBeTooLarge = (error: unknown): boolean =>
  findRpcError(error) !== undefined ||
  (error instanceof ChainError &&
    (error.code === 'TIMEOUT' || error.data.status === 413 || error.cause instanceof RangeError))

/**
 * Reads the logs of a block range in pages. It halves the page size when the node refuses a page, and remembers that
 * for later reads.
 */
export class LogPager {
  readonly #maxPageSize: number
  #pageSize: number
  #successes = 0

  /** @param maxPageSize The most blocks in one request. */
  constructor(maxPageSize = Number.POSITIVE_INFINITY) {
    this.#maxPageSize = maxPageSize
    this.#pageSize = maxPageSize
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
      const last = Math.min(to, first + this.#pageSize - 1)

      try {
        for (const log of await readPage({ from: first, to: last })) logs.push(log)
      } catch (error) {
        const isTooLarge = last > first && mayBeTooLarge(error)
        this.#successes = 0
        this.#pageSize = isTooLarge ? Math.ceil((last - first) / 2) : this.#maxPageSize
        if (isTooLarge) continue
        throw error
      }

      first = last + 1
      if (++this.#successes % SUCCESSES_TO_GROW === 0) this.#pageSize = Math.min(this.#maxPageSize, 2 * this.#pageSize)
    }

    return logs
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

/** Orders logs as the chain has emitted them. */
export const compareLogs = (a: Log, b: Log): number => a.blockNumber - b.blockNumber || a.index - b.index
