import { type Log, ZeroHash } from 'ethers'
import { findLogTime } from '#rpc/log-time.ts'
import { type BlockRange, compareLogs, mergeRanges, type Place } from '#rpc/logs.ts'
import { createContradictionError } from '#rpc/missing-logs.ts'
import { ClientError } from '../errors.ts'
import type { Header, LogCache, LogFilter } from '../logs/log-cache.ts'
import { type BlockView, type Network, readEach } from '../network.ts'
import type { Progress } from './progress.ts'
import { listTopics } from './topics.ts'

/** The newest blocks are read by their hashes. A node that lags refuses those, but would leave them out of a range. */
const RECENT_BLOCKS = 8
/** Ranges that are closer than about a week are read in one request. */
const MAX_GAP_BLOCKS = 50_000

const toKey = (blockNumber: number, index: number): string => `${blockNumber}:${index}`

const matches = ({ address, topics }: LogFilter, log: Log): boolean =>
  address.some((wanted) => wanted.toLowerCase() === log.address.toLowerCase()) &&
  topics.every((wanted, position) => {
    const topic = log.topics[position] ?? ''
    return wanted === null || (typeof wanted === 'string' ? wanted === topic : wanted.includes(topic))
  })

export type SourceParameters = {
  readonly network: Network
  readonly view: BlockView
  readonly cache: LogCache
  readonly progress: Progress
}

/** The logs up to a view's block, for one history. It remembers each log, so that its neighbors can find it. */
export class LogSource {
  readonly topics = listTopics()
  readonly #network: Network
  readonly #head: Header
  readonly #cache: LogCache
  readonly #progress: Progress
  readonly #lastSettled: number
  readonly #seen = new Map<string, Log>()
  #recent: Promise<readonly Log[]> | undefined

  constructor({ network, view, cache, progress }: SourceParameters) {
    this.#network = network
    this.#head = view.block
    this.#cache = cache
    this.#progress = progress
    this.#lastSettled = Math.max(network.deploymentBlock - 1, view.block.number - RECENT_BLOCKS)
  }

  /** Returns the logs of some ranges, by default of all blocks, the oldest first. It may add logs from between them. */
  async read(filter: LogFilter, ranges: readonly BlockRange[] = [this.getRange()]): Promise<readonly Log[]> {
    if (ranges.length === 0) return []

    const [recent, settled] = await Promise.all([this.#readRecent(), this.#readSettled(filter, ranges)])
    const isWanted = ({ blockNumber }: Log) => ranges.some(({ from, to }) => blockNumber >= from && blockNumber <= to)
    const found = [...settled, ...recent.filter(isWanted)].filter((log) => matches(filter, log))
    for (const log of found) this.#seen.set(toKey(log.blockNumber, log.index), log)
    return dropRepeats(found)
  }

  /** Reads the logs in the blocks of other logs, so that `findNear` knows them. */
  async readBeside(logs: readonly Place[], filter: LogFilter): Promise<void> {
    const ranges = logs.map(({ blockNumber }) => ({ from: blockNumber, to: blockNumber }))
    await this.read(filter, ranges)
  }

  /** Returns the range between two places. It is open towards the deployment and the view's block. */
  getRange(first?: Place, last?: Place): BlockRange {
    return { from: first?.blockNumber ?? this.#network.deploymentBlock, to: last?.blockNumber ?? this.#head.number }
  }

  /** Returns the log at a distance from another, if that was read, has this first topic, and is of the same transaction. */
  findNear(log: Log, distance: number, topic: string): Log | undefined {
    const near = this.#seen.get(toKey(log.blockNumber, log.index + distance))
    return near?.topics[0] === topic && near.transactionHash === log.transactionHash ? near : undefined
  }

  /**
   * Like `findNear`, for a log that the contracts always emit there.
   * @throws ChainError HISTORY_PRUNED if the node has left it out.
   */
  getNear(log: Log, distance: number, topic: string): Log {
    const near = this.findNear(log, distance, topic)
    if (near === undefined) throw createContradictionError('the logs of a transaction')
    return near
  }

  /** Returns a function that gives the timestamp of each of these places, in seconds since 1970. */
  async readTimes(places: readonly Place[]): Promise<(place: Place) => number> {
    const times = new Map([[this.#head.number, this.#head.timestamp]])

    for (const place of places) {
      const time = findLogTime(place as Log)
      if (time !== undefined) times.set(place.blockNumber, time)
    }

    const unknown = [...new Set(places.map(({ blockNumber }) => blockNumber))].filter((number) => !times.has(number))
    const onDate = this.#progress.startDates(unknown.length)
    await readEach(unknown, async (number) => {
      times.set(number, (await this.#cache.getHeader(number)).timestamp)
      onDate()
    })

    return ({ blockNumber }) => {
      const time = times.get(blockNumber)
      if (time === undefined) throw new Error(`the time of block ${blockNumber} was not read`)
      return time
    }
  }

  async #readSettled(filter: LogFilter, ranges: readonly BlockRange[]): Promise<readonly Log[]> {
    await this.#cache.assertServesOldLogs()

    const clipped = ranges.map(({ from, to }) => ({ from, to: Math.min(to, this.#lastSettled) }))
    const merged = mergeRanges(
      clipped.filter(({ from, to }) => from <= to),
      MAX_GAP_BLOCKS,
    )
    const read = (range: BlockRange) => this.#cache.readRange(filter, range, this.#progress.startScan())
    return (await Promise.all(merged.map(read))).flat()
  }

  #readRecent(): Promise<readonly Log[]> {
    const { stakingPool, wrappedBondEther, withdrawalQueue, accounting, windDown, payroll, producers, pools } =
      this.#network.addresses
    const filter = {
      address: [stakingPool, wrappedBondEther, withdrawalQueue, accounting, windDown, payroll, producers, pools],
      topics: [Object.values(this.topics)],
    }

    const readBlock = async (number: number): Promise<readonly Log[]> => {
      const logs = await this.#cache.readBlock(filter, await this.#getHash(number))
      // A wallet that drops the hash from the filter answers for its latest block.
      if (logs.some(({ blockNumber }) => blockNumber !== number)) throw new ClientError('NO_ANSWER', { block: number })
      return logs
    }

    const length = this.#head.number - this.#lastSettled
    this.#recent ??= Promise.all(Array.from({ length }, (_, at) => readBlock(this.#lastSettled + 1 + at))).then(
      (blocks) => blocks.flat(),
    )
    return this.#recent
  }

  /** Each header has two hashes, so only every second one is read. */
  async #getHash(number: number): Promise<string> {
    const head = this.#head
    const getHeader = async (wanted: number) => (wanted === head.number ? head : this.#cache.getHeader(wanted))
    const isParent = (head.number - number) % 2 === 1
    const hash = isParent ? (await getHeader(number + 1)).parentHash : ZeroHash
    // The blocks that `hardhat_mine` makes in bulk do not name their parents.
    return hash === ZeroHash ? ((await getHeader(number)).hash ?? ZeroHash) : hash
  }
}

/** Sorts logs, and keeps one of each. */
export const dropRepeats = (logs: readonly Log[]): readonly Log[] =>
  logs.toSorted(compareLogs).filter((log, at, sorted) => at === 0 || compareLogs(log, sorted[at - 1] ?? log) !== 0)
