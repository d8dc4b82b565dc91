import { setTimeout as delay } from 'node:timers/promises'
import type { NetworkState } from '#client/rules/network-state.ts'
import { getNextBackoff } from '#common/backoff.ts'
import { getErrorMessage } from '#common/errors.ts'
import type { Log } from '#common/log.ts'
import type { Store } from '#common/store.ts'
import { createReader } from '#contracts/contracts.ts'
import type { ChainFollower, ChainView } from '#contracts/ports.ts'
import { logFailure, reportTask, trackTask } from '#ethereum/background.ts'
import { ChainError } from '#rpc/errors.ts'
import { type FeedOptions, NetworkFeed } from './network-feed.ts'
import { type FinalizedNetwork, NetworkStore } from './network-store.ts'

const MAX_BACKOFF_MS = 5_000
/** How long the start waits for the execution client before it falls back to the stored state. */
const TIMEOUT_MS = 4_000

type Listener = Parameters<ChainFollower['onChange']>[0]

export type FollowerOptions = Omit<FeedOptions, 'reader' | 'store'> & {
  readonly store: Store
  /** Milliseconds between two polls of the head. */
  readonly pollMs: number
  /**
   * Returns whether the state that an earlier run has stored is enough to start with. If so, the operator starts even
   * while the execution client is down.
   */
  readonly canStartFrom?: (stored: NetworkState) => boolean
  /**
   * Registers a callback for new heads and finality. The follower also polls on a timer, in case an event is missed.
   */
  readonly subscribeToHeads?: (listener: () => void) => void
}

/**
 * Starts the operator's view of the contracts, from which all workflows learn about producers and pools. It polls
 * `NetworkFeed` until the signal aborts, and notifies listeners of each new head.
 * Resolves after the first read, or with the state that an earlier run has stored if that read fails or is slow and
 * `canStartFrom` accepts the stored state.
 * @throws ChainError if the first read fails and there is no such state.
 */
export async function startFollower(options: FollowerOptions, signal: AbortSignal): Promise<ChainFollower> {
  const { rpc, deployment, log, canStartFrom } = options
  const listeners = new Set<Listener>()
  const store = new NetworkStore({
    store: options.store,
    identity: rpc.identity,
    registry: deployment.addresses.registry,
  })
  const feed = new NetworkFeed({ ...options, reader: createReader(options), store })

  let isInitialized = false

  const poll = async (): Promise<boolean> => {
    if (!isInitialized) await feed.begin(signal)
    isInitialized = true
    return feed.poll(signal)
  }

  const first = poll().then(() => toChainView(feed))
  const stored = store.read()
  let view =
    stored !== undefined && canStartFrom?.(stored.state) === true
      ? await withStoredFallback(first, toStoredView(stored), log)
      : await first

  const sync = async (): Promise<boolean> => {
    // If the start fell back to the stored state, the first poll may still be running.
    await first.catch(() => undefined)

    const hasMoved = await poll()
    if (!hasMoved && view.headBlock === feed.head.number) return false
    view = toChainView(feed)

    let failure: string | undefined

    for (const listener of listeners) {
      try {
        listener(view)
      } catch (error) {
        failure = getErrorMessage(error)
        log.error('an operator component failed to process a new block: please report this bug', {
          reason: failure,
        })
      }
    }

    reportTask({ log, name: 'acting on a new block' }, failure)
    return true
  }

  keepPolling({ ...options, sync }, signal).catch(logFailure(log, 'following the execution client', signal))
  return {
    view: () => view,
    onChange(listener) {
      listeners.add(listener)
      return () => listeners.delete(listener)
    },
  }
}

const toChainView = ({ head, final }: NetworkFeed): ChainView => ({
  head: head.state,
  headBlock: head.number,
  headTimestamp: head.timestamp,
  finalized: final.state,
  finalizedBlock: final.block.number,
  finalizedTimestamp: final.block.timestamp,
})

const toStoredView = ({ block, state }: FinalizedNetwork): ChainView => ({
  head: state,
  headBlock: block.number,
  finalized: state,
  finalizedBlock: block.number,
  finalizedTimestamp: block.timestamp,
})

/** Returns the fresh view, or the stored one if reading fails or takes longer than `TIMEOUT_MS`. */
async function withStoredFallback(fresh: Promise<ChainView>, stored: ChainView, log: Log): Promise<ChainView> {
  const timeout = delay(TIMEOUT_MS, undefined, { ref: false }).then(() => {
    throw new Error('the execution client is unreachable')
  })

  try {
    return await Promise.race([fresh, timeout])
  } catch (error) {
    if (error instanceof ChainError && error.code === 'OTHER_CHAIN') throw error
    log.warn('starting with the producers and pools stored by an earlier run', {
      block: stored.finalizedBlock,
      reason: getErrorMessage(error),
    })
    return stored
  }
}

async function keepPolling(
  {
    sync,
    pollMs,
    subscribeToHeads,
    log,
  }: Pick<FollowerOptions, 'pollMs' | 'subscribeToHeads' | 'log'> & { readonly sync: () => Promise<boolean> },
  signal: AbortSignal,
): Promise<void> {
  let delayMs = pollMs
  let isFailing = false
  const { wait, wake } = createInterruptibleSleep(signal)
  subscribeToHeads?.(wake)

  while (!signal.aborted) {
    await wait(delayMs)
    if (signal.aborted) return

    try {
      // A head event triggers a poll for each block. The timer only covers events that were lost, or that came before
      // the execution client had the block. So it can be slower after a poll that found a new head.
      const hasMoved = await trackTask({ log, name: 'following the execution client', signal }, sync)
      if (isFailing) log.info('following the execution client again')
      isFailing = false
      delayMs = hasMoved ? 2 * pollMs : pollMs
    } catch (error) {
      if (signal.aborted) return
      if (!isFailing)
        log.warn('cannot follow the execution client: new draws will not be seen until it responds again', {
          reason: getErrorMessage(error),
        })
      isFailing = true
      delayMs = getNextBackoff(delayMs, { max: MAX_BACKOFF_MS })
    }
  }
}

/** Creates a sleep that `wake` ends early. */
function createInterruptibleSleep(signal: AbortSignal): {
  readonly wait: (ms: number) => Promise<void>
  readonly wake: () => void
} {
  let woken = new AbortController()
  return {
    async wait(ms) {
      await delay(ms, undefined, { signal: AbortSignal.any([signal, woken.signal]) }).catch(() => undefined)
      woken = new AbortController()
    },
    wake: () => woken.abort(),
  }
}
