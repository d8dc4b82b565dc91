import { placesIn, thresholdOf } from '../../../../client/cluster.ts'
import type { Address, Epoch, PoolId, ProducerId, PublicKey, Root, ValidatorIndex } from '../../../../client/ids.ts'
import { keccak256 } from '../../../../ethereum/core/keccak.ts'
import { hexToBytes, toPublicKey } from '../../../../ethereum/core/parse.ts'
import { rotationFailureDigest } from '../../../../operator/protocol/messages/failure.ts'
import { publicSharesHash } from '../../../../operator/protocol/messages/public-shares.ts'
import { rotationResultDigest } from '../../../../operator/protocol/messages/rotation.ts'
import { INTERFACES } from '../../../../upkeep/contracts/interfaces.ts'
import { type NetworkState, type OpenCeremony, type Pool, TAKEOVER_DELAY, type Term } from '../../../../upkeep/core/network.ts'
import type {
  Call,
  ChainFacts,
  ChainFollower,
  Parameters as ChainParameters,
  ChainView,
  Contracts,
  TransactionOutcome,
} from '../../../../upkeep/core/ports/chain.ts'
import { ADDRESSES, POOL, producerOf } from '../../unit/keygen/support/chain.ts'
import { ChainListeners } from '../listeners.ts'
import type { Random } from '../random.ts'
import type { Scheduler } from '../scheduler.ts'
import { aggregateKeys, verifyWords } from '../signatures.ts'

export const SLOT_MS = 2_000
export const SLOTS_PER_EPOCH = 4
export const EPOCH_MS = SLOTS_PER_EPOCH * SLOT_MS
export const START = 1_000_000
/** Epochs. */
export const DEADLINE = 8
/** Epochs from a block to its finality when all goes well. */
const FINALITY = 2

export type Party = { readonly id: ProducerId; readonly operator: Address; readonly signingKey: PublicKey }
/** A term with all that a invariants wants to know of it. */
export type FullTerm = Term & { readonly members: readonly ProducerId[]; readonly publicSharesHash: Root }
type Signed = { readonly present: bigint; readonly next: bigint; readonly signature: readonly string[] }
/** The pool from a time on, and all the terms that it ever had. */
type Placed = { readonly time: number; readonly pool: Pool; readonly terms: readonly FullTerm[] }

/** The contracts as rotations see them, with late finality, reorganizations, and views that come late and twice. */
export class RotationChain {
  /** Takeovers that ever stood at the head. */
  readonly completions: { readonly round: number; readonly takeover: number; readonly at: number; readonly lasted: number }[] = []
  /** Members that were named absent. */
  readonly named: { readonly members: readonly ProducerId[]; readonly at: number }[] = []
  reorganized = 0
  /** Attempts that failed. */
  failed = 0
  readonly #scheduler: Scheduler
  readonly #random: Random
  readonly #parties: readonly Party[]
  readonly #producers: NetworkState['producers']
  readonly #views = new Map<ProducerId, ChainView>()
  readonly #listeners = new ChainListeners()
  #history: readonly Placed[] = []
  #finalizedEpoch = 0
  /** Epochs by which finality is late now. */
  lag = 0
  /** Epochs from a draw until the present cluster's pay sheet is on the chain. */
  unpaid = 0
  /** Nodes with a stuck execution client. It shows the last state that it saw. */
  readonly stuck = new Set<ProducerId>()
  /** Called with the next cluster before anybody hears of its completion. */
  onCompletion: (members: readonly ProducerId[]) => void = () => {}

  constructor(options: { readonly scheduler: Scheduler; readonly random: Random; readonly parties: readonly Party[] }) {
    this.#scheduler = options.scheduler
    this.#random = options.random
    this.#parties = options.parties
    this.#producers = new Map(options.parties.map(({ id, operator, signingKey }) => [id, producerOf(id, operator, signingKey)]))
  }

  get epoch(): number {
    return Math.floor((this.#scheduler.now - START) / EPOCH_MS)
  }

  get finalizedEpoch(): number {
    return this.#finalizedEpoch
  }

  get head(): Placed {
    return this.#history.at(-1) ?? this.#missing()
  }

  get finalized(): Placed {
    return this.#history.findLast(({ time }) => time < START + this.#finalizedEpoch * EPOCH_MS) ?? this.#missing()
  }

  /** A pool with a key and a validator, since ever. */
  found(members: readonly ProducerId[], key: { readonly groupKey: PublicKey; readonly publicShares: readonly PublicKey[] }): void {
    const never = 0 as Epoch
    const term = { round: 0, from: never, members, publicSharesHash: publicSharesHash(key.publicShares) }
    const pool: Pool = {
      id: POOL,
      members,
      publicKey: key.groupKey,
      publicSharesHash: term.publicSharesHash,
      terms: [term],
      ceremony: undefined,
      replacement: { wholeSince: never, retryFrom: never, outSince: never, out: [], lastDraw: 0 },
      validatorIndex: 17 as ValidatorIndex,
      isFilled: true,
      isEnding: false,
      isSlashed: false,
      isClosed: false,
    }
    this.#history = [{ time: START - EPOCH_MS, pool, terms: [term] }]
    this.#announce()
  }

  /** A draw is complete: these members are the next cluster. */
  draw(members: readonly ProducerId[]): void {
    const { replacement } = this.head.pool
    const round = replacement.lastDraw + 1
    this.#change({
      ceremony: { round, attempt: 1, members, since: this.epoch as Epoch },
      replacement: { ...replacement, lastDraw: round },
    })
  }

  /** Time goes on by an epoch: finality moves, and somebody ends an attempt that is overdue. */
  tick(): void {
    this.#finalizedEpoch = Math.max(this.#finalizedEpoch, this.epoch - FINALITY - this.lag)
    const { ceremony } = this.head.pool
    if (ceremony !== undefined && this.epoch > ceremony.since + 2 * DEADLINE) this.#fail(ceremony)
    this.#announce()
  }

  /** What has happened since a time, and is not final, leaves the chain. */
  reorganize(since: number): void {
    const from = Math.max(since, START + this.#finalizedEpoch * EPOCH_MS)
    const kept = this.#history.filter(({ time }) => time < from)
    if (kept.length === this.#history.length) return
    this.reorganized += 1
    this.#history = kept
    this.#announce()
  }

  follower(self: ProducerId, isAlive: () => boolean): ChainFollower {
    return {
      // A block in each slot.
      view: () => ({ ...(this.#views.get(self) ?? this.#view()), headBlock: Math.floor(this.#scheduler.now / SLOT_MS) }),
      onChange: this.#listeners.of(self, isAlive),
    }
  }

  contracts(isAlive: () => boolean): Contracts {
    const unused = (): never => {
      throw new Error('rotations only send, and ask for the pay sheet')
    }
    const parameters = { ceremonyDeadline: DEADLINE } as ChainParameters
    const send = (call: Call): Promise<TransactionOutcome> => this.#send(call, isAlive)
    return {
      ...{ chainId: 7n, addresses: ADDRESSES, chain: {} as ChainFacts, parameters },
      ...{
        read: async () => ({ dueEpoch: BigInt(this.#sheetDue()) }),
        balance: unused,
        bytesOf: () => 0,
        estimate: unused,
        simulate: unused,
        send,
      },
    }
  }

  /** As `PaySheets.sheetDue`: a sheet is due from the draw on, until it is paid. */
  #sheetDue(): number {
    const since = this.head.pool.ceremony?.since ?? this.epoch + 1
    return this.epoch < since + this.unpaid ? since : this.epoch + 1
  }

  #missing(): never {
    throw new Error('the pool was not founded')
  }

  #send(call: Call, isAlive: () => boolean): Promise<TransactionOutcome> {
    return new Promise((resolve, reject) => {
      this.#scheduler.at(this.#scheduler.now + this.#random.int(10, 2 * SLOT_MS), () => {
        if (this.#random.chance(0.1)) return reject(new Error('no execution client'))
        // Throws unless the contract's function takes these arguments.
        INTERFACES[call.contract].encodeFunctionData(call.method, call.args)
        const refusal = call.method === 'nameAbsent' ? this.#nameAbsent(call) : this.#complete(call)
        if (!isAlive()) return
        resolve(
          refusal === undefined
            ? { status: 'included', hash: `0x${'1'.repeat(64)}` as Root, blockNumber: 2, gasUsed: 500_000n }
            : { status: 'refused', error: refusal, args: {} },
        )
      })
    })
  }

  /** As `Rotations.completeRotation`. */
  #complete({ args }: Call): string | undefined {
    const [, packed, transcriptRoot, signed] = args as readonly [PoolId, string, Root, Signed]
    const { pool, terms } = this.head
    const { ceremony } = pool
    if (ceremony === undefined) return 'NoRotation'
    const { round, attempt, members } = ceremony
    const publicShares = (packed.slice(2).match(/.{96}/g) ?? []).map((share) => toPublicKey(`0x${share}`))
    if (publicShares.length !== members.length) return 'PublicSharesLength'
    if (this.epoch < (terms.at(-1)?.from ?? 0)) return 'TooEarly'
    const context = { chainId: 7n, contract: ADDRESSES.rotations, poolId: POOL, round, attempt } as const
    const refusal = this.#verify(ceremony, rotationResultDigest(context, { publicShares, transcriptRoot }), signed)
    if (refusal !== undefined) return refusal
    const takeover = (this.epoch + TAKEOVER_DELAY) as Epoch
    const sharesHash = keccak256(hexToBytes(packed as `0x${string}`)) as Root
    const all = [...terms, { round, from: takeover, members, publicSharesHash: sharesHash }]
    this.completions.push({ round, takeover, at: this.#scheduler.now, lasted: this.epoch - ceremony.since })
    this.onCompletion(members)
    this.#change({ members, ceremony: undefined, terms: all.slice(-2), publicSharesHash: sharesHash }, all)
    return undefined
  }

  /** As `Rotations.nameAbsent`. */
  #nameAbsent({ args }: Call): string | undefined {
    const [, absentPresent, absentNext, signed] = args as readonly [PoolId, bigint, bigint, Signed]
    const { ceremony, members: present } = this.head.pool
    if (((absentPresent & signed.present) | (absentNext & signed.next)) !== 0n) return 'AbsentSigner'
    if (ceremony === undefined) return 'NoRotation'
    if (this.epoch <= ceremony.since + DEADLINE) return 'TooEarly'
    const { round, attempt, members } = ceremony
    const context = { chainId: 7n, contract: ADDRESSES.rotations, poolId: POOL, round, attempt } as const
    const refusal = this.#verify(ceremony, rotationFailureDigest(context, { absentPresent, absentNext }), signed)
    if (refusal !== undefined) return refusal
    this.named.push({ members: [...chosen(members, absentNext), ...chosen(present, absentPresent)], at: this.#scheduler.now })
    if (absentNext === 0n) {
      this.#fail(ceremony)
      return undefined
    }
    // Others take the places of absent next members.
    this.failed += 1
    const free = this.#random.shuffle(this.#parties.map(({ id }) => id).filter((id) => !members.includes(id)))
    this.draw(members.map((id, at) => ((absentNext >> BigInt(at)) & 1n ? (free.pop() ?? id) : id)))
    return undefined
  }

  /** A threshold of both clusters has signed, and each is added for every seat. */
  #verify({ members: next }: OpenCeremony, digest: Root, { present: presentBits, next: nextBits, signature }: Signed): string | undefined {
    const { members: present } = this.head.pool
    const signers = [chosen(present, presentBits), chosen(next, nextBits)]
    if (signers.some((some, at) => some.length < thresholdOf([present, next][at]?.length ?? 0))) return 'TooFewSigners'
    const keys = signers.flat().flatMap((id) => this.#producers.get(id)?.signingKey ?? [])
    return verifyWords(aggregateKeys(keys), digest, signature) ? undefined : 'InvalidSignature'
  }

  /** The same next cluster tries again. */
  #fail(ceremony: OpenCeremony): void {
    this.failed += 1
    this.#change({ ceremony: { ...ceremony, attempt: ceremony.attempt + 1, since: this.epoch as Epoch } })
  }

  #change(patch: Partial<Pool>, terms: readonly FullTerm[] = this.head.terms): void {
    this.#history = [...this.#history, { time: this.#scheduler.now, pool: { ...this.head.pool, ...patch }, terms }]
    this.#announce()
  }

  #view(): ChainView {
    const finalizedTimestamp = (START + this.#finalizedEpoch * EPOCH_MS) / 1000
    const stateOf = ({ pool }: Placed): NetworkState => ({ producers: this.#producers, pools: new Map([[POOL, pool]]) })
    return { head: stateOf(this.head), finalized: stateOf(this.finalized), headBlock: 1, finalizedBlock: 1, finalizedTimestamp }
  }

  #announce(): void {
    const view = this.#view()
    for (const { id } of this.#parties) {
      const deliver = (): void => {
        if (this.stuck.has(id)) return
        this.#views.set(id, view)
        this.#listeners.tell(id, view)
      }
      // In order: an older view never comes after a newer one.
      const at = this.#scheduler.now + 200
      this.#scheduler.at(at, deliver)
      if (this.#random.chance(0.2)) this.#scheduler.at(at, deliver)
    }
  }
}

const chosen = (members: readonly ProducerId[], bits: bigint): readonly ProducerId[] =>
  placesIn(bits).flatMap((place) => members[place - 1] ?? [])
