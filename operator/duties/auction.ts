import { reasonOf } from '../../client/errors.ts'
import type { MemberIndex, Milliseconds, Root } from '../../client/ids.ts'
import { logged } from '../../ethereum/core/background.ts'
import type { BeaconNode, ProducedBlock } from '../../ethereum/core/ports/beacon.ts'
import type { Log } from '../../ethereum/core/ports/log.ts'
import { orAbort } from '../../ethereum/core/time.ts'
import type { Network } from '../core/ports/network.ts'
import { decodeBlockValue, encodeBlock } from '../protocol/messages/block.ts'
import { encodeBidFrame, encodeEchoFrame } from '../protocol/messages/duty.ts'
import { leaderOf } from '../protocol/qbft/identity.ts'
import { valueRoot } from '../protocol/qbft/session.ts'
import type { BeaconView } from './beacon-view.ts'
import type { BidKind, Builders } from './builders.ts'
import { instanceOf, MAX_VALUE_BYTES } from './consensus.ts'
import { dueIn } from './deadlines.ts'
import { DutyError } from './reasons.ts'
import type { SlotClock } from './time.ts'
import type { DutyKey, ProposalDuty } from './types.ts'
import { DUTY_CODES, dutyId } from './types.ts'

/**
 * When members stop passing on their blocks, echo the best bid, and choose. All are parts of the
 * time until attestations are due. The echo brings a bid to members that have missed it
 * (docs/decisions/0077-echo-of-the-best-bid.md).
 */
const LAST_CALL = 1 / 3
const ECHO = 7 / 18
const CLOSE = 17 / 36
/**
 * Until when a block must be signed to come in its slot, in the same unit. Relays give no payload
 * once attestations are due.
 */
const SIGNED_IN_TIME = { relay: 7 / 8, other: 2 }
/** A bid must pay a part of what this node's own block would. Nodes know different transactions. */
const LEAST_PART = 2n

type Ports = {
  readonly log: Log
  readonly beacon: Pick<BeaconNode, 'spec' | 'hasSeparatePayloads' | 'readBlock' | 'isBidValid'>
  readonly builders: Builders
  readonly network: Network
  readonly time: SlotClock
  readonly view: Pick<BeaconView, 'parentsFor' | 'knows'>
}

/** A value that may be a block. */
type Entry = {
  readonly value: Uint8Array
  reading?: Promise<ProducedBlock>
  checking?: Promise<void>
  block?: ProducedBlock
  /** This node's beacon node has made or checked the block's bid. */
  isBidValid?: boolean
  /** A trusted member has passed it on, echoed it or prepared it. Only such blocks take part. */
  isOffered?: boolean
  /** The trusted members that have passed it on as their own. */
  readonly sources: Set<MemberIndex>
  /** The trusted members that have echoed it. */
  readonly echoes: Set<MemberIndex>
  isOwn?: boolean
}
type Offer = Entry & { readonly block: ProducedBlock }

/**
 * Collects the blocks of one proposal, and says which of them this member would sign. The best bid
 * for the head wins (docs/decisions/0049-the-best-bid-wins.md).
 */
export class Auction {
  readonly duty: ProposalDuty
  readonly #ports: Ports
  readonly #byRoot = new Map<Root, Entry>()
  readonly #byValue = new WeakMap<Uint8Array, Entry>()
  /** Values of distrusted members. Their bids do not count when they lead, either. */
  readonly #suspect = new WeakSet<Uint8Array>()
  readonly #heard = { bid: new Set<MemberIndex>(), echo: new Set<MemberIndex>(), prepare: new Set<MemberIndex>() }
  readonly #listeners = new Set<() => void>()
  readonly #closing = Promise.withResolvers<void>()
  /** The numbers of members whose bid or echo has not been judged yet, with this node. */
  readonly #missing: Record<BidKind, number>
  #own: ProducedBlock | undefined
  /** The best block at the close. Later bids bind nobody: other members may not have them. */
  #winner: Offer | undefined

  constructor(duty: ProposalDuty, ports: Ports) {
    this.duty = duty
    this.#ports = ports
    this.#missing = { bid: duty.pool.members.length, echo: duty.pool.members.length }
  }

  /**
   * Passes on the summary of this node's block, and echoes the best bid. Resolves when all members
   * have done both, or when the time is over. Rejects with `DutyError` when the signal aborts.
   */
  async run(building: Promise<ProducedBlock>, signal: AbortSignal): Promise<void> {
    const { time } = this.#ports
    const cancels = [
      time.clock.at(this.#timeOf(LAST_CALL), () => this.#say('bid', undefined)),
      time.clock.at(this.#timeOf(ECHO), () => this.#echo()),
      time.clock.at(this.#timeOf(CLOSE), this.#closing.resolve),
    ]
    building
      .catch(() => undefined)
      .then((block) => this.#say('bid', block && encodeBlock(block)))
      .catch(logged(this.#ports.log, 'passing on a bid', signal))
    await orAbort(this.#closing.promise, signal, () => new DutyError('LATE')).finally(() => {
      for (const cancel of cancels) cancel()
    })
    this.#winner = this.#best()
  }

  /** Takes in a block of this node's beacon node. Returns it as a value to agree on. */
  keep(block: ProducedBlock): Uint8Array {
    const entry = this.#entryOf(encodeBlock(block))
    Object.assign(entry, { block, reading: Promise.resolve(block), isBidValid: true, isOwn: true })
    this.#own = block
    this.#changed()
    return entry.value
  }

  /**
   * Takes a block that a member passes on, echoes or prepares. Empty bytes say that it has none.
   * Looks at one of each kind for each member.
   */
  receive(from: MemberIndex, value: Uint8Array, kind: BidKind | 'prepare'): void {
    const { pool, slot } = this.duty
    const trusts = (what: BidKind): boolean => this.#ports.builders.trusts(pool.members[from - 1], slot, what)
    const isTrusted = trusts('bid') && (kind !== 'echo' || trusts('echo'))
    if (!isTrusted) this.#suspect.add(value)
    if (this.#heard[kind].has(from)) return
    this.#heard[kind].add(from)
    const counts = isTrusted && value.length > 0 && value.length <= MAX_VALUE_BYTES.proposal
    const entry = counts ? this.#entryOf(value) : undefined
    if (entry !== undefined) entry.isOffered = true
    if (kind === 'bid') entry?.sources.add(from)
    if (kind === 'echo') entry?.echoes.add(from)
    const judging = entry === undefined ? Promise.resolve() : this.#check(entry)
    if (kind !== 'prepare') judging.then(() => this.#judged(kind)).catch(logged(this.#ports.log, 'judging a bid'))
  }

  /** Whether this member had a block to prepare at the close. Otherwise it follows the leader. */
  get hasWinner(): boolean {
    return this.#winner !== undefined
  }

  /** Returns whether a member has not answered, though a quorum has. */
  isSilent(member: MemberIndex): boolean {
    return this.#heard.bid.size >= this.duty.pool.quorum && !this.#heard.bid.has(member)
  }

  /** Returns the best block so far. Undefined if there is none that this node would take. */
  best(): Uint8Array | undefined {
    return this.#best()?.value
  }

  /**
   * Returns the block of a value if this member would sign it. `vouched`: a quorum has prepared it.
   * Undefined also while the block is being read.
   */
  accepted(value: Uint8Array, vouched: boolean): ProducedBlock | undefined {
    const entry = this.#entryOf(value)
    this.#check(entry).catch(logged(this.#ports.log, 'judging a bid'))
    const { block } = entry
    if (block === undefined || !this.fits(block)) return undefined
    const isSuspect = block.bid !== undefined && !entry.isOffered && this.#suspect.has(value)
    return vouched || (!isSuspect && this.#isGood(entry, block)) ? block : undefined
  }

  /** Checks the facts that are the same for all members. */
  fits({ slot, proposerIndex, feeRecipient, bid }: ProducedBlock): boolean {
    const { pool } = this.duty
    // A relay's payload names its builder. Its last transaction pays us, if a known relay says so.
    const paysUs = bid?.relay === undefined ? feeRecipient.toLowerCase() === pool.feeRecipient : this.#ports.builders.knows(bid.relay)
    return slot === this.duty.slot && proposerIndex === pool.validatorIndex && paysUs
  }

  /** Reads a value once, however many members send it. Rejects if it is no block. */
  read(value: Uint8Array): Promise<ProducedBlock> {
    const entry = this.#entryOf(value)
    const begin = async (): Promise<ProducedBlock> => {
      const block = await this.#ports.beacon.readBlock(decodeBlockValue(value))
      entry.block ??= block
      this.#changed()
      return entry.block
    }
    entry.reading ??= begin()
    return entry.reading
  }

  /**
   * Blames the source of a block that the cluster has signed, and that did not come. A member that
   * has only prepared or echoed it may be honest, and its bids still count. But without a source
   * its echoes count no more. Otherwise a liar could spoil each block by an echo.
   * Blames nobody for a late signature. Liars could cause it, to have honest bids ignored.
   */
  failed(block: ProducedBlock, signedAt: Milliseconds): void {
    if (signedAt > this.#timeOf(SIGNED_IN_TIME[block.bid?.relay === undefined ? 'other' : 'relay'])) return
    const { pool, slot } = this.duty
    const { sources, echoes, isOwn } = this.#entryOf(encodeBlock(block))
    if (isOwn && block.bid !== undefined) this.#ports.builders.pause(slot)
    const [blamed, kind] = sources.size > 0 ? ([sources, 'bid'] as const) : ([echoes, 'echo'] as const)
    for (const [at, producer] of pool.members.entries()) {
      if (!isOwn && at + 1 !== pool.self && blamed.has((at + 1) as MemberIndex)) this.#ports.builders.distrust(producer, slot, kind)
    }
  }

  /** Calls back when a refused block may be acceptable. Returns a function that stops it. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  /** Checks what only this member can know. */
  #isGood({ isBidValid }: Entry, { parentRoot, bid }: ProducedBlock): boolean {
    const { view, time } = this.#ports
    if (bid !== undefined && !isBidValid) return false
    // Members that see different heads or bids would refuse each other's blocks for ever.
    if (time.clock.now() >= this.#timeOf(1)) return parentRoot === this.#own?.parentRoot || view.knows(parentRoot)
    if (!this.#isParent(parentRoot) && parentRoot !== this.#own?.parentRoot) return false
    const floor = this.#floor()
    if (bid === undefined) return floor === undefined
    return bid.value >= (floor ?? 0n) && bid.value * LEAST_PART >= this.#ownWorth()
  }

  #floor(): bigint | undefined {
    const winner = this.#winner
    return winner !== undefined && this.#isOffer(winner) && this.#beatsOwn(winner) ? winner.block.bid?.value : undefined
  }

  /** A bid that came to this node after the last call counts less: the others do not know it. */
  #beatsOwn({ block: { bid } }: Offer): boolean {
    return bid === undefined || bid.value * (this.#own?.bid === undefined ? 1n : LEAST_PART) >= this.#ownWorth()
  }

  #ownWorth(): bigint {
    return this.#own?.bid?.value ?? this.#own?.value ?? 0n
  }

  /**
   * Returns the highest bid, and otherwise a block without one. Among equals the earlier leader
   * wins. A liar could choose the root of its block, but not its turn.
   */
  #best(): Offer | undefined {
    const size = this.duty.pool.members.length
    const first = leaderOf(instanceOf(this.duty), size)(1)
    const turnOf = ({ sources }: Offer): number => Math.min(size, ...[...sources].map((member) => (member - first + size) % size))
    const worthOf = ({ block }: Offer): bigint => block.bid?.value ?? -1n
    const offers = [...this.#byRoot.values()].filter((entry) => this.#isOffer(entry)).filter((offer) => this.#beatsOwn(offer))
    return offers.sort((a, b) => Number(worthOf(b) - worthOf(a)) || turnOf(a) - turnOf(b))[0]
  }

  #isOffer(entry: Entry): entry is Offer {
    const { block, isOffered, isBidValid } = entry
    if (block === undefined || !isOffered || (block.bid !== undefined && !isBidValid)) return false
    return this.fits(block) && this.#isParent(block.parentRoot)
  }

  #isParent(root: Root): boolean {
    return this.#ports.view.parentsFor(this.duty.slot).includes(root)
  }

  /** Reads a block, and has the beacon node check its bid. Never rejects. */
  #check(entry: Entry): Promise<void> {
    const begin = async (): Promise<void> => {
      const block = await this.read(entry.value).catch(() => undefined)
      if (entry.isOwn || block?.bid === undefined || !this.fits(block) || !(await this.#ports.beacon.isBidValid(block))) return
      entry.isBidValid = true
      this.#changed()
    }
    entry.checking ??= begin().catch((failure: unknown) => {
      this.#ports.log.warn('bid not counted: the beacon node cannot check it', { duty: dutyId(this.duty), reason: reasonOf(failure) })
    })
    return entry.checking
  }

  /** Tells the members of a block, or that this node has none. Does so once for each kind. */
  #say(kind: BidKind, value: Uint8Array = new Uint8Array(0)): void {
    const { network } = this.#ports
    const { pool, slot } = this.duty
    if (this.#heard[kind].has(pool.self)) return
    const encode = kind === 'bid' ? encodeBidFrame : encodeEchoFrame
    const frame = encode({ poolId: pool.poolId, height: slot, duty: DUTY_CODES.proposal, protocol: pool.protocol }, value)
    for (const [at, producer] of pool.members.entries()) if (at + 1 !== pool.self) network.send(producer, 'duty', frame)
    this.receive(pool.self, value, kind)
  }

  /** Echoes no block without a bid: such a block wins by its turn, and an echo proves no turn. */
  #echo(): void {
    const best = this.#best()
    this.#say('echo', best?.block.bid === undefined ? undefined : best.value)
  }

  #judged(kind: BidKind): void {
    this.#missing[kind]--
    if (this.#missing.bid > 0) return
    this.#echo()
    if (this.#missing.echo === 0) this.#closing.resolve()
  }

  /** Returns the time at which a part of the time until attestations are due has passed. */
  #timeOf(part: number): Milliseconds {
    const { slot } = this.duty
    return this.#ports.time.startOf(slot + part * dueIn(this.#ports.beacon, slot).attestation)
  }

  #entryOf(value: Uint8Array): Entry {
    const known = this.#byValue.get(value)
    if (known !== undefined) return known
    const root = valueRoot(value)
    const entry: Entry = this.#byRoot.get(root) ?? { value, sources: new Set(), echoes: new Set() }
    this.#byRoot.set(root, entry)
    this.#byValue.set(value, entry)
    return entry
  }

  #changed(): void {
    for (const listener of [...this.#listeners]) listener()
  }
}

/** Keeps the auctions of the proposals at which this node is at work. */
export class Auctions {
  readonly #ports: Ports
  readonly #open = new Map<string, Auction>()

  constructor(ports: Ports) {
    this.#ports = ports
  }

  /** Returns the auction of a proposal. The first call opens it. */
  of(duty: ProposalDuty): Auction {
    const auction = this.#open.get(dutyId(duty)) ?? new Auction(duty, this.#ports)
    this.#open.set(dutyId(duty), auction)
    return auction
  }

  /** Takes a member's bid or echo. Drops it if this node knows of no such proposal. */
  receive(key: DutyKey, from: MemberIndex, value: Uint8Array, kind: BidKind): void {
    this.#open.get(dutyId(key))?.receive(from, value, kind)
  }

  /** Forgets the auctions of earlier slots. */
  prune(before: number): void {
    for (const [id, { duty }] of this.#open) if (duty.slot < before) this.#open.delete(id)
  }
}
