import { getErrorMessage } from '#common/errors.ts'
import type { MemberIndex, ProducerId } from '#common/ids.ts'
import { slotsToMs } from '#ethereum/spec/slots.ts'
import type { Dleq, SignedJoinKey } from '../ports/ceremony.ts'
import { listDealers } from '../protocol/dkg/dealing.ts'
import { verifyPossession } from '../protocol/dkg/join.ts'
import type { Choice } from '../protocol/dkg/result.ts'
import {
  type ComplaintMessage,
  decodeCeremony,
  encodeCeremony,
  type JoinMessage,
} from '../protocol/messages/ceremony-codec.ts'
import type { QbftMessage } from '../protocol/qbft/types.ts'
import type { Agreement } from './agreement.ts'
import { listMemberIndices } from './attempts.ts'
import { Blame } from './blame.ts'
import { BulletinBoard } from './bulletin-board.ts'
import type { FaultLog } from './faults.ts'
import { type BoardMessage, type HashedDealing, type StatementBodies, toPosting } from './postings.ts'
import type { Ceremony, CeremonyPorts } from './types.ts'
import { MAX_INVALID_JOINS, VerificationBudget } from './verification-budget.ts'

/** A dealing without a visible fault. `possession` proves that its dealer holds its join key. */
export type Candidate = HashedDealing & { readonly possession: Dleq }

type Ports = Pick<CeremonyPorts, 'network' | 'clock' | 'beacon' | 'verifyEcdsa' | 'log' | 'disputes'>

/**
 * Sends and receives the messages of one attempt at a ceremony, and forwards what other members lack. Joins (a member's
 * one-time encryption key), dealings and signatures of the result are stored on the `board`. Complaints go to `blame`,
 * and QBFT messages to the `agreement`.
 *
 * The newly drawn cluster has the member indices 1 to `size`. In a rotation the current cluster, which deals, has the
 * indices above `size`. `context.receiver` is this node's index in the drawn cluster, if it has one.
 */
export class Session {
  readonly board: BulletinBoard<StatementBodies>
  readonly blame: Blame
  readonly faults: FaultLog
  /** The drawn cluster's agreement. Undefined for a member that has no seat there. */
  agreement: Pick<Agreement, 'receive' | 'decision' | 'close'> | undefined
  readonly #ports: Ports
  readonly #ceremony: Pick<Ceremony, 'context' | 'members'>
  readonly #joinBudget = new VerificationBudget(MAX_INVALID_JOINS)
  readonly #joined: MemberIndex[] = []
  /** The producers that have joined, each with one of its member indices. New joins are forwarded to them. */
  readonly #joinedProducers = new Map<ProducerId, MemberIndex>()
  /** The dealers of the agreed dealings. Undefined before the decision. */
  #chosen: readonly MemberIndex[] | undefined
  #repeats = 0
  /** When this node last resent the dealings, in Unix milliseconds. */
  #resentAt: number

  constructor(ports: Ports, ceremony: Pick<Ceremony, 'context' | 'members'>) {
    const { network, clock, verifyEcdsa } = ports
    this.#ports = ports
    this.#ceremony = ceremony
    this.#resentAt = clock.now()
    this.board = new BulletinBoard<StatementBodies>({
      participants: ceremony.members,
      network,
      clock,
      verifyEcdsa,
      repeatMs: slotsToMs(ports, 1),
      onRepeat: () => this.#helpLateMembers(),
    })
    this.blame = new Blame(ports, ceremony, this.board)
    this.faults = this.blame.faults
    this.board.onConflict((author, kind, digests) =>
      this.blame.blame(author, 'EQUIVOCATION', `signed two different ${kind}s: ${digests.join(' and ')}`),
    )
  }

  /** Posts a statement of this node. */
  post(message: BoardMessage): void {
    const { context } = this.#ceremony
    this.board.post(toPosting(context, message, encodeCeremony(context, message)))
    if (message.kind === 'join') this.#recordJoin(message.member)
  }

  /** Judges a complaint of this node like any other, which also broadcasts it. */
  complain(message: ComplaintMessage): void {
    this.blame.judge(this.#ports.network.self, message, encodeCeremony(this.#ceremony.context, message))
  }

  sendQbft(message: QbftMessage, to?: MemberIndex): void {
    const { context } = this.#ceremony
    const bytes = encodeCeremony(context, { kind: 'qbft', message })
    this.board.resetBackoff()
    for (const member of to === undefined ? listMemberIndices(context.size) : [to]) this.board.send(member, bytes)
  }

  /** Handles a message from a producer of the ceremony. Drops anything that is malformed or invalid. */
  receive(from: ProducerId, bytes: Uint8Array): void {
    if (this.board.hasBytes(bytes)) return

    try {
      const message = decodeCeremony(bytes, this.#ceremony.context)
      if (message.kind === 'qbft') this.#receiveQbft(from, message.message)
      else if (message.kind === 'complaint') this.blame.judge(from, message, bytes)
      else this.#receiveStatement(from, message, bytes)
    } catch (error) {
      this.#ports.log.debug('ceremony message dropped', { from, reason: getErrorMessage(error) })
    }
  }

  /** Returns the drawn members that have joined, in the order in which their joins arrived. */
  listJoined(): readonly MemberIndex[] {
    return [...this.#joined]
  }

  /** Returns the join of each drawn member, at its member index − 1. Null for a member that has signed none, or two. */
  listJoins(): readonly (SignedJoinKey | null)[] {
    return listMemberIndices(this.#ceremony.context.size).map((member) => {
      const [first, second] = this.board.getStatements('join', member)
      return first === undefined || second !== undefined ? null : { joinKey: first.joinKey, signature: first.signature }
    })
  }

  /** Returns the dealings without a visible fault, also those of dealers that were convicted since. */
  listCandidates(): readonly Candidate[] {
    return listDealers(this.#ceremony.context).flatMap((dealer) =>
      this.board.getStatements('dealing', dealer).flatMap((hashed) => {
        const join = this.blame.findJoin(dealer, hashed.dealing)
        return join !== undefined && this.blame.isFlawless(hashed.dealing)
          ? [{ ...hashed, possession: join.proof }]
          : []
      }),
    )
  }

  /** Sends the drawn members a dealer's dealing, and the join that belongs to it. */
  forwardDealing(dealer: MemberIndex): void {
    for (const to of listMemberIndices(this.#ceremony.context.size)) {
      this.board.forward(to, 'join', [dealer])
      this.board.forward(to, 'dealing', [dealer])
    }
  }

  /**
   * Records the agreed dealings. From now on the board accepts them and their dealers' joins even if a dealer has
   * signed two others, and they are resent to members that lack them.
   */
  choose(choice: Choice): void {
    this.#chosen = choice.map(({ dealer }) => dealer)

    for (const { dealer, hash } of choice) {
      this.board.expect('dealing', dealer, (body) => body.hash === hash)
      this.board.expect('join', dealer, ({ joinKey }) =>
        this.board
          .getStatements('dealing', dealer)
          .some((body) => body.hash === hash && body.dealing.joinKeys[dealer - 1] === joinKey),
      )
    }
  }

  close(): void {
    this.agreement?.close()
    this.board.close()
  }

  #receiveStatement(from: ProducerId, message: BoardMessage, bytes: Uint8Array): void {
    if (message.kind === 'join' && !this.#isValidNewJoin(from, message)) return

    const received = this.board.receive(from, toPosting(this.#ceremony.context, message, bytes))
    if (received === 'forged' && message.kind === 'join') this.#joinBudget.spend(from)
    if (received !== 'new' && received !== 'conflict') return
    if (message.kind === 'dealing') this.blame.inspect(message.dealing.dealer)
    if (message.kind !== 'join') return
    // A dispute needs the dealer's join. If a bad dealing came first, it can be reported only now.
    this.blame.inspect(message.member)
    this.#recordJoin(message.member)
    this.#sendBacklog(message.member)
  }

  /**
   * Returns whether a join is new and proves possession of its key. Without that proof a Byzantine dealer could join
   * with a copy of an honest member's key, and deal badly. Each complaint reveals the Diffie–Hellman point of the
   * complainer's key and that copied key, which also decrypts the shares between the complainer and the honest member.
   */
  #isValidNewJoin(from: ProducerId, join: JoinMessage): boolean {
    const { context } = this.#ceremony
    // In a rotation, a dealer (index above `size`) sends its cluster's public shares with its join. They are needed to
    // check its dealing, and the join is dropped unless they match the hash on the chain.
    if (join.member > context.size && !this.blame.setCurrentPublicShares(join.publicShares)) return false

    const isKnown = this.board.getStatements('join', join.member).some(({ joinKey }) => joinKey === join.joinKey)
    if (isKnown || !this.#joinBudget.has(from) || this.board.isFull('join', join.member, join)) return false
    if (verifyPossession(context, join)) return true
    this.#joinBudget.spend(from)
    this.#ports.log.debug('ceremony message dropped', {
      from,
      reason: `member ${join.member} does not prove that it holds its join key`,
    })
    return false
  }

  /**
   * Records a drawn member's join, and forwards it at once to all producers that have joined. Those that join later get
   * it from `#sendBacklog`. So a member that has joined in time for one honest node has joined in time for all.
   */
  #recordJoin(member: MemberIndex): void {
    const { size, receiver } = this.#ceremony.context
    if (member > size || this.#joined.includes(member)) return
    this.#joined.push(member)
    if (member !== receiver) for (const to of this.#joinedProducers.values()) this.board.forward(to, 'join', [member])
    this.board.notifyWaiters()
  }

  /** Sends a producer that has just joined what it has missed. */
  #sendBacklog(member: MemberIndex): void {
    const id = this.#ceremony.members[member - 1]?.id
    if (id === undefined || this.#joinedProducers.has(id)) return
    this.#joinedProducers.set(id, member)
    this.board.sendBacklog(member)

    const others = this.#joined.filter((joined) => joined !== this.#ceremony.context.receiver)
    this.board.forward(member, 'join', others)
  }

  #receiveQbft(from: ProducerId, message: QbftMessage): void {
    const { context, members } = this.#ceremony
    const i = members.slice(0, context.size).findIndex(({ id }) => id === from)
    if (i >= 0) this.agreement?.receive((i + 1) as MemberIndex, message)
  }

  /**
   * Resends what late or restarted members may lack. Dealers that have not dealt get the joins. Drawn members that have
   * not finished get the joins, the QBFT decision and the chosen dealings. Before the decision they get all dealings,
   * so that a member that was down when a dealing was forwarded can still find a bad share in time to complain.
   *
   * Every drawn member could send the same messages, so each does it only at every `size`-th rebroadcast, offset by its
   * index. Rebroadcasts slow down until those turns are further apart than a result takes to become final. So after the
   * decision, a member without a share also gets help about every `size` slots.
   */
  #helpLateMembers(): void {
    const { context } = this.#ceremony
    const { size, receiver } = context
    if (receiver === undefined) return

    const drawn = listMemberIndices(size)
    this.#repeats += 1

    if (this.#repeats % size !== receiver % size) {
      const isOverdue = this.#ports.clock.now() - this.#resentAt >= slotsToMs(this.#ports, size)
      if (this.#chosen !== undefined && isOverdue) this.#resendDealings(this.board.listMissing('result', drawn))
      return
    }

    // A member that restarts after its result needs the dealings again to sign. A signature alone shows no share
    // either, because a producer in both clusters of a rotation can sign without one.
    const waiting = drawn.filter((member) => !this.board.has('result', member) || !this.board.has('signature', member))
    for (const to of this.board.listMissing('dealing', listDealers(context)))
      if (!waiting.includes(to)) this.board.forward(to, 'join', drawn)
    this.#resendDealings(waiting)
  }

  /** Sends these members the dealings, with the joins and the decision that they need to use them. */
  #resendDealings(members: readonly MemberIndex[]): void {
    const { context } = this.#ceremony
    const decision = this.agreement?.decision
    const dealers = this.#chosen ?? [...new Set(this.listCandidates().map(({ dealing }) => dealing.dealer))]
    this.#resentAt = this.#ports.clock.now()

    for (const to of members) {
      this.board.forward(to, 'join')
      if (decision !== undefined) this.board.send(to, encodeCeremony(context, { kind: 'qbft', message: decision }))
      // A restarted member also lacks its own dealing until its join wait is over, and the result may be final by then.
      for (const dealer of dealers) this.board.sendStatements(to, 'dealing', dealer)
    }
  }
}
