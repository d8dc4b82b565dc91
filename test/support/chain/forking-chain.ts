// Lodestar's preset has to be set before any of its modules is loaded.
import '#devnet/chain/preset.ts'

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { startApi } from '#devnet/chain/api/server.ts'
import { BeaconChain } from '#devnet/chain/beacon/chain.ts'
import { Clock } from '#devnet/chain/beacon/clock.ts'
import { chainConfig } from '#devnet/chain/beacon/config.ts'
import { FeeRecipients } from '#devnet/chain/beacon/fee-recipients.ts'
import { getSszTypes } from '#devnet/chain/beacon/forks.ts'
import { createGenesisState } from '#devnet/chain/beacon/genesis.ts'
import { LocalDuties } from '#devnet/chain/beacon/local-duties.ts'
import { LocalKeys } from '#devnet/chain/beacon/local-keys.ts'
import { AttestationPool } from '#devnet/chain/beacon/pools/attestation-pool.ts'
import { OperationPool } from '#devnet/chain/beacon/pools/operation-pool.ts'
import { PayloadAttestationPool } from '#devnet/chain/beacon/pools/payload-attestations.ts'
import { SyncPool } from '#devnet/chain/beacon/pools/sync-pool.ts'
import { BlockProducer } from '#devnet/chain/beacon/producer.ts'
import { ProtocolBuilder } from '#devnet/chain/beacon/protocol-builder.ts'
import { startExecutionClient } from '#devnet/chain/execution/client.ts'
import { Engine } from '#devnet/chain/execution/engine.ts'
import { createLog } from '#devnet/chain/log.ts'
import { DEFAULT_OPTIONS } from '#devnet/chain/options.ts'
import { reserveFreePorts } from '#ethereum/endpoints/free-ports.ts'

const HOST = '127.0.0.1'
const VALIDATORS = 16
const SLOT_SECONDS = 1
/** The maximum number of consecutive slots in which making a block may fail. */
const MAX_FAILURES = 5

/** A branch of the beacon chain with what waits for its blocks. */
type Branch = {
  readonly chain: BeaconChain
  readonly producer: BlockProducer
  readonly duties: LocalDuties
  readonly attestations: AttestationPool
  readonly sync: SyncPool
  readonly operations: OperationPool
}

/** The slot that is being made, whatever the time: a chain that catches up with the wall clock runs faster than it. */
class ManualClock extends Clock {
  manualSlot = 0

  override get slot(): number {
    return this.manualSlot
  }
}

/**
 * The devnet's beacon node and execution client, wired so that a test can force a reorganization: both leave one branch
 * and continue on another, as after a network partition. Every block of every branch is fully verified. Blocks come as
 * fast as `paceMs` allows, but never before their slot.
 */
export class ForkingChain {
  readonly beaconUrl: string
  readonly executionUrl: string
  /** The validators that the chain runs. A test may add some. */
  readonly keys: LocalKeys
  /** Do the chain's own validators attest? Without their attestations nothing is justified. */
  attests = true
  /** Least time from one block to the next. */
  paceMs: number
  readonly #open: () => Branch
  readonly #present: { branch: Branch }
  readonly #clock: ManualClock
  readonly #stops: readonly (() => unknown)[]
  #step: Promise<unknown> = Promise.resolve()
  #running = true

  private constructor(parts: {
    readonly urls: { readonly beaconUrl: string; readonly executionUrl: string }
    readonly open: () => Branch
    readonly present: { branch: Branch }
    readonly clock: ManualClock
    readonly keys: LocalKeys
    readonly stops: readonly (() => unknown)[]
    readonly paceMs: number
  }) {
    this.beaconUrl = parts.urls.beaconUrl
    this.executionUrl = parts.urls.executionUrl
    this.#open = parts.open
    this.#present = parts.present
    this.#clock = parts.clock
    this.keys = parts.keys
    this.#stops = parts.stops
    this.paceMs = parts.paceMs
    void this.#run()
  }

  /**
   * @param options.slotsBehind how many slots ago genesis was: those can come faster than time
   * @param options.paceMs least time from one block to the next
   */
  static async start(options: {
    readonly slotsBehind: number
    readonly paceMs: number
    readonly gloasEpoch?: number
  }): Promise<ForkingChain> {
    const { slotsBehind, paceMs } = options
    const dataDir = mkdtempSync(join(tmpdir(), 'open-pools-forks-'))
    const log = createLog({ verbose: false })
    const [rpcPort = 0, enginePort = 0] = await reserveFreePorts({ host: HOST, count: 2 })
    const genesisTime = Math.floor(Date.now() / 1000) - slotsBehind * SLOT_SECONDS
    const execution = await startExecutionClient({
      dataDir,
      host: HOST,
      rpcPort,
      enginePort,
      genesisTime: genesisTime - 1,
    })
    const removeFolder = () => rmSync(dataDir, { recursive: true, force: true })

    try {
      const engine = new Engine(execution)
      const keys = new LocalKeys(VALIDATORS)
      // The variable of `npm run chain`: all tests can be run across the fork.
      const gloasEpoch = options.gloasEpoch ?? Number(process.env.CHAIN_GLOAS_EPOCH ?? DEFAULT_OPTIONS.gloasEpoch)
      const choices = chainConfig({ slotSeconds: SLOT_SECONDS, validators: VALIDATORS, gloasEpoch })
      const clock = new ManualClock({ genesisTime, slotSeconds: SLOT_SECONDS })
      const block = await engine.genesisBlock()
      const feeRecipients = new FeeRecipients()
      const payloadAttestations = new PayloadAttestationPool()

      const open = (): Branch => {
        const { config, state } = createGenesisState({
          chainConfig: choices,
          genesisTime,
          pubkeys: keys.pubkeys,
          entryQueueEpochs: 0,
          block,
        })
        const chain = new BeaconChain({
          orphanLateBlocks: false,
          config,
          clock,
          engine,
          genesis: state,
          aggregators: DEFAULT_OPTIONS.aggregators,
        })
        const attestations = new AttestationPool()
        const sync = new SyncPool()
        const operations = new OperationPool()
        const producer = new BlockProducer({
          chain,
          attestations,
          sync,
          operations,
          payloadAttestations,
          feeRecipients,
        })
        const duties = new LocalDuties({ chain, producer, attestations, sync, payloadAttestations, keys })
        return { chain, producer, duties, attestations, sync, operations }
      }

      const present = { branch: open() }
      const chain = proxyToCurrent(() => present.branch.chain)
      const context = {
        chain,
        protocolBuilder: new ProtocolBuilder(chain),
        producer: proxyToCurrent(() => present.branch.producer),
        attestations: proxyToCurrent(() => present.branch.attestations),
        sync: proxyToCurrent(() => present.branch.sync),
        operations: proxyToCurrent(() => present.branch.operations),
        payloadAttestations,
        feeRecipients,
      }
      const api = await startApi({ context, host: HOST, port: 0, log })
      const urls = { beaconUrl: api.url, executionUrl: execution.executionUrl }
      return new ForkingChain({
        urls,
        open,
        present,
        clock,
        keys,
        paceMs,
        stops: [api.stop, execution.stop, removeFolder],
      })
    } catch (error) {
      await execution.stop()
      removeFolder()
      throw error
    }
  }

  /** Slot of the head. */
  get slot(): number {
    return this.#chain.head.slot
  }

  /** Whether the chain has caught up with the wall clock. From then on it runs in real time. */
  get isUpToDate(): boolean {
    return this.#clock.getSlotStartMs(this.slot + 2) > Date.now()
  }

  /** Epoch that the head's state has finalized. */
  get finalizedEpoch(): number {
    return this.#chain.headState.finalizedCheckpoint.epoch
  }

  /** The voluntary exits that reached the beacon node, waiting or in a block of the present branch. */
  get exits(): number {
    return this.#present.branch.operations.exits.size
  }

  /**
   * Reorganizes: drops all blocks after the given slot. Resolves with the last slot of the abandoned branch, once both
   * clients are at the common ancestor.
   */
  async leaveAfter(slot: number): Promise<number> {
    return await this.#serially(async () => {
      const left = this.#chain
      const branch = this.#open()

      for (let at = 1; at <= slot; at++) {
        const block = left.store.bySlot(at)
        if (block?.bytes == null) continue
        this.#clock.manualSlot = at
        await branch.chain.importNow(getSszTypes(left.config, at).SignedBeaconBlock.deserialize(block.bytes))

        const payload = left.payloads.of(block)
        if (payload !== undefined) await branch.chain.importPayload(payload.envelope)
      }

      // A listener goes on listening to the same node.
      for (const listener of left.emitter.listeners('event'))
        branch.chain.emitter.on('event', listener as (event: unknown) => void)
      this.#present.branch = branch
      this.#clock.manualSlot = slot
      // The common block's own slot stays the last one attested to; the next block is another than the one that was left.
      branch.duties.attest(branch.chain.head.slot)
      await branch.chain.engine.forkchoiceUpdated(branch.chain.forkchoiceState())
      return left.head.slot
    })
  }

  /** Makes no block until the work is done. So the beacon node forgets no state, however long the work takes. */
  withClockStopped<T>(work: () => Promise<T>): Promise<T> {
    return this.#serially(work)
  }

  async stop(): Promise<void> {
    this.#running = false
    await this.#step.catch(() => undefined)
    for (const stop of this.#stops) await stop()
  }

  get #chain(): BeaconChain {
    return this.#present.branch.chain
  }

  #serially<T>(work: () => Promise<T>): Promise<T> {
    const turn = this.#step.then(work, work)
    this.#step = turn.catch(() => undefined)
    return turn
  }

  async #run(): Promise<void> {
    let failures = 0

    while (this.#running) {
      const began = Date.now()
      failures = await this.#serially(() => this.#slot(this.#clock.manualSlot + 1)).then(
        () => 0,
        // On a busy machine the execution client may not answer in time: then a slot stays empty.
        (error: unknown) => (failures < MAX_FAILURES ? failures + 1 : Promise.reject(error)),
      )
      await sleep(
        Math.max(
          this.paceMs - (Date.now() - began),
          this.#clock.getSlotStartMs(this.#clock.manualSlot + 1) - Date.now(),
          0,
        ),
      )
    }
  }

  async #slot(slot: number): Promise<void> {
    if (!this.#running) return

    const { chain, producer, duties, attestations, sync } = this.#present.branch
    this.#clock.manualSlot = slot
    attestations.prune(slot)
    sync.prune(slot)
    await duties.propose(slot)
    if (this.attests) duties.attest(slot)
    if (this.attests) duties.attestPayload(slot)
    await chain.serial.add(() => producer.prepare())
  }
}

/** Returns a proxy that forwards to the object of whichever branch is current. */
function proxyToCurrent<T extends object>(present: () => T): T {
  return new Proxy({} as T, {
    get(_, name) {
      const target = present()
      const value: unknown = Reflect.get(target, name, target)
      return typeof value === 'function' ? value.bind(target) : value
    },
  })
}
