// What every history begins and ends with: the latest state, the balance proofs, and the checks of the node.
import { ChainError } from '#rpc/errors.ts'
import { findLogTime } from '#rpc/log-time.ts'
import type { Place } from '#rpc/logs.ts'
import { sleep } from '#rpc/sleep.ts'
import { ClientError } from '../errors.ts'
import { getLogCache, type LogCache } from '../logs/log-cache.ts'
import { retryRead } from '../logs/retry-read.ts'
import type { BlockView, Network } from '../network.ts'
import type { Overview } from '../reads/queries.ts'
import { type BlockTime, findBlockBefore, type HistoryPeriod } from './period.ts'
import { type HistoryProgress, Progress } from './progress.ts'
import { type Milestones, readMilestoneLogs, toMilestones } from './proofs.ts'
import { LogSource } from './source.ts'

/** The delay before each new attempt after logs have contradicted the state. A load balancer may have a better node. */
const RETRY_DELAYS_MS = [300, 1_200]

/** The period of a history, and how to read it. */
export type HistoryOptions = HistoryPeriod & {
  /** Is called after each request of a scan. If it throws, the reading ends with that error. */
  readonly onProgress?: (progress: HistoryProgress) => void
  /** The result of `getOverview` for the same view. It saves five requests. */
  readonly overview?: Overview
}

type LatestState = Pick<Overview, 'totalAssets' | 'totalShares' | 'reserve' | 'lastProvenSnapshotId' | 'isWoundDown'>

/** Where a history's facts come from. `view` retries its reads. */
export type Reader = {
  readonly network: Network
  readonly view: BlockView
  readonly cache: LogCache
  readonly source: LogSource
  readonly progress: Progress
}

export type Books = Reader &
  Milestones & {
    readonly latest: LatestState
    /** The end of the last block before the period. */
    readonly opening: Place
    /** The end of the period's last block so far. */
    readonly closing: Place
  }

/** Returns the place after all logs of a block. */
export const toBlockEnd = (blockNumber: number): Place => ({ blockNumber, index: Number.MAX_SAFE_INTEGER })

export const isInPeriod = ({ opening, closing }: Books, { blockNumber }: Place): boolean =>
  blockNumber > opening.blockNumber && blockNumber <= closing.blockNumber

async function readLatestState({ read }: BlockView): Promise<LatestState> {
  const [totalAssets, totalShares, reserve, lastProvenSnapshotId, isWoundDown] = await Promise.all([
    read('stakingPool', 'totalSupply'),
    read('stakingPool', 'totalShares'),
    read('stakingPool', 'reserve'),
    read('accounting', 'lastProvenSnapshotId'),
    read('stakingPool', 'isWoundDown'),
  ])
  if (totalShares === 0n) throw new ClientError('NO_ANSWER', { totalShares })
  return { totalAssets, totalShares, reserve, lastProvenSnapshotId, isWoundDown }
}

/**
 * Reads the latest state and the balance proofs, and finds the period's blocks.
 * @throws ChainError HISTORY_PRUNED
 */
export async function openBooks(reader: Reader, { from, until, overview }: HistoryOptions): Promise<Books> {
  const { network, view, cache, source } = reader
  // Nothing has happened before the deployment, so an earlier time stands for the block before it.
  const origin = Math.max(0, network.deploymentBlock - 1)
  // This saves a round trip later, where a failure counts.
  cache.getHeader(origin).catch(() => undefined)

  const [latest, historyLength, logs] = await Promise.all([
    overview?.blockNumber === view.block.number ? overview : readLatestState(view),
    view.read('accounting', 'historyLength'),
    readMilestoneLogs(network, source),
  ])
  const milestones = toMilestones(source, logs, { ...latest, historyLength })

  const dated = milestones.proofs.flatMap(({ booked }): readonly BlockTime[] => {
    const timestamp = findLogTime(booked)
    return timestamp === undefined ? [] : [{ number: booked.blockNumber, timestamp }]
  })
  const findBlock = async (time: number) =>
    findBlockBefore(time, [await cache.getHeader(origin), ...dated, view.block], (number) => cache.getHeader(number))
  const [first, last] = await Promise.all([
    from === undefined ? origin : findBlock(from),
    until === undefined ? view.block.number : findBlock(until),
  ])
  return { ...reader, ...milestones, latest, opening: toBlockEnd(first), closing: toBlockEnd(last) }
}

/** @throws ClientError NO_ANSWER if a reorganization has dropped the view's block. Its number then reads another's state. */
async function assertCanonical({ provider }: Network, { block }: BlockView): Promise<void> {
  await retryRead(async () => {
    if ((await provider.getBlock(block.number))?.hash !== block.hash)
      throw new ClientError('NO_ANSWER', { block: block.number })
  })
}

type ReadParameters = Pick<Reader, 'network' | 'view'> & Pick<HistoryOptions, 'onProgress'>

/**
 * Runs `read`, and returns its result only if all of it is of the view's chain. If logs contradict the state, the cached
 * ones may be wrong too, so it starts over without them.
 * @throws ChainError HISTORY_PRUNED if that does not help, or if the node refuses old logs.
 */
export async function readChecked<T>(
  { network, view, onProgress }: ReadParameters,
  read: (reader: Reader) => Promise<T>,
): Promise<T> {
  const cache = await getLogCache(network, view)
  const retryingView: BlockView = {
    ...view,
    read: (contract, method, ...args) => retryRead(() => view.read(contract, method, ...args)),
    readWords: (contract, method, ...args) => retryRead(() => view.readWords(contract, method, ...args)),
  }

  for (let attempt = 0; ; attempt++) {
    const progress = new Progress(onProgress)
    const source = new LogSource({ network, view, cache, progress })

    try {
      const result = await read({ network, view: retryingView, cache, source, progress })
      await assertCanonical(network, view)
      return result
    } catch (error) {
      const isContradiction = error instanceof ChainError && error.data.check !== undefined
      if (!isContradiction) throw error

      cache.clear()
      await assertCanonical(network, view)
      const delayMs = RETRY_DELAYS_MS[attempt]
      if (delayMs === undefined) throw error
      await sleep(delayMs)
    } finally {
      progress.end()
    }
  }
}
