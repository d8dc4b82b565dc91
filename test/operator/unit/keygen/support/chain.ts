import { placesIn, thresholdOf } from '../../../../../client/cluster.ts'
import type { Address, Epoch, Hex, PoolId, ProducerId, PublicKey, Root } from '../../../../../client/ids.ts'
import { keccak256 } from '../../../../../ethereum/core/keccak.ts'
import { hexToBytes, toAddress } from '../../../../../ethereum/core/parse.ts'
import { publicKeyFromEip2537 } from '../../../../../ethereum/keys/eip2537.ts'
import { dkgFailureDigest } from '../../../../../operator/protocol/messages/failure.ts'
import { INTERFACES } from '../../../../../upkeep/contracts/interfaces.ts'
import { type NetworkState, NO_NETWORK, type Pool, type Producer } from '../../../../../upkeep/core/network.ts'
import type {
  Call,
  ChainFacts,
  ChainFollower,
  Parameters as ChainParameters,
  ChainView,
  ContractAddresses,
  Contracts,
  TransactionOutcome,
} from '../../../../../upkeep/core/ports/chain.ts'
import { CONTRACTS } from '../../../../../upkeep/core/ports/chain.ts'
import { ChainListeners } from '../../../simulation/listeners.ts'
import type { Random } from '../../../simulation/random.ts'
import type { Scheduler } from '../../../simulation/scheduler.ts'
import { aggregateKeys, verifyWords } from '../../../simulation/signatures.ts'

export const SLOT_MS = 2_000
/** When simulated ceremonies begin: slot 0. */
export const GENESIS_MS = 1_000_000
export const SLOTS_PER_EPOCH = 4
const EPOCH_MS = SLOTS_PER_EPOCH * SLOT_MS
/** Epochs. Far enough for every key generation that can end. */
const DEADLINE = 40
/** From a change at the head until it is final. */
export const FINALITY_MS = 3 * SLOTS_PER_EPOCH * SLOT_MS
export const POOL = 5 as PoolId

export const ADDRESSES = Object.fromEntries(
  CONTRACTS.map((name, at) => [name, toAddress(`0x${(at + 1).toString(16).padStart(40, '0')}`)]),
) as ContractAddresses

export type DkgResultArgs = {
  readonly groupKey: readonly Hex[]
  readonly depositSignature: readonly Hex[]
  readonly publicShares: Hex
  readonly transcriptRoot: Root
  readonly signers: bigint
  readonly signature: readonly Hex[]
}
/** Absent members that were named: the lowest bit is the first place. */
export type Named = { readonly by: ProducerId; readonly absent: bigint; readonly signers: bigint }
export type Completed = { readonly by: ProducerId; readonly at: number; readonly result: DkgResultArgs }
/** What becomes of a member's nth attempt to send, or by which error the chain refuses it. Undefined: the chain takes it. */
export type SendFailure = (by: ProducerId, attempt: number) => 'unreachable' | 'NotEnoughFreeEther' | 'SomethingElse' | undefined

/** The contracts as key generations see them: one pool, its rounds, and its key. Each member hears of a change in its own time. */
export class CeremonyChain {
  readonly completed: Completed[] = []
  readonly named: Named[] = []
  readonly attempts = new Map<ProducerId, number>()
  readonly #scheduler: Scheduler
  readonly #random: Random
  readonly #producers: ReadonlyMap<ProducerId, Producer>
  readonly #sendFailure: SendFailure
  readonly #deadline: number
  readonly #views = new Map<ProducerId, ChainView>()
  readonly #listeners = new ChainListeners()
  readonly #seen = new Map<ProducerId, number>()
  #changes = 0
  #since = 0 as Epoch
  #head: NetworkState
  #finalized: NetworkState

  constructor(options: {
    readonly scheduler: Scheduler
    readonly random: Random
    readonly producers: readonly Producer[]
    readonly sendFailure: SendFailure
    /** Epochs. */
    readonly deadline?: number
  }) {
    this.#scheduler = options.scheduler
    this.#random = options.random
    this.#producers = new Map(options.producers.map((producer) => [producer.id, producer]))
    this.#sendFailure = options.sendFailure
    this.#deadline = options.deadline ?? DEADLINE
    this.#head = { ...NO_NETWORK, producers: this.#producers }
    this.#finalized = this.#head
  }

  /** Draws the cluster of a round; final when the members hear of it. */
  draw(round: number): void {
    this.#since = this.#epoch()
    const pool: Pool = {
      id: POOL,
      members: [],
      publicKey: undefined,
      publicSharesHash: undefined,
      terms: [],
      ceremony: { round, attempt: 0, members: [...this.#producers.keys()], since: this.#since },
      replacement: { wholeSince: 0 as Epoch, retryFrom: 0 as Epoch, outSince: 0 as Epoch, out: [], lastDraw: round },
      validatorIndex: undefined,
      isFilled: false,
      isEnding: false,
      isSlashed: false,
      isClosed: false,
    }
    this.#head = { ...this.#head, pools: new Map([[POOL, pool]]) }
    this.#finalized = this.#head
    this.#announce()
  }

  /** Ends the round without a key. */
  fail(): void {
    this.#change({ ceremony: undefined })
  }

  /** A branch without the registration becomes the head, before it was final. */
  reorgOut(): void {
    const pools = new Map(this.#finalized.pools)
    this.#head = { ...this.#head, pools }
    this.#announce()
  }

  producer(id: ProducerId): Producer {
    const producer = this.#producers.get(id)
    if (producer === undefined) throw new Error(`no producer ${id}`)
    return producer
  }

  get registered(): boolean {
    return this.#pool().publicKey !== undefined
  }

  follower(self: ProducerId, isAlive: () => boolean): ChainFollower {
    return {
      view: () => this.#viewOf(self),
      onChange: this.#listeners.of(self, isAlive),
    }
  }

  contracts(self: ProducerId): Contracts {
    const unused = (): never => {
      throw new Error('key generations only send')
    }
    return {
      chainId: 7n,
      addresses: ADDRESSES,
      chain: { slotsPerEpoch: SLOTS_PER_EPOCH } as ChainFacts,
      parameters: { ceremonyDeadline: this.#deadline } as ChainParameters,
      read: unused,
      balance: unused,
      simulate: unused,
      bytesOf: () => 0,
      estimate: unused,
      // As the shipped sender: the first thing it does is a request that ends with the signal.
      send: async (call, signal) => {
        await new Promise<void>((resolve) => this.#scheduler.at(this.#scheduler.now + 5, resolve))
        signal?.throwIfAborted()
        return this.#send(self, call)
      },
    }
  }

  #send(by: ProducerId, call: Call): Promise<TransactionOutcome> {
    // Throws where the arguments do not fit the contract.
    INTERFACES[call.contract].encodeFunctionData(call.method, call.args)
    const attempt = (this.attempts.get(by) ?? 0) + 1
    this.attempts.set(by, attempt)
    return new Promise((resolve, reject) => {
      this.#scheduler.at(this.#scheduler.now + this.#random.int(10, SLOT_MS), () => {
        const failure = this.#sendFailure(by, attempt)
        if (failure === 'unreachable') return reject(new Error('no execution client'))
        if (failure !== undefined) return resolve(refused(failure))
        resolve(call.method === 'nameAbsent' ? this.#nameAbsent(by, call) : this.#completeDkg(by, call))
      })
    })
  }

  #completeDkg(by: ProducerId, { contract, method, args }: Call): TransactionOutcome {
    const { ceremony } = this.#pool()
    if (`${contract}.${method}` !== 'keyGeneration.completeDkg') throw new Error(`unexpected call ${contract}.${method}`)
    if (ceremony === undefined) return refused('NoKeyGeneration')
    const result = args[1] as DkgResultArgs
    this.completed.push({ by, at: this.#scheduler.now, result })
    this.#change({
      ceremony: undefined,
      members: ceremony.members,
      terms: [{ round: ceremony.round, from: 0 as Epoch }],
      publicKey: publicKeyFromEip2537(`0x${result.groupKey.map((word) => word.slice(2)).join('')}`),
      publicSharesHash: keccak256(hexToBytes(result.publicShares)) as Root,
    })
    return { status: 'included', hash: `0x${'1'.repeat(64)}` as Root, blockNumber: 2, gasUsed: 500_000n }
  }

  /** As `KeyGeneration.nameAbsent`. */
  #nameAbsent(by: ProducerId, { args }: Call): TransactionOutcome {
    const [, absent, signers, words] = args as readonly [PoolId, bigint, bigint, readonly Hex[]]
    const { ceremony, members: present, terms, replacement } = this.#pool()
    const members = ceremony?.members ?? present
    const round = ceremony?.round ?? terms[0]?.round
    if (round === undefined) return refused('NoKeyGeneration')
    if (this.named.length > 0) return refused('AlreadyNamed')
    if (this.#epoch() <= this.#since + this.#deadline) return refused('TooEarly')
    if (ceremony === undefined && this.#epoch() > this.#since + 2 * this.#deadline) return refused('TooLate')
    if ((absent & signers) !== 0n) return refused('AbsentSigner')
    const keys = placesIn(signers)
      .flatMap((place) => members[place - 1] ?? [])
      .map((id) => this.producer(id).signingKey)
    if (keys.length < thresholdOf(members.length)) return refused('TooFewSigners')
    const context = { chainId: 7n, contract: ADDRESSES.keyGeneration, poolId: POOL, attempt: 0, round } as const
    if (!verifyWords(aggregateKeys(keys), dkgFailureDigest(context, absent), words)) return refused('InvalidClusterSignature')
    this.named.push({ by, absent, signers })
    // A draw fills the places of a cluster without a key at once. Members that hold the key are replaced later.
    if (ceremony === undefined) this.#change({ replacement: { ...replacement, out: placesIn(absent) } })
    else this.#change({ ceremony: undefined, replacement: { ...replacement, lastDraw: round + 1 } })
    return { status: 'included', hash: `0x${'3'.repeat(64)}` as Root, blockNumber: 4, gasUsed: 300_000n }
  }

  #epoch(): Epoch {
    return Math.floor((this.#scheduler.now - GENESIS_MS) / EPOCH_MS) as Epoch
  }

  #pool(): Pool {
    const pool = this.#head.pools.get(POOL)
    if (pool === undefined) throw new Error('no cluster was drawn')
    return pool
  }

  #change(patch: Partial<Pool>): void {
    this.#head = { ...this.#head, pools: new Map([[POOL, { ...this.#pool(), ...patch }]]) }
    const changed = this.#head
    this.#announce()
    this.#scheduler.at(this.#scheduler.now + FINALITY_MS, () => {
      if (this.#head !== changed) return
      this.#finalized = changed
      this.#announce()
    })
  }

  #viewOf(self: ProducerId): ChainView {
    const none = { ...NO_NETWORK, producers: this.#producers }
    const view = this.#views.get(self) ?? { head: none, finalized: none, headBlock: 0, finalizedBlock: 0, finalizedTimestamp: 0 }
    // A block in each slot.
    return { ...view, headBlock: Math.floor(this.#scheduler.now / SLOT_MS) }
  }

  #announce(): void {
    const change = ++this.#changes
    const view: ChainView = { head: this.#head, finalized: this.#finalized, headBlock: 1, finalizedBlock: 1, finalizedTimestamp: 0 }
    for (const id of this.#producers.keys()) {
      this.#scheduler.at(this.#scheduler.now + this.#random.int(0, 300), () => {
        // No node goes back to what was before.
        if ((this.#seen.get(id) ?? 0) > change) return
        this.#seen.set(id, change)
        this.#views.set(id, view)
        this.#listeners.tell(id, view)
      })
    }
  }
}

export const producerOf = (id: number, operator: Address, signingKey: PublicKey): Producer => ({
  id: id as ProducerId,
  owner: toAddress(`0x${'0e'.repeat(20)}`),
  operator,
  signingKey,
  peerAddress: '',
  registered: 0 as Epoch,
  leaving: undefined,
  isGone: false,
})

const refused = (error: string): TransactionOutcome => ({ status: 'refused', error, args: {} })
