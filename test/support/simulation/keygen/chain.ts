import { AbiCoder } from 'ethers'
import { CONTRACTS, getInterface } from '#client/abi/contracts.ts'
import type { ChainFacts, ContractAddresses, DeploymentParameters } from '#client/deployment/deployment.ts'
import { computeThreshold, decodeMemberBitmap } from '#client/rules/cluster.ts'
import {
  getAttemptAt,
  type NetworkState,
  type Pool,
  type Producer,
  TAKEOVER_DELAY,
  type Term,
} from '#client/rules/network-state.ts'
import type { Address, Epoch, Hex, PoolId, ProducerId, PublicKey, Root, Slot, ValidatorIndex } from '#common/ids.ts'
import { toAddress, toPublicKey } from '#common/parse.ts'
import type { Call, ChainFollower, ChainView, Contracts, RevertName, TransactionOutcome } from '#contracts/ports.ts'
import { publicKeyFromEip2537 } from '#ethereum/keys/eip2537.ts'
import type { TermEvidence } from '#operator/ports/term.ts'
import type { toG1Struct, toG2Struct } from '#operator/protocol/bls/words.ts'
import { computeResultDigest } from '#operator/protocol/messages/ceremony.ts'
import { hashPublicShares } from '#operator/protocol/messages/public-shares.ts'
import type { SignerBlock, SignerChain } from '#operator/signer/chain/port.ts'
import { mockPool, mockProducer, mockTurnout } from '#test/support/network-state.ts'
import { DEPLOYMENT } from '#test/support/signer-chain.ts'
import { ChainListeners } from '../listeners.ts'
import type { Random } from '../random.ts'
import type { Scheduler } from '../scheduler.ts'
import { aggregateKeys, verifyWords } from '../signatures.ts'

export const SLOT_MS = 2_000
export const GENESIS_MS = 1_000_000
export const SLOTS_PER_EPOCH = 4
export const EPOCH_MS = SLOTS_PER_EPOCH * SLOT_MS
export const SPEC = { genesisTimeMs: GENESIS_MS, slotDurationMs: SLOT_MS, slotsPerEpoch: SLOTS_PER_EPOCH }
/** The last final block is the first of the epoch that is so many before the current one. */
const FINALITY = 2
/** The longest time from a change at the head until it is final, if all goes well. */
export const FINALITY_MS = (FINALITY + 1) * EPOCH_MS
export const POOL = 5 as PoolId

export const ADDRESSES = Object.fromEntries(
  CONTRACTS.map((name, at) => [name, toAddress(`0x${(at + 1).toString(16).padStart(40, '0')}`)]),
) as ContractAddresses

/** The first attempt of draw 0. */
export const FIRST_ATTEMPT = {
  chainId: 7n,
  contract: ADDRESSES.ceremonies,
  poolId: POOL,
  drawId: 0,
  attempt: 1,
} as const

export type Periods = Pick<DeploymentParameters, 'deadline' | 'attemptLength'>
/** One long attempt. Members that start at `HALF_TIME_MS` go on as soon as t of them are there. */
export const ONE_ATTEMPT: Periods = { deadline: 64, attemptLength: 64 }
export const HALF_TIME_MS = GENESIS_MS + (ONE_ATTEMPT.deadline / 2) * EPOCH_MS

/** `ICeremonies.Result`. */
type ResultArgs = {
  readonly attempt: number
  readonly publicShares: Hex
  readonly transcriptRoot: Root
  readonly members: bigint
  readonly dealers: bigint
  readonly signature: ReturnType<typeof toG2Struct>
}
/** A result that was once included at the head. `durationEpochs` is in epochs since the draw. */
export type Completed = {
  readonly by: ProducerId
  readonly at: number
  readonly durationEpochs: number
  readonly groupKey: PublicKey
  readonly result: ResultArgs
}
/** A term with the members and public shares that the invariants check. */
export type FullTerm = Term & { readonly members: readonly ProducerId[]; readonly publicSharesHash: Root }
/** The pool from a time on, and all the terms that it ever had. */
export type PoolSnapshot = { readonly time: number; readonly pool: Pool; readonly terms: readonly FullTerm[] }
/** What becomes of a member's nth try to send. Undefined: it reaches the contract. */
export type SendFailure = (by: ProducerId, tries: number) => 'unreachable' | 'Reverted' | undefined

type Options = {
  readonly scheduler: Scheduler
  readonly random: Random
  readonly producers: readonly Producer[]
  readonly periods: Periods
  readonly sendFailure?: SendFailure
  readonly slotsPerEpoch?: number
}

/** A placeholder for the participation and the balance proof, which only has the types of the contract's arguments. */
const EVIDENCE = [
  ...AbiCoder.defaultAbiCoder().getDefaultValue(
    getInterface('ceremonies').getFunction('endTerm')?.inputs.slice(2) ?? [],
  ),
]

/**
 * A mock of the contracts, with one pool whose results are checked by the rules of `Ceremonies`. Finality can be late,
 * blocks can be reorged, and nodes get views late and twice.
 */
export class CeremonyChain {
  readonly spec: typeof SPEC
  readonly completed: Completed[] = []
  /** The epoch for which all beacon nodes have scheduled Izar. The contracts do not notice it. */
  izarEpoch = Number.POSITIVE_INFINITY
  /** How often each member has tried to send. */
  readonly sendAttempts = new Map<ProducerId, number>()
  /** The errors by which the contract has refused calls. */
  readonly refusals: string[] = []
  reorganized = 0
  /** Epochs by which finality is late now. */
  lag = 0
  /** Epochs from a draw until t current members have signed their participation. */
  unsignedEpochs = 0
  /** Nodes with a stuck execution client. It shows the last state that it saw. */
  readonly stuck = new Set<ProducerId>()
  /** Called with the drawn cluster when a result is included, before any node sees it. */
  onCompletion: (members: readonly ProducerId[]) => void = () => {}
  readonly #options: Options
  readonly #epochMs: number
  readonly #producers: NetworkState['producers']
  readonly #views = new Map<ProducerId, ChainView>()
  /** When each draw was requested (seconds), by its number. */
  readonly #requests = new Map<unknown, number>()
  readonly #listeners = new ChainListeners()
  #history: readonly PoolSnapshot[] = [{ time: -Infinity, pool: mockPool({ id: POOL }), terms: [] }]
  #finalizedEpoch = 0
  #announced = 0

  constructor(options: Options) {
    this.#options = options
    this.spec = { ...SPEC, slotsPerEpoch: options.slotsPerEpoch ?? SLOTS_PER_EPOCH }
    this.#epochMs = this.spec.slotsPerEpoch * SLOT_MS
    this.#producers = new Map(options.producers.map((producer) => [producer.id, producer]))
    this.#tick()
  }

  get epoch(): Epoch {
    return Math.floor((this.#options.scheduler.now - GENESIS_MS) / this.#epochMs) as Epoch
  }

  get finalizedEpoch(): number {
    return this.#finalizedEpoch
  }

  get head(): PoolSnapshot {
    return this.#history.at(-1) as PoolSnapshot
  }

  get finalized(): PoolSnapshot {
    return this.#history.findLast(
      ({ time }) => time <= GENESIS_MS + this.#finalizedEpoch * this.#epochMs,
    ) as PoolSnapshot
  }

  get registered(): boolean {
    return this.head.pool.groupKey !== undefined
  }

  producer(id: ProducerId): Producer {
    const producer = this.#producers.get(id)
    if (producer === undefined) throw new Error(`no producer ${id}`)
    return producer
  }

  /** All producers were drawn for a new pool at genesis, which is final. */
  draw(drawId: number): void {
    const ceremony = { drawId, isRotation: false, members: [...this.#producers.keys()], since: 0 as Epoch }
    this.#begin({ clusterStage: 'ceremony', ceremony }, [])
  }

  /** The pool has had a key and a validator since genesis. */
  found(
    members: readonly ProducerId[],
    { groupKey, publicShares }: { readonly groupKey: PublicKey; readonly publicShares: readonly PublicKey[] },
  ): void {
    const term = { drawId: 0, from: 0 as Epoch, members, publicSharesHash: hashPublicShares(publicShares) }
    const validator = { stage: 'indexed', tweak: `0x${'01'.repeat(32)}`, validatorIndex: 17 as ValidatorIndex } as const
    const cluster = { members, groupKey, publicSharesHash: term.publicSharesHash, terms: [term], termStart: term.from }
    this.#begin({ ...validator, ...cluster, clusterStage: 'serving' }, [term])
  }

  /** Returns whether a draw can be complete: the term is over, and a seed after it is final. */
  mayDrawNext(): boolean {
    const { pool, terms } = this.head
    return pool.clusterStage === 'serving' && this.finalized.terms === terms && this.epoch > (terms.at(-1)?.from ?? 0)
  }

  /** These members are drawn for the next term. */
  drawNext(members: readonly ProducerId[], drawId: number, since = this.epoch): void {
    this.#requests.set(drawId, Math.floor(this.#options.scheduler.now / 1000))
    this.#change({ clusterStage: 'ceremony', ceremony: { drawId, isRotation: true, members, since } })
  }

  /** Lets the pool expire, or asks it to exit if it has a validator. */
  retire(): void {
    this.#change({
      clusterStage: 'retired',
      ceremony: undefined,
      ...(this.head.pool.stage === 'requested' && { stage: 'expired' }),
    })
  }

  /** Reorgs away all changes from `since` on that are not finalized. */
  reorganize(since = 0): void {
    const retained = this.#history.filter(({ time }) => time < since || time <= this.finalized.time)
    if (retained.length === this.#history.length) return
    this.reorganized += 1
    this.#history = retained
    this.#announce()
  }

  follower(self: ProducerId, isAlive: () => boolean): ChainFollower {
    const none = { producers: this.#producers, pools: new Map() }
    const unsynced = { head: none, finalized: none, finalizedBlock: 0, finalizedTimestamp: GENESIS_MS / 1000 }
    return {
      // A block in each slot.
      view: () => ({
        ...(this.#views.get(self) ?? unsynced),
        headBlock: Math.floor(this.#options.scheduler.now / SLOT_MS),
      }),
      onChange: this.#listeners.createOnChange(self, isAlive),
    }
  }

  /** What a producer's signer reads: the same execution client as its operator. */
  forSigner(self: ProducerId): SignerChain {
    const states = new Map<string, NetworkState>()
    const times = {
      genesisTime: GENESIS_MS / 1000,
      secondsPerSlot: SLOT_MS / 1000,
      slotsPerEpoch: this.spec.slotsPerEpoch,
    }
    const { attemptLength } = this.#options.periods

    const createBlock = (number: number, time: number, state: NetworkState | undefined): SignerBlock => {
      const hash = `0x${number}` as Root
      if (state !== undefined) states.set(hash, state)
      return {
        number,
        hash,
        timestamp: Math.floor(time / 1000),
        slot: Math.floor((time - GENESIS_MS) / SLOT_MS) as Slot,
      }
    }

    return {
      getDeployment: async () => ({ ...DEPLOYMENT, ...times, chainId: 7n, addresses: ADDRESSES, attemptLength }),
      getBlocks: async () => {
        const view = this.#views.get(self)
        const number = 2 * (view?.headBlock ?? 0)
        states.clear()

        const finalized = view && createBlock(number, view.finalizedTimestamp * 1000, view.finalized)
        return { finalized, head: createBlock(number + 1, this.#options.scheduler.now, view?.head) }
      },
      getPools: async (ids, { hash }) => ids.flatMap((id) => states.get(hash)?.pools.get(id) ?? []),
      getNonce: async () => 0,
      getOperators: async (ids) => ids.map((id) => this.producer(id).operator),
      read: (call) => this.contracts(self).read(call),
    }
  }

  get termEvidence(): TermEvidence {
    return { getEndTermArgs: async () => (this.#isSigned() ? [EVIDENCE[0], EVIDENCE[1]] : undefined) }
  }

  contracts(self: ProducerId): Contracts {
    const { scheduler, periods } = this.#options
    const chain = { slotsPerEpoch: this.spec.slotsPerEpoch, secondsPerSlot: SLOT_MS / 1000 } as ChainFacts
    const read = async ({ method, args }: Call) =>
      method === 'getDraw'
        ? { timestamp: BigInt(this.#requests.get(args[0]) ?? 0) }
        : mockTurnout(this.#producers, args)

    const unused = (): never => {
      throw new Error('ceremonies do not ask this')
    }

    return {
      chainId: 7n,
      addresses: ADDRESSES,
      chain,
      parameters: { ...periods, activationDelay: 1 } as DeploymentParameters,
      read: read as Contracts['read'],
      getBalance: unused,
      getRequestFee: unused,
      simulate: unused,
      getCalldataSize: unused,
      estimate: unused,
      // Like the real sender, it begins with a request that the signal aborts.
      send: async (call, signal) => {
        await new Promise<void>((resolve) => scheduler.at(scheduler.now + 5, resolve))
        signal?.throwIfAborted()
        return this.#send(self, call)
      },
    }
  }

  #isSigned(): boolean {
    return this.epoch >= (this.head.pool.ceremony?.since ?? 0) + this.unsignedEpochs
  }

  #send(by: ProducerId, call: Call): Promise<TransactionOutcome> {
    const { scheduler, random, sendFailure } = this.#options
    // Throws where the arguments do not fit the contract.
    getInterface(call.contract).encodeFunctionData(call.method, call.args)

    const count = (this.sendAttempts.get(by) ?? 0) + 1
    this.sendAttempts.set(by, count)
    return new Promise((resolve, reject) => {
      scheduler.at(scheduler.now + random.int(10, SLOT_MS), () => {
        const failure = sendFailure?.(by, count)
        if (failure === 'unreachable') return reject(new Error('no execution client'))

        const error = failure ?? this.#complete(by, call)
        if (error === undefined)
          return resolve({ status: 'included', hash: `0x${'1'.repeat(64)}` as Root, blockNumber: 2, gasUsed: 500_000n })
        this.refusals.push(error)
        resolve({ status: 'refused', error, args: {} })
      })
    })
  }

  /** As `Ceremonies.completeDkg` and `Ceremonies.endTerm`. Returns the error of a refusal. */
  #complete(by: ProducerId, { method, args }: Call): RevertName | undefined {
    const { pool, terms } = this.head
    const { ceremony } = pool
    const isRotation = method === 'endTerm'
    if (ceremony?.isRotation !== isRotation) return 'NoCeremony'

    const { drawId, members } = ceremony
    const result = args[isRotation ? 1 : 2] as ResultArgs
    const groupKey =
      pool.groupKey ??
      publicKeyFromEip2537(
        `0x${Object.values(args[1] as ReturnType<typeof toG1Struct>)
          .map((word) => word.slice(2))
          .join('')}`,
      )
    if (result.attempt !== getAttemptAt(ceremony, this.epoch, this.#options.periods.attemptLength).number)
      return 'WrongAttempt'

    const publicShares = (result.publicShares.slice(2).match(/.{96}/g) ?? []).map((share) => toPublicKey(`0x${share}`))
    if (publicShares.length !== members.length) return 'PublicSharesLength'

    const drawn = selectByBitmap(members, result.members)
    const dealers = selectByBitmap(pool.members, result.dealers)
    if (
      drawn.length < computeThreshold(members.length) ||
      (isRotation && dealers.length < computeThreshold(pool.members.length))
    )
      return 'TooFewSigners'

    const key = aggregateKeys([...drawn, ...dealers].map((id) => this.producer(id).signingKey))
    const digest = computeResultDigest(
      { ...FIRST_ATTEMPT, drawId, attempt: result.attempt },
      { ...result, groupKey, publicShares },
    )
    if (!verifyWords(key, digest, Object.values(result.signature))) return 'InvalidClusterSignature'
    if (isRotation && !this.#isSigned()) return 'TooFewSigners'

    const term = {
      drawId,
      from: (isRotation ? this.epoch + TAKEOVER_DELAY : 0) as Epoch,
      members,
      publicSharesHash: hashPublicShares(publicShares),
    }
    this.completed.push({
      by,
      at: this.#options.scheduler.now,
      durationEpochs: this.epoch - ceremony.since,
      groupKey,
      result,
    })
    this.onCompletion(members)

    const all = [...terms, term]
    const cluster = {
      members,
      groupKey,
      publicSharesHash: term.publicSharesHash,
      terms: all.slice(-2),
      termStart: this.epoch,
    }
    this.#change({ ...cluster, clusterStage: 'serving', ceremony: undefined }, all)
    return undefined
  }

  #begin(pool: Partial<Pool>, terms: readonly FullTerm[]): void {
    this.#history = [{ time: GENESIS_MS, pool: mockPool({ id: POOL, ...pool }), terms }]
    this.#announce()
  }

  #change(patch: Partial<Pool>, terms: readonly FullTerm[] = this.head.terms): void {
    this.#history = [
      ...this.#history,
      { time: this.#options.scheduler.now, pool: { ...this.head.pool, ...patch }, terms },
    ]
    this.#announce()
  }

  /** Moves finality at the beginning of each epoch. */
  #tick(): void {
    this.#finalizedEpoch = Math.max(this.#finalizedEpoch, this.epoch - FINALITY - this.lag)
    this.#announce()
    this.#options.scheduler.at(GENESIS_MS + (this.epoch + 1) * this.#epochMs, () => this.#tick())
  }

  #announce(): void {
    const { scheduler, random } = this.#options
    const toNetworkState = ({ pool }: PoolSnapshot): NetworkState => ({
      producers: this.#producers,
      pools: new Map([[POOL, pool]]),
    })
    // As after Gloas, the finalized payload is the one before the checkpoint's slot.
    const finalizedTimestamp = (GENESIS_MS + Math.max(0, this.#finalizedEpoch * this.#epochMs - SLOT_MS)) / 1000
    const view = {
      head: toNetworkState(this.head),
      finalized: toNetworkState(this.finalized),
      headBlock: ++this.#announced,
      finalizedBlock: 1,
      finalizedTimestamp,
    }
    const isTwice = random.chance(0.2)

    // Each node has its own delay. So an older view never comes after a newer one.
    for (const id of this.#producers.keys()) {
      scheduler.at(scheduler.now + ((id * 97) % 300), () => {
        if (this.stuck.has(id)) return
        this.#views.set(id, view)
        this.#listeners.notify(id, view)
        if (isTwice) this.#listeners.notify(id, view)
      })
    }
  }
}

export const createProducer = (id: number, operator: Address, signingKey: PublicKey): Producer =>
  mockProducer({ id: id as ProducerId, operator, signingKey, eligible: { from: 0, until: Infinity } })

const selectByBitmap = (members: readonly ProducerId[], bits: bigint): readonly ProducerId[] =>
  decodeMemberBitmap(bits).flatMap((memberIndex) => members[memberIndex - 1] ?? [])
