import { MAX_DEPLOYMENT_BLOCKS } from '#client/deployment/creations.ts'
import type { Deployment } from '#client/deployment/deployment.ts'
import type { NetworkState } from '#client/rules/network-state.ts'
import { EMPTY_NETWORK } from '#client/rules/network-state.ts'
import { getErrorMessage } from '#common/errors.ts'
import type { PoolId } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import type { Contracts } from '#contracts/ports.ts'
import { reportTask, runTask, trackTask } from '#ethereum/background.ts'
import type { BlockRef } from '#ethereum/execution/blocks.ts'
import { type GetFinalizedPayload, getFinalizedBlock } from '#ethereum/execution/finality.ts'
import { LogRangeReader, MIN_KEPT_BLOCKS, readBlockLogs, toLogFilter } from '#ethereum/execution/logs.ts'
import { ignorePruned, type Rpc } from '#ethereum/execution/rpc.ts'
import { getFinalizedEpochAt, getSlotDurationMs, type SlotSchedule } from '#ethereum/spec/slots.ts'
import { inferFinalizedState } from '#operator/protocol/state/finalized-state.ts'
import { ChainError } from '#rpc/errors.ts'
import { isMissingData } from '#rpc/revert.ts'
import { DirtySet, listWatchedEvents, mayChange } from './dirty-set.ts'
import type { FinalizedBlock, FinalizedNetwork, NetworkStore } from './network-store.ts'
import { type OperatorIdentity, OperatorScope } from './operator-scope.ts'

/** At most this many new blocks are read one by one, by hash. Logs of older blocks are read in ranges. */
const MAX_WALK_BLOCKS = 128
/**
 * The finalized state is saved at least once in this many blocks, even if unchanged. Clients prune old logs, so a
 * restart could not catch up from an old block number.
 */
const SAVE_INTERVAL_BLOCKS = 2_048
/**
 * A pool is idle once this operator has neither a place in its cluster nor a share of its key. It stays in the state
 * while the finalized block advances this many more times, so that the workflows have time to see the outcome.
 */
export const MAX_IDLE_FINALIZATIONS = 16

/**
 * The interval at which all pools are read from the contracts, whatever the logs say: ten minutes on mainnet. A block
 * takes two epochs to finalize, so a draw whose logs were lost is found before its ceremony begins.
 */
const SCAN_EPOCHS = 1.5

const FINALIZED_STATE_TASK = 'reading the state of the finalized block'
/** What to do if the saved state contradicts an execution client that can be trusted. */
const STORE_HINT = 'stop the operator and delete state.sqlite, which it rebuilds from the chain'

export type FeedOptions = {
  readonly rpc: Rpc
  readonly reader: Pick<Contracts, 'read'>
  readonly deployment: Deployment
  readonly spec: SlotSchedule
  readonly finalPayload: GetFinalizedPayload
  readonly store: NetworkStore
  readonly own: OperatorIdentity
  readonly log: Log
}

/**
 * Maintains this operator's producers and pools at the head and at the last finalized block. Logs are never applied to
 * the state: they only mark ids that are then read again from the contracts. So neither a reorg nor a log that a client
 * serves late can leave the state wrong. Logs only make it faster: a regular scan finds what they have not shown.
 */
export class NetworkFeed {
  readonly #options: FeedOptions
  readonly #ranges: LogRangeReader
  readonly #watchedEvents: ReturnType<typeof listWatchedEvents>
  readonly #scope: OperatorScope
  readonly #dirty = new DirtySet()
  /** For each idle pool, how often the finalized block has advanced since it became idle. */
  #idle = new Map<PoolId, number>()
  /** The numbers of the blocks whose logs were read, by block hash. */
  readonly #readBlocks = new Map<string, number>()
  /** The last finalized block and its state. Block number 0 is a placeholder: no finalized block is known yet. */
  #final: FinalizedNetwork = {
    block: { number: 0, hash: '0x' as FinalizedBlock['hash'], timestamp: 0 },
    state: EMPTY_NETWORK,
  }
  /** The block of `#headState`. */
  #head: FinalizedBlock | undefined
  #headState: NetworkState = EMPTY_NETWORK
  /** Whether something may have changed since `#headState`. */
  #isStale = true
  /** The number of the last finalized block whose state the client had pruned, or −1. It is not requested again. */
  #prunedBlock = -1
  #savedAt = -SAVE_INTERVAL_BLOCKS
  /** The timestamp of the head at the last scan, or at the first poll. */
  #scannedAt: number | undefined

  constructor(options: FeedOptions) {
    this.#options = options
    this.#scope = new OperatorScope(options.reader, options.own)
    this.#ranges = new LogRangeReader(options.rpc)
    this.#watchedEvents = listWatchedEvents(options.deployment.addresses)
  }

  get head(): { readonly number: number; readonly timestamp: number; readonly state: NetworkState } {
    return { number: this.#head?.number ?? 0, timestamp: this.#head?.timestamp ?? 0, state: this.#headState }
  }

  get final(): FinalizedNetwork {
    return this.#final
  }

  /**
   * Loads or reads the state at the last finalized block. Call it before `poll`.
   * @throws ChainError
   */
  async begin(signal?: AbortSignal): Promise<void> {
    const block = await getFinalizedBlock(this.#options, signal)
    const saved = this.#options.store.read()
    if (saved !== undefined && saved.block.number > 0) await this.#assertCanonical(saved.block, signal)

    // Operator keys may have been added to the data directory since the state was saved. The saved state then lacks
    // their producers.
    const lacksKeys = saved !== undefined && !this.#scope.hasAllKeys(saved.state)

    // Keep the saved state if the client has no newer finalized block. `Number(lacksKeys)` makes one exception: if the
    // saved state lacks producers and the client's finalized block is the same one, that block is read again.
    if (block === undefined || (saved !== undefined && saved.block.number >= block.number + Number(lacksKeys))) {
      this.#final = saved ?? {
        ...this.#final,
        block: { ...this.#final.block, timestamp: this.#options.deployment.chain.genesisTime },
      }
      this.#save(true)
      if (lacksKeys) await this.#markAll(this.#final.block.number + 1)
    } else {
      try {
        this.#final = await this.#readAll(block, saved?.state ?? EMPTY_NETWORK)
        this.#save(true)
      } catch (error) {
        if (!isPruned(error)) throw error
        await this.#beginAtHead(block, saved?.state ?? EMPTY_NETWORK, signal)
        this.#warnIfPruned(error, block)
      }
    }

    this.#headState = this.#final.state
  }

  /**
   * @throws ChainError OTHER_CHAIN if the client has another block at this height, or BEHIND if it has not reached it.
   */
  async #assertCanonical({ number, hash }: FinalizedBlock, signal?: AbortSignal): Promise<void> {
    const served = await this.#options.rpc.getBlock(number, signal).catch(ignorePruned)
    if (served?.hash === hash) return

    if (served !== undefined) {
      const message = `expected block ${number} to be ${hash}, which was final, got ${served.hash}: check --rpc-url. If the client is right, ${STORE_HINT}`
      throw new ChainError('OTHER_CHAIN', message, { number })
    }

    // The client did not return the block. If its head is higher, it has merely pruned the block, which is no error.
    if ((await this.#requireBlock('latest', signal)).number > number) return

    const message = `the execution client does not have block ${number} yet: wait for it to sync. If it is already synced, ${STORE_HINT}`
    throw new ChainError('BEHIND', message, { number })
  }

  /**
   * Infers the finalized state from the state at the head, if the client has pruned the former. Clients keep only about
   * 128 recent states, so this happens when the chain has not finalized for a while. The operator must be able to start
   * even then, because the chain needs its attestations to finalize again.
   */
  async #beginAtHead(
    { number, hash, timestamp }: FinalizedBlock,
    earlier: NetworkState,
    signal?: AbortSignal,
  ): Promise<void> {
    const epoch = getFinalizedEpochAt(this.#options.spec, timestamp)
    const { state } = await this.#readAll(await this.#requireBlock('latest', signal), earlier)
    this.#final = {
      block: { number, hash, timestamp },
      state: inferFinalizedState(state, { epoch, timestamp }, earlier),
    }
    // The inferred state may be incomplete. Mark all ids as dirty, so that they are read again at the head and at the
    // next finalized block.
    this.#mark(state, number + 1)
  }

  /** A contract that is missing just after the registry's block was not deployed yet, which is no fault of the client. */
  #warnIfPruned(error: ChainError, { number }: FinalizedBlock): void {
    const isDeploying =
      error.data.hasNoCode === true && number < this.#options.deployment.deploymentBlock + MAX_DEPLOYMENT_BLOCKS
    if (isDeploying) return
    reportTask({ log: this.#options.log, name: FINALIZED_STATE_TASK }, getErrorMessage(error))
    this.#options.log.warn('the execution client has pruned the state of the finalized block', { block: number })
  }

  /** Marks every id that this operator follows now, or followed at the finalized block. */
  async #markAll(block: number): Promise<void> {
    this.#mark(await this.#scope.readAll(this.#final.state, 'latest'), block)
  }

  #mark(state: NetworkState, block: number): void {
    this.#dirty.addAll(
      {
        producers: [...state.producers.keys()],
        pools: [...state.pools.keys()],
        newProducers: this.#scope.findOwnProducers(state),
      },
      block,
    )
    this.#isStale = true
  }

  /**
   * Catches up with the client. Returns whether its head has moved.
   * @throws ChainError. The next call then resumes.
   */
  async poll(signal?: AbortSignal): Promise<boolean> {
    const head = await this.#requireBlock('latest', signal)
    if (head.hash === this.#head?.hash) return false
    await this.#readLogsUpTo(head, signal)
    await this.#scanIfDue(head, signal)
    await this.#finalize(signal)
    if (this.#isStale) this.#headState = await this.#readDirty(head)
    this.#isStale = false
    this.#dirty.retainNewProducers(this.#scope.findOwnProducers(this.#headState))
    this.#head = { number: head.number, hash: head.hash, timestamp: head.timestamp }
    return true
  }

  /** Marks every id that differs between the finalized block and the head. A failed scan does not hold up the logs. */
  async #scanIfDue({ number, hash, timestamp }: BlockRef, signal?: AbortSignal): Promise<void> {
    const { spec, log, deployment } = this.#options
    const intervalMs = SCAN_EPOCHS * spec.slotsPerEpoch * getSlotDurationMs(spec, timestamp * 1_000)
    this.#scannedAt ??= timestamp
    if (Math.abs(timestamp - this.#scannedAt) * 1_000 < intervalMs || number < deployment.deploymentBlock) return
    this.#scannedAt = timestamp
    await runTask({ log, name: 'scanning the pools', signal }, async () => {
      const known = this.#final.state
      const found = await this.#scope.readAll(known, { number, hash })
      // Unchanged entries keep their identity.
      const producers = new Map([...found.producers].filter(([id, producer]) => producer !== known.producers.get(id)))
      const pools = new Map([...found.pools].filter(([id, pool]) => pool !== known.pools.get(id)))
      if (producers.size + pools.size > 0) this.#mark({ producers, pools }, number)
    })
  }

  /** Reads the logs of all blocks between the last known block and `head`. */
  async #readLogsUpTo(head: BlockRef, signal?: AbortSignal): Promise<void> {
    const base = this.#final.block
    const isKnown = (hash: string): boolean => hash === base.hash || this.#readBlocks.has(hash)
    const newBlocks: BlockRef[] = []

    for (let current = head; !isKnown(current.hash); current = await this.#requireBlock(current.parentHash, signal)) {
      if (current.number <= base.number) {
        const message = `expected a head after the final block ${base.number} ${base.hash}, got ${head.number} ${head.hash}`
        throw new ChainError('BEHIND', message, { head: head.number })
      }

      newBlocks.push(current)
      if (
        newBlocks.length === MAX_WALK_BLOCKS ||
        isKnown(current.parentHash) ||
        current.number <= this.#options.deployment.deploymentBlock
      )
        break
    }

    const first = newBlocks.at(-1)
    const parent = first?.parentHash ?? head.hash
    // The new blocks do not extend the previous head, so there was a reorg or a gap. The ids that an abandoned branch
    // has changed are still marked as dirty, so reading them again at the new head undoes those changes.
    if (parent !== this.#head?.hash) this.#isStale = true
    if (first !== undefined && !isKnown(parent)) await this.#readRange(base.number + 1, first.number - 1, signal)

    const task = { log: this.#options.log, name: 'reading logs', isOptional: true, signal }

    try {
      for (const block of newBlocks.toReversed()) {
        const request = { wanted: this.#watchedEvents, block, isHead: block === head }

        for (const log of await trackTask(task, () => readBlockLogs(this.#options.rpc, request, signal))) {
          this.#dirty.add(log)
          this.#isStale ||= mayChange(this.#headState, log)
        }

        this.#readBlocks.set(block.hash, block.number)
      }
    } catch (error) {
      if (!(error instanceof ChainError)) throw error
      // Reth's minimal node has pruned the logs of all but the last 64 blocks, so anything may have changed. If the
      // logs of a single new block fail, a scan would cost too much: the next regular one finds new seats.
      if (newBlocks.length > 1 && isPruned(error)) await this.#markAll(head.number)
      else this.#mark(this.#headState, head.number)
      for (const { hash, number } of newBlocks) this.#readBlocks.set(hash, number)
    }
  }

  /** Advances the finalized state to the chain's current finalized block. */
  async #finalize(signal?: AbortSignal): Promise<void> {
    const block = await getFinalizedBlock(this.#options, signal)
    const before = this.#final.block
    if (block === undefined || block.number <= before.number || block.number === this.#prunedBlock) return
    // These logs are read a second time, because some clients announce a head before they have indexed its logs.
    await this.#readRange(before.number + 1, block.number, signal)
    // Clients have been seen to lose logs for good. So pools of which the signer holds a key share are read again at
    // each finalized block, with or without a log. If this operator missed a rotation, which hands the pool to a new
    // cluster, it would go on signing with its old share.
    this.#dirty.addAll({ pools: this.#scope.listHeldPools() }, block.number)

    const earlier = this.#final.state

    try {
      const { number, hash, timestamp } = block
      this.#final = { block: { number, hash, timestamp }, state: this.#dropIdlePools(await this.#readDirty(block)) }
    } catch (error) {
      if (!isPruned(error)) throw error
      // Finality resumed after a long gap, and this block's state is pruned. The next finalized block will be recent.
      this.#prunedBlock = block.number
      this.#warnIfPruned(error, block)
      return
    }

    reportTask({ log: this.#options.log, name: FINALIZED_STATE_TASK })
    this.#dirty.prune(block.number)
    for (const [hash, number] of this.#readBlocks) if (number < block.number) this.#readBlocks.delete(hash)

    const isChanged = this.#final.state.producers !== earlier.producers || this.#final.state.pools !== earlier.pools
    this.#isStale ||= isChanged
    this.#save(isChanged)
  }

  /** Returns `state` without the pools that have been idle for more than `MAX_IDLE_FINALIZATIONS`. */
  #dropIdlePools(state: NetworkState): NetworkState {
    this.#idle = new Map(this.#scope.findIdlePools(state).map((id) => [id, (this.#idle.get(id) ?? 0) + 1]))
    return this.#scope.prune(
      state,
      [...this.#idle].flatMap(([id, finalizations]) => (finalizations > MAX_IDLE_FINALIZATIONS ? id : [])),
    )
  }

  async #readRange(from: number, to: number, signal?: AbortSignal): Promise<void> {
    const since = Math.max(from, this.#options.deployment.deploymentBlock)
    if (since > to) return
    // Some clients leave out pruned logs without an error.
    if (to - since >= MIN_KEPT_BLOCKS) return this.#markAll(to)

    try {
      for (const log of await this.#ranges.read({ ...toLogFilter(this.#watchedEvents), from: since, to }, signal)) {
        if (this.#dirty.add(log) && mayChange(this.#headState, log)) this.#isStale = true
      }
    } catch (error) {
      if (!(error instanceof ChainError)) throw error
      // The client has pruned these logs, or cannot serve them, so anything may have changed.
      await this.#markAll(to)
    }
  }

  async #readAll({ number, hash, timestamp }: FinalizedBlock, known: NetworkState): Promise<FinalizedNetwork> {
    const block = { number, hash, timestamp }
    if (number < this.#options.deployment.deploymentBlock) return { block, state: EMPTY_NETWORK }
    return { block, state: await this.#scope.readAll(known, block) }
  }

  /** Returns the state at a block: the finalized state, with all dirty ids read again. */
  async #readDirty({ number, hash }: Pick<BlockRef, 'number' | 'hash'>): Promise<NetworkState> {
    const { state } = this.#final
    if (number < this.#options.deployment.deploymentBlock || this.#dirty.size === 0) return state
    return this.#scope.read(state, this.#dirty.marks, { number, hash })
  }

  #save(isChanged: boolean): void {
    const { number } = this.#final.block
    if (!isChanged && number < this.#savedAt + SAVE_INTERVAL_BLOCKS) return
    this.#options.store.save(this.#final)
    this.#savedAt = number
  }

  async #requireBlock(id: number | string, signal?: AbortSignal): Promise<BlockRef> {
    const block = await this.#options.rpc.getBlock(id, signal)
    if (block === undefined)
      throw new ChainError('BEHIND', `the execution client does not have block ${id}: wait for it to sync`, { id })
    return block
  }
}

/**
 * Returns whether a request failed because the client has pruned the state or the logs. A missing contract counts too:
 * a deployment takes several blocks, and the state cannot be read in between.
 */
const isPruned = (error: unknown): error is ChainError =>
  error instanceof ChainError && (error.data.hasNoCode === true || isMissingData(error))
