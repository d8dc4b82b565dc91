import { reasonOf } from '../../client/errors.ts'
import type { BlsSignature, Epoch, MemberIndex, ProducerId, Root } from '../../client/ids.ts'
import { logged } from '../../ethereum/core/background.ts'
import { slotsInMs, timeOfEpoch } from '../../ethereum/core/slots.ts'
import { sleep } from '../../ethereum/core/time.ts'
import type { Producer } from '../../upkeep/core/network.ts'
import type { Call } from '../../upkeep/core/ports/chain.ts'
import { HAS_DEADLINE } from '../../upkeep/core/ports/chain.ts'
import { TURN_BLOCKS } from '../../upkeep/core/turns.ts'
import { waitForBlocks } from '../core/wait-for-blocks.ts'
import type { AbsenceMessage } from '../protocol/messages/ceremony-codec.ts'
import type { CeremonyPorts, RollCallProgress } from './types.ts'
import { VerificationBudget } from './verification-budget.ts'

/**
 * The part of an epoch in which members hear each other before anybody is named. A signature cannot
 * be taken back, so a member that is a little late must not be named.
 */
const PATIENCE = 1 / 8
/**
 * How many useless signatures of a producer are checked, for each member. An honest producer signs
 * again once for each member that turns up.
 */
const VAIN_A_MEMBER = 2

export type RollCallPorts = Pick<
  CeremonyPorts,
  'self' | 'clock' | 'beacon' | 'chain' | 'contracts' | 'network' | 'signingKey' | 'scheme' | 'log'
>

/** A cluster of the ceremony: `size` members, after the first `from` members. */
export type RolledCluster = { readonly from: number; readonly size: number; readonly threshold: number }

/**
 * Members as bits: the lowest is the first member. The signature of a producer in both clusters is
 * added twice.
 */
export type Naming = { readonly absent: bigint; readonly signers: bigint; readonly signature: BlsSignature }

export type Roll = {
  /** The members by number, from 1. In a rotation a producer may be there twice. */
  readonly members: readonly Producer[]
  /** The clusters. t members of each have to sign. */
  readonly clusters: readonly RolledCluster[]
  /** The last epoch before the roll call. */
  readonly deadline: Epoch
  /** Returns the digest that is signed to name these members. */
  readonly digest: (absent: bigint) => Root
  readonly encode: (message: AbsenceMessage) => Uint8Array
  /** Returns the transaction that names them. */
  readonly call: (naming: Naming) => Call
  /**
   * Returns whether this node takes part. The chain must still accept names, and this node must not
   * have been absent.
   */
  readonly isOpen: () => boolean
}

/**
 * Names the members that are absent after a ceremony's deadline (protocol, sections 8 and 13). Each
 * member that is there says so, and tells all others whom it has heard. Then it signs the names of
 * the members that nobody has heard. When t members of each cluster have signed the same names,
 * they take turns at sending them. So no honest member is named that another honest member has
 * heard. With fewer signers nobody is named.
 */
export class RollCall {
  readonly #ports: RollCallPorts
  readonly #roll: Roll
  /** Slots. */
  readonly #patience: number
  readonly #present = new Map<ProducerId, AbsenceMessage>()
  readonly #signed = new Map<ProducerId, AbsenceMessage>()
  readonly #budget: VerificationBudget
  #isCalled = false
  #isSending = false
  #onProgress: (progress: RollCallProgress) => void = () => {}
  #told = ''

  constructor(ports: RollCallPorts, roll: Roll) {
    this.#ports = ports
    this.#roll = roll
    this.#budget = new VerificationBudget(VAIN_A_MEMBER * roll.members.length)
    this.#patience = Math.max(1, Math.floor(ports.beacon.spec.slotsPerEpoch * PATIENCE))
  }

  /** Calls the listener whenever another member has answered. */
  listen(onProgress: (progress: RollCallProgress) => void): void {
    this.#onProgress = onProgress
  }

  /** Waits for the deadline, then calls until the signal aborts. Never resolves. */
  async run(signal: AbortSignal): Promise<never> {
    const { clock, beacon } = this.#ports
    const begins = timeOfEpoch(beacon.spec, this.#roll.deadline + 1)
    if (begins > clock.now()) await sleep(clock, begins - clock.now(), signal)
    this.#isCalled = true
    this.#take(this.#sign(0n))
    for (let slot = 0; ; slot++) {
      if (this.#roll.isOpen()) {
        if (slot >= this.#patience) this.#name()
        this.#tell()
        this.#publish(signal).catch(logged(this.#ports.log, 'naming absent members', signal))
      }
      await sleep(clock, slotsInMs(this.#ports, 1), signal)
    }
  }

  /** Takes a message from a producer. Drops it if it does not hold. */
  receive(from: ProducerId, message: AbsenceMessage): void {
    const { members } = this.#roll
    const author = members[message.member - 1]
    if (!this.#isCalled || author === undefined || message.absent >> BigInt(members.length) !== 0n) return
    const isPresence = message.absent === 0n
    // Only the author itself may bring its names, because it may change its mind.
    if (isPresence ? this.#present.has(author.id) : author.id !== from || this.#signed.get(from)?.absent === message.absent) return
    if (!this.#budget.has(from)) return
    const isSigned = this.#ports.scheme.verify(author.signingKey, this.#roll.digest(message.absent), message.signature)
    // A correct signature on names counts too, because names may change with each member that turns
    // up.
    if (!isSigned || !isPresence) this.#budget.spend(from)
    if (isSigned) this.#take(message)
  }

  #take(message: AbsenceMessage): void {
    const id = this.#roll.members[message.member - 1]?.id
    if (id === undefined) return
    if (message.absent === 0n) this.#present.set(id, message)
    else this.#signed.set(id, message)
    this.#tellProgress()
  }

  #tellProgress(): void {
    const { members, isOpen } = this.#roll
    if (!isOpen()) return
    const absent = this.#absent()
    const indicesOf = (holds: (id: ProducerId) => boolean): readonly MemberIndex[] =>
      members.flatMap(({ id }, at) => (holds(id) ? [(at + 1) as MemberIndex] : []))
    const progress = {
      answered: indicesOf((id) => this.#present.has(id)),
      absent: indicesOf((id) => !this.#present.has(id)),
      namedBy: indicesOf((id) => absent !== 0n && this.#signed.get(id)?.absent === absent),
    }
    const text = JSON.stringify(progress)
    if (text !== this.#told) this.#onProgress(progress)
    this.#told = text
  }

  #sign(absent: bigint): AbsenceMessage {
    const member = (this.#roll.members.findIndex(({ id }) => id === this.#ports.self) + 1) as MemberIndex
    return { kind: 'absence', member, absent, signature: this.#ports.signingKey.sign(this.#roll.digest(absent)) }
  }

  /** Returns the places of the members that nobody has heard, as bits. */
  #absent(): bigint {
    return this.#roll.members.reduce((bits, { id }, at) => (this.#present.has(id) ? bits : bits | (1n << BigInt(at))), 0n)
  }

  #name(): void {
    const absent = this.#absent()
    if (absent !== 0n && this.#signed.get(this.#ports.self)?.absent !== absent) this.#take(this.#sign(absent))
  }

  /** Sends all that this node has heard, and its own names. */
  #tell(): void {
    const own = this.#signed.get(this.#ports.self)
    const said = [...this.#present.values(), ...(own === undefined ? [] : [own])].map((message) => this.#roll.encode(message))
    for (const id of new Set(this.#roll.members.map((member) => member.id))) {
      if (id !== this.#ports.self) for (const bytes of said) this.#ports.network.send(id, 'ceremony', bytes)
    }
  }

  /**
   * Returns the names, if this node and t members of each cluster have signed them. `turn` is this
   * node's turn among the signers.
   */
  #naming(): (Naming & { readonly turn: number }) | undefined {
    const { members, clusters } = this.#roll
    const absent = this.#absent()
    if (absent === 0n) return undefined
    const agreed = members.flatMap(({ id }, at) => {
      const said = this.#signed.get(id)
      return said?.absent === absent && this.#present.has(id) ? [{ id, at, signature: said.signature }] : []
    })
    const isQuorum = ({ from, size, threshold }: RolledCluster): boolean =>
      agreed.filter(({ at }) => at >= from && at < from + size).length >= threshold
    const turn = [...new Set(agreed.map(({ id }) => id))].indexOf(this.#ports.self)
    if (turn < 0 || !clusters.every(isQuorum)) return undefined
    const signers = agreed.reduce((bits, { at }) => bits | (1n << BigInt(at)), 0n)
    return { absent, signers, signature: this.#ports.scheme.aggregate(agreed.map(({ signature }) => signature)), turn }
  }

  /**
   * Turns are counted in blocks. While the chain makes none, nobody sees what the others have sent.
   */
  async #publish(signal: AbortSignal): Promise<void> {
    const first = this.#isSending ? undefined : this.#naming()
    if (first === undefined) return
    this.#isSending = true
    try {
      await waitForBlocks(this.#ports, first.turn * TURN_BLOCKS, signal)
      const naming = this.#naming()
      if (naming !== undefined && this.#roll.isOpen()) await this.#send(naming, signal)
      await waitForBlocks(this.#ports, TURN_BLOCKS, signal)
    } finally {
      this.#isSending = false
    }
  }

  async #send(naming: Naming, signal: AbortSignal): Promise<void> {
    const { contracts, log } = this.#ports
    const idsAt = (bits: bigint): readonly ProducerId[] =>
      this.#roll.members.flatMap(({ id }, at) => ((bits >> BigInt(at)) & 1n ? [id] : []))
    const facts = { absent: idsAt(naming.absent), signers: idsAt(naming.signers) }
    try {
      const sent = await contracts.send({ ...this.#roll.call(naming), urgency: HAS_DEADLINE }, signal)
      if (sent.status === 'included') log.info('absent members named', facts)
      else log.debug('naming refused', { ...facts, error: sent.error })
    } catch (error) {
      if (!signal.aborted) log.warn('absent members not named yet', { ...facts, reason: reasonOf(error) })
    }
  }
}

type Caller = {
  readonly roll: Roll
  readonly session: { listenForAbsence(handler: (from: ProducerId, message: AbsenceMessage) => void): void }
  readonly onProgress: (progress: RollCallProgress) => void
}

/** Runs the roll call of a ceremony after its deadline, until the signal aborts. */
export function callRoll(ports: RollCallPorts, { roll, session, onProgress }: Caller, signal: AbortSignal): void {
  const rollCall = new RollCall(ports, roll)
  rollCall.listen(onProgress)
  session.listenForAbsence((from, message) => rollCall.receive(from, message))
  rollCall.run(signal).catch(logged(ports.log, 'roll call', signal))
}
