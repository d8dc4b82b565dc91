import { reasonOf } from '../../../client/errors.ts'
import type { Hex, MemberIndex, ProducerId, Root } from '../../../client/ids.ts'
import { logged } from '../../../ethereum/core/background.ts'
import { slotsInMs } from '../../../ethereum/core/slots.ts'
import type { Dealing } from '../../core/ports/ceremony.ts'
import type { DealingDispute } from '../../core/ports/disputes.ts'
import { judgeComplaint } from '../../protocol/dkg/complaint.ts'
import { joinKeyPoint } from '../../protocol/dkg/dealing.ts'
import { mayHold } from '../../protocol/dkg/join.ts'
import { ceremonyDigest, complaintDigest, dealingHash } from '../../protocol/messages/ceremony.ts'
import {
  agreedBytes,
  type CeremonyMessage,
  type ComplaintMessage,
  decodeCeremony,
  type Endorsement,
  encodeCeremony,
  type SignedCeremonyStatement,
  type SignedJoin,
  type Subject,
} from '../../protocol/messages/ceremony-codec.ts'
import { type DecidedMessage, INSTANCE_CODES, type QbftMessage } from '../../protocol/qbft/types.ts'
import { Agreement, type AgreementOptions } from '../agreement.ts'
import { Board, type Posting } from '../board.ts'
import { type CeremonyFault, FaultLog } from '../faults.ts'
import { endorsementPosting, type Run } from '../run.ts'
import type { Ceremony, CeremonyPorts } from '../types.ts'
import { VAIN_JOINS, VerificationBudget } from '../verification-budget.ts'
import { LateMembers } from './late-members.ts'
import type { DkgKinds, StatementOf } from './statements.ts'

/**
 * How many complaints of a member are judged, for each member of the cluster. At most two are news.
 */
const JUDGED_A_MEMBER = 4

export type KeygenRun = Run<KeygenSession>

const authorOf = (message: SignedCeremonyStatement): MemberIndex =>
  message.kind === 'dealing' ? message.dealing.dealer : message.kind === 'reveal' ? message.reveal.member : message.member

/**
 * Takes all messages of a key generation: statements for the board, complaints, and messages of the
 * agreements. No message of a member ends the ceremony. A bad message only shows which member broke
 * a rule.
 */
export class KeygenSession {
  readonly board: Board<DkgKinds>
  readonly faults = new FaultLog()
  readonly #ceremony: Ceremony
  readonly #ports: CeremonyPorts
  readonly #agreements = new Map<Subject, Agreement>()
  readonly #lateMembers: LateMembers
  readonly #complaintBudget: VerificationBudget
  readonly #joinBudget: VerificationBudget
  /** The complaints that were judged, by digest and signature. */
  readonly #judged = new Set<string>()

  constructor(ports: CeremonyPorts, ceremony: Ceremony) {
    this.#ports = ports
    this.#ceremony = ceremony
    this.#complaintBudget = new VerificationBudget(JUDGED_A_MEMBER * ceremony.context.size)
    this.#joinBudget = new VerificationBudget(VAIN_JOINS)
    this.board = new Board({
      participants: ceremony.members,
      network: ports.network,
      clock: ports.clock,
      verifyEcdsa: ports.verifyEcdsa,
      repeatMs: slotsInMs(ports, 1),
      onRepeat: () => this.#lateMembers.help(),
    })
    this.#lateMembers = new LateMembers(ports, ceremony, this.board)
    this.board.onConflict((member, kind, [one, other]) => {
      this.accuse({
        member,
        rule: kind === 'checked' || kind === 'reveal' ? 'TWO_WORDS' : 'EQUIVOCATION',
        reason: `member ${member} signed two different statements (${kind}): ${one} and ${other}`,
      })
    })
  }

  /** Posts a signed statement of this node. */
  say(message: SignedCeremonyStatement | Endorsement): void {
    const bytes = encodeCeremony(this.#ceremony.context, message)
    if (message.kind === 'result' || message.kind === 'signature') this.board.say(endorsementPosting(message, bytes))
    else this.board.say(this.#posting(message, bytes))
  }

  /** Posts a complaint of this node, and judges it like any other. */
  complain(message: ComplaintMessage): void {
    this.#receiveComplaint(this.#ports.self, message, encodeCeremony(this.#ceremony.context, message))
  }

  #sayQbft(about: Subject, message: QbftMessage, to?: MemberIndex): void {
    const bytes = encodeCeremony(this.#ceremony.context, { kind: 'qbft', about, message })
    this.board.stir()
    if (to === undefined) this.board.broadcast(bytes)
    else this.board.send(to, bytes)
  }

  /** Returns an agreement that gets the messages about a subject. */
  agreeOn(about: Subject, rules: Pick<AgreementOptions, 'input' | 'isValid'>): Agreement {
    const agreement = new Agreement({
      ...rules,
      run: { ports: this.#ports, ceremony: this.#ceremony },
      subject: about === 'roster' ? INSTANCE_CODES.roster : INSTANCE_CODES.ceremony,
      maxValueBytes: agreedBytes(about, this.#ceremony.context.size),
      // All members have all messages by then, so the first round is short.
      firstRoundSlots: 1,
      say: (message, to) => this.#sayQbft(about, message, to),
    })
    this.#agreements.set(about, agreement)
    return agreement
  }

  /** Keeps a decision, to send it to members that have not heard it. */
  keepDecision(about: Subject, message: DecidedMessage): void {
    this.#lateMembers.keepDecision(about, encodeCeremony(this.#ceremony.context, { kind: 'qbft', about, message }))
  }

  /**
   * Returns a member's join with this key, if the member signed it and proved that it holds the
   * key.
   */
  joinOf(member: MemberIndex, joinKey: Hex | null | undefined): SignedJoin | undefined {
    return this.board.said('join', member).find((join) => join.joinKey === joinKey)
  }

  /** Takes a join that came within another message. Returns whether it is good. */
  learnJoin(join: SignedJoin): boolean {
    this.#receiveStatement(this.#ports.self, join, encodeCeremony(this.#ceremony.context, join))
    return this.joinOf(join.member, join.joinKey) !== undefined
  }

  /**
   * Returns whether the author signed this join. The board keeps only two joins of an author that
   * signed many.
   */
  isGenuine(join: SignedJoin): boolean {
    const { context, members } = this.#ceremony
    const address = members[join.member - 1]?.operator
    try {
      joinKeyPoint(join.joinKey, join.member)
    } catch {
      return false
    }
    const { verifyEcdsa } = this.#ports
    return (
      address !== undefined &&
      verifyEcdsa({ digest: ceremonyDigest(context, join), signature: join.signature, address }) &&
      mayHold(context, join)
    )
  }

  /** Returns the dealing with this hash. A dealer may have signed two. */
  dealingOf(dealer: MemberIndex, hash: Root): StatementOf<'dealing'> | undefined {
    return this.board.said('dealing', dealer).find(({ dealing }) => this.hashOf(dealing) === hash)
  }

  /** Returns the struct hash of a dealing. */
  hashOf(dealing: Dealing): Root {
    return dealingHash(this.#ceremony.context, dealing)
  }

  /**
   * Takes these dealings and their dealers' join keys, whatever else the dealers have signed. The
   * cluster has decided on them, or a quorum has prepared them.
   */
  expect(dealingHashes: readonly (Root | null)[]): void {
    for (const [at, hash] of dealingHashes.entries()) {
      const dealer = (at + 1) as MemberIndex
      if (hash === null) continue
      this.board.expect('dealing', dealer, ({ dealing }) => this.hashOf(dealing) === hash)
      this.board.expect('join', dealer, ({ joinKey }) => this.dealingOf(dealer, hash)?.dealing.joinKeys[at] === joinKey)
    }
  }

  /** Reports a member that broke a rule. */
  accuse(fault: CeremonyFault): void {
    if (!this.faults.add(fault)) return
    const { context, members } = this.#ceremony
    const producer = members[fault.member - 1]?.id
    this.#ports.log.warn('ceremony rule broken', { pool: context.poolId, round: context.round, ...fault, producer })
    this.board.wake()
  }

  /** Reports a commitment that is no point of the group, for the chain to judge. */
  raiseCommitment({ dealing, signature }: StatementOf<'dealing'>, place: number): void {
    const join = this.joinOf(dealing.dealer, dealing.joinKeys[dealing.dealer - 1])
    if (join === undefined) return
    this.#raise(dealing.dealer, { dealing, dealingSignature: signature, dealerJoin: join.signature, against: { place } })
  }

  /** Takes a message from a member of the cluster. Drops anything that does not fit. */
  receive(from: ProducerId, bytes: Uint8Array): void {
    const index = (this.#ceremony.members.findIndex(({ id }) => id === from) + 1) as MemberIndex
    if (index === 0) return
    this.#lateMembers.hear(from)
    if (this.board.holds(bytes)) return
    let message: CeremonyMessage
    try {
      message = decodeCeremony(bytes, this.#ceremony.context)
    } catch (error) {
      this.#drop(from, reasonOf(error))
      return
    }
    if (message.kind === 'qbft') {
      this.#agreements.get(message.about)?.receive(index, message.message)
    } else if (message.kind === 'complaint') {
      this.#receiveComplaint(from, message, bytes)
    } else if (message.kind === 'result' || message.kind === 'signature') {
      this.board.receive(from, endorsementPosting(message, bytes))
    } else {
      this.#receiveStatement(from, message, bytes)
    }
  }

  close(): void {
    for (const agreement of this.#agreements.values()) agreement.close()
    this.board.close()
  }

  /** `never` fits wherever a body is asked for: kind and body come from one message. */
  #posting(message: SignedCeremonyStatement, bytes: Uint8Array): Posting<SignedCeremonyStatement['kind'], never> {
    const digest = (): Root => ceremonyDigest(this.#ceremony.context, message)
    const sealed = { digest, signature: message.signature }
    return { kind: message.kind, author: authorOf(message), body: message as never, bytes, sealed }
  }

  /**
   * Members pass on each other's signed statements. So a member that says two different things is
   * found out.
   */
  #receiveStatement(from: ProducerId, message: SignedCeremonyStatement, bytes: Uint8Array): void {
    const author = authorOf(message)
    const isFirstJoin = message.kind === 'join' && !this.board.has('join', author)
    // The proof is not signed, and may have been changed on the way. So this is no fault of the
    // author.
    if (message.kind === 'join' && !this.joinOf(author, message.joinKey) && !this.#isFitToJoin(from, message)) return
    const received = this.board.receive(from, this.#posting(message, bytes))
    // A bad signature proves nothing to the others, so it is no fault.
    if (received === 'forged') this.#drop(from, `a ${message.kind} of member ${author} with a bad signature`)
    // A member that has just come has missed what was said before.
    if (received === 'new') this.#compare(message)
    if (received === 'new' && isFirstJoin && this.#ceremony.members[author - 1]?.id === from) this.board.greet(author)
  }

  /** Tells all members about a statement if this message contradicts it. */
  #compare(message: SignedCeremonyStatement): void {
    const show = (kind: 'join' | 'dealing', named: readonly (Hex | null)[], told: (member: MemberIndex) => Hex | undefined): void => {
      for (const member of this.board.authors()) {
        const [other, own] = [named[member - 1] ?? null, told(member)]
        if (other !== null && own !== undefined && other !== own) this.board.show(kind, member)
      }
    }
    if (message.kind === 'dealing') show('join', message.dealing.joinKeys, (member) => this.board.said('join', member)[0]?.joinKey)
    if (message.kind === 'checked') {
      show('dealing', message.dealings, (member) => {
        const [said] = this.board.said('dealing', member)
        return said && this.hashOf(said.dealing)
      })
    }
  }

  #isFitToJoin(from: ProducerId, join: SignedJoin): boolean {
    // The board keeps only two statements of an author that signed many.
    if (!this.#joinBudget.has(from) || this.board.isFull('join', join.member, join)) return false
    const isFit = this.#mayJoin(from, join)
    // This node itself brings joins from the leaders' proposals.
    if (!isFit && from !== this.#ports.self) this.#joinBudget.spend(from)
    return isFit
  }

  #mayJoin(from: ProducerId, join: SignedJoin): boolean {
    const { context, members } = this.#ceremony
    const { member, joinKey, signature } = join
    try {
      joinKeyPoint(joinKey, member)
    } catch (error) {
      const address = members[member - 1]?.operator
      if (address !== undefined && this.#ports.verifyEcdsa({ digest: ceremonyDigest(context, join), signature, address })) {
        this.accuse({ member, rule: 'BAD_JOIN_KEY', reason: `member ${member} joined with a bad key: ${reasonOf(error)}` })
      }
      return false
    }
    const holds = mayHold(context, join)
    if (!holds) this.#drop(from, `member ${member} does not show that it holds its join key`)
    return holds
  }

  /**
   * Judges a complaint: either the dealer is at fault, or the member that complains. The first
   * complaint that convicts a dealer is sent to all, and so is the first that convicts its author.
   * So all members reach the same judgements.
   */
  #receiveComplaint(from: ProducerId, message: ComplaintMessage, bytes: Uint8Array): void {
    const { context, members } = this.#ceremony
    const { complaint, signature } = message
    const { dealer, member } = complaint
    const isNews = !this.faults.has(dealer, 'BAD_SHARE') || !this.faults.has(member, 'FALSE_COMPLAINT')
    if (!isNews || !this.#complaintBudget.has(from)) return
    const address = members[member - 1]?.operator
    for (const said of this.board.said('dealing', dealer)) {
      const { dealing } = said
      const dealerJoin = this.joinOf(dealer, dealing.joinKeys[dealer - 1])
      const memberJoin = this.joinOf(member, dealing.joinKeys[member - 1])
      if (address === undefined || dealerJoin === undefined || memberJoin === undefined) continue
      const digest = complaintDigest(context, complaint, this.hashOf(dealing))
      // Complaints are repeated. A repetition must not count against an honest member.
      if (this.#judged.has(`${digest}/${signature}`)) return
      if (!this.#ports.verifyEcdsa({ digest, signature, address })) continue
      this.#complaintBudget.spend(from)
      this.#judged.add(`${digest}/${signature}`)
      const guilty = this.#judge(message, dealing)
      if (guilty === undefined) return
      for (const author of [dealer, member]) this.board.show('join', author)
      this.board.show('dealing', dealer)
      this.board.sayAgain(bytes)
      const against = { complaint, signature, memberJoin: memberJoin.signature }
      this.#raise(guilty, { dealing, dealingSignature: said.signature, dealerJoin: dealerJoin.signature, against })
      return
    }
    this.#drop(from, `a complaint of member ${member} with a bad signature, or about what is not held`)
  }

  /** Returns the member at fault, if that is news. */
  #judge({ complaint }: ComplaintMessage, dealing: Dealing): MemberIndex | undefined {
    const { dealer, member } = complaint
    const { guilty, fault } = judgeComplaint(this.#ceremony.context, dealing, complaint)
    const breach: CeremonyFault =
      guilty === 'dealer'
        ? {
            member: dealer,
            rule: 'BAD_SHARE',
            reason: `member ${dealer} dealt a bad share to member ${member}: judged by its complaint (${fault})`,
          }
        : { member, rule: 'FALSE_COMPLAINT', reason: `member ${member} complained falsely about member ${dealer} (${fault})` }
    if (this.faults.has(breach.member, breach.rule)) return undefined
    this.faults.judged({ dealer, member, guilty, fault })
    this.accuse(breach)
    return breach.member
  }

  #raise(member: MemberIndex, evidence: Pick<DealingDispute, 'dealing' | 'dealingSignature' | 'dealerJoin' | 'against'>): void {
    const { poolId, attempt, round } = this.#ceremony.context
    const members = this.#ceremony.members.map(({ id }) => id)
    const guilty = members[member - 1]
    if (guilty === undefined) return
    const { disputes, log } = this.#ports
    disputes.raise({ poolId, attempt, round, members, presentMembers: [], guilty, ...evidence }).catch(logged(log, 'keeping evidence'))
  }

  #drop(from: ProducerId, reason: string): void {
    this.#ports.log.debug('ceremony message dropped', { from, reason })
  }
}
