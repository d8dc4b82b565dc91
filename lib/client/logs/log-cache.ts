// The one cache of logs, for the page, the commands and the package. A node that lacks a block leaves it out of a range
// without an error, so the newest blocks of a range are read again each time. A reorganization empties the cache.
import { type Log, ZeroAddress } from 'ethers'
import { BoundedMap } from '#common/bounded-map.ts'
import { findLogTime } from '#rpc/log-time.ts'
import { type BlockRange, compareLogs, LogPager, mayBeTooLarge, mergeRanges } from '#rpc/logs.ts'
import { createMissingLogsError, createRefusedLogsError, lacksLogs } from '#rpc/missing-logs.ts'
import { DEAD_ADDRESS, getInterface } from '../abi/contracts.ts'
import { MAX_DEPLOYMENT_BLOCKS } from '../deployment/creations.ts'
import { ClientError } from '../errors.ts'
import type { BlockView, Network } from '../network.ts'
import { retryRead } from './retry-read.ts'

/** The newest blocks, whose logs are not kept. That is 13 minutes, and a node that lags further counts as stale. */
const UNSETTLED_BLOCKS = 64
/** Filters that name requests or pools change over time, so an open page would collect them without end. */
const MAX_FILTERS = 200
const MAX_RECENT_BLOCKS = 32

/** A filter of `eth_getLogs`. Topics are in lower case. `null` matches any topic, and a list any of its entries. */
export type LogFilter = {
  readonly address: readonly string[]
  readonly topics: readonly (string | readonly string[] | null)[]
}

export type Header = Pick<BlockView['block'], 'number' | 'hash' | 'parentHash' | 'timestamp'>

/** Is called after each page of a scan, with the blocks that are left. If it throws, the scan ends. */
export type OnPage = (page: { readonly size: number; readonly remainingBlocks: number }) => void

/** The logs of one filter. `logs` has all of those in `covered`, and no others. */
type Entry = {
  covered: readonly BlockRange[]
  readonly logs: Log[]
  readonly pager: LogPager
  /** Concurrent reads of one filter take turns, so that none downloads what another is about to store. */
  turn: Promise<unknown>
}

const isWithin = ({ from, to }: BlockRange, { blockNumber }: Log): boolean => blockNumber >= from && blockNumber <= to

/** Returns the parts of a range that are not covered. */
function listGaps({ from, to }: BlockRange, covered: readonly BlockRange[]): readonly BlockRange[] {
  const starts = [from, ...covered.map((range) => Math.max(from, range.to + 1))]
  const ends = [...covered.map((range) => Math.min(to, range.from - 1)), to]
  return starts.map((start, index) => ({ from: start, to: ends[index] ?? to })).filter((gap) => gap.from <= gap.to)
}

/** Returns the promise under a key, or starts `read`. A failure is not kept. */
function remember<K, T>(promises: Map<K, Promise<T>>, key: K, read: () => Promise<T>): Promise<T> {
  const known = promises.get(key)
  if (known !== undefined) return known

  const reading = read()
  promises.set(key, reading)
  reading.catch(() => promises.delete(key))
  return reading
}

function rethrowRefusal(error: unknown): never {
  throw lacksLogs(error) ? createRefusedLogsError(error) : error
}

/** What has been read from one branch of a chain. All reads throw ChainError HISTORY_PRUNED if the node refuses logs. */
export class LogCache {
  readonly #network: Network
  /** The newest block that a caller has seen. All cached data belongs to its ancestors. */
  #tip: Header
  readonly #entries = new BoundedMap<string, Entry>(MAX_FILTERS)
  readonly #blockLogs = new BoundedMap<string, Promise<readonly Log[]>>(MAX_RECENT_BLOCKS)
  readonly #headers = new Map<number, Promise<Header>>()
  readonly #facts = new Map<string, Promise<unknown>>()

  constructor(network: Network, tip: Header) {
    this.#network = network
    this.#tip = tip
    this.#noteHeader(tip)
  }

  /** Moves on to a block. Returns false if the node's chain no longer has what was cached. */
  async advance(block: Header): Promise<boolean> {
    const { number, hash, parentHash } = this.#tip
    // A node behind a load balancer is often one block late, and would not know the tip.
    const isKnown = block.hash === hash || block.parentHash === hash || block.hash === parentHash
    if (!isKnown && (await retryRead(() => this.#network.provider.getBlock(number)))?.hash !== hash) return false

    if (block.number > number) {
      this.#tip = block
      this.#noteHeader(block)
    }

    return true
  }

  /** Forgets everything, after logs have contradicted the state. */
  clear(): void {
    for (const map of [this.#entries, this.#blockLogs, this.#headers, this.#facts]) map.clear()
  }

  /** Reads something once that only a reorganization can change. */
  readOnce<T>(key: string, read: () => Promise<T>): Promise<T> {
    return remember(this.#facts, key, read) as Promise<T>
  }

  /**
   * Some nodes leave pruned logs out without an error, so this asks for one that must exist: the staking pool's
   * constructor mints the dead shares.
   */
  assertServesOldLogs(): Promise<void> {
    return this.readOnce('first log', async () => {
      const { addresses, deploymentBlock } = this.#network
      const topics = getInterface('stakingPool').encodeFilterTopics('Transfer', [ZeroAddress, DEAD_ADDRESS])
      const filter = { address: [addresses.stakingPool], topics }
      const range = { from: deploymentBlock, to: Math.min(this.#tip.number, deploymentBlock + MAX_DEPLOYMENT_BLOCKS) }
      const logs = await new LogPager().read(range, (page) => this.#readPage(filter, page)).catch(rethrowRefusal)
      if (logs.length === 0) throw createMissingLogsError('the first log')
    })
  }

  /** Returns the logs of a range, the oldest first. After a failure, the next call continues where this one stopped. */
  readRange(filter: LogFilter, range: BlockRange, onPage?: OnPage): Promise<readonly Log[]> {
    const key = JSON.stringify(filter)
    const entry = this.#entries.get(key) ?? { covered: [], logs: [], pager: new LogPager(), turn: Promise.resolve() }
    this.#entries.set(key, entry)

    const reading = entry.turn.then(() => this.#fill(entry, filter, range, onPage)).catch(rethrowRefusal)
    entry.turn = reading.catch(() => undefined)
    return reading
  }

  /** Returns the logs of one block. A node that lacks the block fails, and does not just leave them out. */
  readBlock(filter: LogFilter, blockHash: string): Promise<readonly Log[]> {
    const read = () => this.#network.provider.getLogs({ ...toEthersFilter(filter), blockHash })
    return remember(this.#blockLogs, JSON.stringify([blockHash, filter]), () => retryRead(read).catch(rethrowRefusal))
  }

  /** @throws ClientError NO_ANSWER if the node lacks the block. */
  getHeader(blockNumber: number): Promise<Header> {
    return remember(this.#headers, blockNumber, () =>
      retryRead(async () => {
        const block = await this.#network.provider.getBlock(blockNumber)
        if (block?.number !== blockNumber) throw new ClientError('NO_ANSWER', { block: blockNumber })
        return toHeader(block)
      }),
    )
  }

  /** Returns the timestamp of a log's block, in seconds since 1970. Older clients send none with the log. */
  async getLogTime(log: Log): Promise<number> {
    return findLogTime(log) ?? (await this.getHeader(log.blockNumber)).timestamp
  }

  #noteHeader(block: Header): void {
    this.#headers.set(block.number, Promise.resolve(toHeader(block)))
  }

  async #fill(entry: Entry, filter: LogFilter, range: BlockRange, onPage?: OnPage): Promise<readonly Log[]> {
    const lastSettled = this.#tip.number - UNSETTLED_BLOCKS
    const unsettled: Log[] = []

    for (const gap of listGaps(range, entry.covered)) {
      await entry.pager.read(gap, async (page) => {
        for (const log of await this.#readPage(filter, page)) {
          if (log.blockNumber <= lastSettled) entry.logs.push(log)
          else unsettled.push(log)
        }

        const settled = { from: page.from, to: Math.min(page.to, lastSettled) }
        if (settled.from <= settled.to) entry.covered = mergeRanges([...entry.covered, settled])
        onPage?.({ size: page.to - page.from + 1, remainingBlocks: range.to - page.to })
        return []
      })
    }

    return [...entry.logs.filter((log) => isWithin(range, log)), ...unsettled].sort(compareLogs)
  }

  async #readPage(filter: LogFilter, page: BlockRange): Promise<readonly Log[]> {
    const query = { ...toEthersFilter(filter), fromBlock: page.from, toBlock: page.to }
    const isForPager = (error: unknown) => page.to > page.from && mayBeTooLarge(error)
    const logs = await retryRead(() => this.#network.provider.getLogs(query), isForPager)
    return logs.filter((log) => isWithin(page, log))
  }
}

/** A whole block would keep the hashes of its transactions in memory. */
const toHeader = ({ number, hash, parentHash, timestamp }: Header): Header => ({ number, hash, parentHash, timestamp })

const toEthersFilter = ({ address, topics }: LogFilter) => ({
  address: [...address],
  topics: topics.map((topic) => (topic === null || typeof topic === 'string' ? topic : [...topic])),
})

/** Each network has its own cache, so that the public node's answer is never taken for the wallet's. */
const caches = new WeakMap<Network, Promise<LogCache | undefined>>()

/** Returns a network's cache, or a new one if a reorganization has dropped a block that it has seen. */
export function getLogCache(network: Network, { block }: Pick<BlockView, 'block'>): Promise<LogCache> {
  const previous = caches.get(network) ?? Promise.resolve(undefined)
  const checking = previous.then(
    async (cache) => ((await cache?.advance(block)) && cache) || new LogCache(network, block),
  )
  caches.set(
    network,
    checking.catch(() => previous),
  )
  return checking
}
