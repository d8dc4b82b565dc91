import type { EcdsaSignature, MemberIndex, Root } from '#common/ids.ts'
import { DecidedReplies } from './decided-replies.ts'
import { Effects } from './effects.ts'
import { FirstRound } from './first-round.ts'
import { findHighestPrepared, justifyDecision, justifyProposal } from './justify.ts'
import { MessageLog } from './message-log.ts'
import type {
  DecidedMessage,
  Decision,
  PreparedCertificate,
  ProvenFault,
  QbftEffect,
  QbftMessage,
  QbftSettings,
  SignedStatement,
  Statement,
  StatementMessage,
} from './types.ts'
import { MAX_ROUND, ZERO_ROOT } from './types.ts'

/** The proposal (the paper's PRE-PREPARE) that this member has received or sent in the current round. */
type Proposal = {
  readonly signed: SignedStatement
  readonly value: Uint8Array
  /** Whether it came with a quorum of prepares from an earlier round. */
  readonly justified: boolean
  /** The latest result of `isValid`. `reconsider` may turn it from false to true. */
  valid: boolean
  /** Whether this member has already requested the signature of its prepare for it. */
  prepared: boolean
}

/** One of this member's statements that waits for the signer, and what to do once it is signed. */
type PendingSignature = { readonly statement: Statement; readonly onSigned: (signed: SignedStatement) => void }

/**
 * One QBFT instance as a pure state machine. Its inputs are messages, values, signatures and timeouts. Every method
 * returns the effects that the caller has to perform, in order.
 *
 * "Algorithm a:l" refers to line l of algorithm a in H. Moniz, "The Istanbul BFT Consensus Algorithm" (2020),
 * arXiv:2002.03613. We depart from the paper in these points:
 * - There is no PRE-PREPARE type. The leader's PREPARE carries the value and its justification.
 * - With `allPropose`, round 1 has no leader (see `FirstRound`).
 * - A justified proposal for a later round moves this member to that round.
 * - The validity predicate β (`isValid`) depends on the local beacon node, so it can be evaluated again.
 * - A member does not time out of a round that no quorum has reached (see `#isAhead`). Round timeouts are capped, and a
 *   round whose leader is offline may end at once (see `Effects`).
 * - A member can restart: it resumes its last round with its prepared certificate.
 * - Signing is asynchronous. While a statement waits for its signature, the engine receives messages, follows rounds
 *   and may decide, but starts no other statement. So a ROUND-CHANGE always names the value of the last COMMIT that
 *   this member has sent, which the safety proof needs.
 */
export class QbftEngine {
  readonly #settings: QbftSettings
  readonly #effects: Effects
  readonly #messages: MessageLog
  readonly #decidedReplies: DecidedReplies
  readonly #firstRound: FirstRound
  readonly #maxRound: number
  /** The current round, from 1. It is 0 until `start`. */
  #round = 0
  #input: Uint8Array | undefined
  #proposal: Proposal | undefined
  #proposed = false
  #committed = false
  /** Whether a quorum has sent ROUND-CHANGE for this round or a later one. The round's timer restarts then. */
  #hasRoundQuorum = false
  #prepared: PreparedCertificate | undefined
  #decision: Decision | undefined
  #signing: PendingSignature | undefined
  /** Whether this member has moved to the current round and has yet to broadcast its ROUND-CHANGE. */
  #isRoundChangeDue = false

  constructor(settings: QbftSettings) {
    this.#settings = settings
    this.#maxRound = settings.maxRound ?? MAX_ROUND
    this.#effects = new Effects(settings)
    this.#messages = new MessageLog(settings, this.#effects)
    this.#decidedReplies = new DecidedReplies(this.#effects)
    this.#firstRound = new FirstRound(settings, { prepares: this.#messages.prepares, effects: this.#effects })
  }

  get round(): number {
    return this.#round
  }

  get decision(): Decision | undefined {
    return this.#decision
  }

  get isSigning(): boolean {
    return this.#signing !== undefined
  }

  /**
   * Algorithm 1:11 (Start). Enters round 1. After a restart, enters the last round in which this member signed a
   * statement, with the certificate that it had prepared.
   */
  start(
    resume: { readonly round: number; readonly prepared?: PreparedCertificate | undefined } = { round: 1 },
  ): readonly QbftEffect[] {
    if (this.#round > 0) return []
    this.#prepared = resume.prepared
    this.#enterRound(Math.max(1, resume.round))
    return this.#advance()
  }

  /**
   * Sets this member's input value for the current round. Unlike in the paper it is set again in each round, because
   * the beacon node may have a better value by then.
   */
  propose(value: Uint8Array): readonly QbftEffect[] {
    this.#input = value
    return this.#advance()
  }

  /** Validates a rejected proposal again. Call it when the local view of the chain has changed. */
  reconsider(): readonly QbftEffect[] {
    const proposal = this.#proposal

    if (this.#decision === undefined && proposal !== undefined && !proposal.valid) {
      proposal.valid = this.#settings.isValid(proposal.value, proposal.justified)
    }

    return this.#advance()
  }

  /**
   * Delivers the signature that the last `sign` effect requested. Pass undefined if the signer refused: the statement
   * is then neither sent nor counted.
   */
  signed(signature: EcdsaSignature | undefined): readonly QbftEffect[] {
    const signing = this.#signing
    this.#signing = undefined
    if (signature !== undefined) signing?.onSigned({ ...signing.statement, sender: this.#settings.self, signature })
    return this.#advance()
  }

  /**
   * Algorithm 3:1 (upon timer expired): moves to the next round. Ignores timers of other rounds.
   * A member that is ahead of the quorum repeats its ROUND-CHANGE instead.
   */
  timeout(round: number): readonly QbftEffect[] {
    if (this.#decision !== undefined || round !== this.#round || round >= this.#maxRound) return []

    const ownRoundChange = this.#messages.roundChanges.get(this.#settings.self)

    if (ownRoundChange?.signed.round === round && this.#isAhead()) {
      this.#effects.broadcastRoundChange(ownRoundChange)
      this.#effects.startTimer(this.#round)
    } else if (round > 1 && this.#signing !== undefined && this.#isAhead()) {
      // A slow signer must not make this member run ahead of the others.
      this.#effects.startTimer(this.#round)
    } else {
      this.#changeRound(round + 1)
    }

    return this.#advance()
  }

  /**
   * Returns whether no quorum has reached the current round yet. This member then waits in it, as in PBFT (Castro and
   * Liskov 1999, §4.4). Otherwise members that started at different times might never be in the same round.
   */
  #isAhead(): boolean {
    return (
      this.#proposal === undefined && this.#messages.roundChanges.countAtOrAfter(this.#round) < this.#settings.quorum
    )
  }

  /** Processes a message from an authenticated peer. Ignored before `start`. Never throws. */
  receive(from: MemberIndex, message: QbftMessage): readonly QbftEffect[] {
    if (this.#round === 0 || from === this.#settings.self || this.#messages.isDropped(from)) return []

    const fault = message.kind === 'decided' ? this.#onDecided(message) : this.#onStatement(from, message)
    if (fault !== undefined) this.#messages.reportFault(from, fault)
    return this.#advance()
  }

  #onStatement(from: MemberIndex, message: StatementMessage): ProvenFault | undefined {
    const { signed } = message
    if (signed.sender !== from) return 'bad-signature'
    // Algorithm 3:17: a member that has decided answers a ROUND-CHANGE with the quorum of commits.
    if (this.#decision !== undefined) return this.#decidedReplies.reply(signed, this.#decision)
    if (signed.round < 1 || signed.round > this.#maxRound) return undefined

    switch (signed.type) {
      case 'prepare':
        return message.value === undefined ? this.#onPrepare(signed) : this.#onProposal(message, message.value)
      case 'commit':
        return this.#messages.addCommit(signed)
      case 'round-change':
        return this.#messages.addRoundChange(message, (root) => this.#findValue(root))
    }
  }

  /**
   * Algorithm 2:1, first half: checks the leader and the justification, and stores the proposal. `#tryPrepare` answers
   * it. In a leaderless round, a proposal other than the leader's counts as a prepare that also supplies its value.
   */
  #onProposal({ signed, roundChanges, prepares }: StatementMessage, value: Uint8Array): ProvenFault | undefined {
    const { getLeader, quorum, computeRoot, isValid } = this.#settings
    const isLeader = signed.sender === getLeader(signed.round)
    // In a leaderless round 1 every member may send a value. Only the leader's becomes `#proposal`, and only if there
    // is none yet. Any other is an extra proposal, which just counts as its sender's prepare.
    const isExtraProposal = this.#firstRound.isLeaderless(signed.round) && (!isLeader || this.#proposal !== undefined)
    if (!isLeader && !isExtraProposal) return 'not-leader'

    const earlier = isExtraProposal ? undefined : this.#proposal?.signed
    if (earlier?.round === signed.round) return this.#messages.checkEquivocation(earlier, signed)
    if (computeRoot(value) !== signed.value) return 'bad-value'

    // Too late to prepare. But a quorum may have committed this root, and only the value is missing to decide.
    if (signed.round < this.#round) {
      if (this.#messages.commits.findQuorum(signed.round, quorum)?.root === signed.value)
        this.#messages.addValue(signed.value, value)
      return undefined
    }

    const candidate = { round: signed.round, root: signed.value, roundChanges, prepares, quorum }
    const justification = justifyProposal(candidate, this.#messages.verifySignature)
    if (justification === undefined) return 'bad-justification'
    if (signed.round > this.#round) this.#enterRound(signed.round)

    const fault = this.#onPrepare(signed)
    if (fault !== undefined || this.#messages.isDropped(signed.sender)) return fault
    if (this.#firstRound.isLeaderless(signed.round)) this.#messages.addValue(signed.value, value)
    if (isExtraProposal) return undefined

    const justified = justification === 'prepared'
    this.#proposal = { signed, value, justified, valid: isValid(value, justified), prepared: false }
    return undefined
  }

  #onPrepare(signed: SignedStatement): ProvenFault | undefined {
    if (signed.round < this.#round || (signed.round === this.#round && this.#committed)) return undefined
    return this.#messages.addPrepare(signed)
  }

  /** Algorithm 2:8, for a quorum of commits that another member sends in reply to our ROUND-CHANGE (3:17). */
  #onDecided(message: DecidedMessage): ProvenFault | undefined {
    if (this.#decision !== undefined) return undefined

    const decision = justifyDecision(message, this.#settings, this.#messages.verifySignature)
    if (decision === undefined) return 'bad-justification'
    this.#messages.checkCommits(decision.proof)
    this.#decide(decision)
    return undefined
  }

  /** Applies the paper's "upon" rules until none applies, and returns the collected effects. */
  #advance(): readonly QbftEffect[] {
    this.#restartTimerOnQuorum()
    while (this.#round > 0 && this.#decision === undefined && this.#tryRules());
    return this.#effects.drain()
  }

  /** Restarts the timer of a round after the first, once a quorum has reached that round. Not in the paper. */
  #restartTimerOnQuorum(): void {
    if (this.#round < 2 || this.#decision !== undefined || this.#hasRoundQuorum) return
    if (this.#messages.roundChanges.countAtOrAfter(this.#round) < this.#settings.quorum) return
    this.#hasRoundQuorum = true
    this.#effects.startLeaderTimer(this.#round)
  }

  #tryRules(): boolean {
    if (this.#tryDecide() || this.#trySkipRounds()) return true
    if (this.#signing !== undefined) return false
    return (
      this.#tryRoundChange() ||
      this.#tryPropose() ||
      this.#tryPrepare() ||
      this.#tryCommit() ||
      this.#tryLeaveSplitRound()
    )
  }

  /** Algorithm 2:8 (upon a quorum of COMMIT messages, of any round): decides, as soon as the value is known. */
  #tryDecide(): boolean {
    for (const round of this.#messages.commits.rounds()) {
      const found = this.#messages.commits.findQuorum(round, this.#settings.quorum)
      const value = found && this.#findValue(found.root)
      if (found === undefined || value === undefined) continue
      this.#decide({ round, root: found.root, value, proof: found.statements })
      return true
    }

    return false
  }

  /**
   * Algorithm 3:5 (upon f + 1 ROUND-CHANGE messages for later rounds): skips ahead, because at least one of their
   * senders is honest. We require n − quorum + 1 messages, which is f + 1 if n = 3f + 1, and never fewer.
   */
  #trySkipRounds(): boolean {
    const target = this.#messages.roundChanges.findRoundReachedByMoreThan(
      this.#settings.size - this.#settings.quorum,
      this.#round,
    )
    if (target === undefined) return false
    this.#changeRound(target)
    return true
  }

  /**
   * Algorithm 1:11 in round 1, and 3:11 (upon a quorum of ROUND-CHANGE messages) later: the leader proposes the highest
   * prepared value, or its own input if none was prepared. In a leaderless round, every member proposes unless it
   * already has a valid proposal of the leader.
   */
  #tryPropose(): boolean {
    const { getLeader, self, quorum, isValid } = this.#settings
    const isLeaderless = this.#firstRound.isLeaderless(this.#round)
    if (this.#proposed || (isLeaderless ? this.#prepared !== undefined : getLeader(this.#round) !== self)) return false
    if (this.#proposal !== undefined && (!isLeaderless || this.#proposal.valid)) return false

    const changes = this.#messages.roundChanges.listForRound(this.#round)
    if (this.#round > 1 && changes.length < quorum) return false

    const roundChanges = changes.map(({ signed }) => signed)
    const highest = findHighestPrepared(roundChanges)
    // A member has a prepared value in round 1 only after a restart.
    const ownValue = (this.#round === 1 ? this.#prepared?.value : undefined) ?? this.#input
    const value = highest === undefined ? ownValue : this.#findValue(highest.preparedValue)
    const justified = highest !== undefined
    if (value === undefined || !isValid(value, justified)) return false
    this.#proposed = true

    const prepares = changes.find((change) => change.signed === highest)?.prepares ?? []
    this.#sign({ type: 'prepare', value: this.#settings.computeRoot(value) }, (signed) => {
      this.#messages.prepares.add(signed)
      if (signed.round === this.#round) this.#proposal = { signed, value, justified, valid: true, prepared: true }
      this.#effects.broadcast({ kind: 'statement', signed, roundChanges, prepares, value })
    })
    return true
  }

  /** Algorithm 2:1, second half: broadcasts PREPARE for the justified proposal, once its value is valid. */
  #tryPrepare(): boolean {
    const proposal = this.#proposal
    if (proposal === undefined || !proposal.valid || proposal.prepared) return false
    proposal.prepared = true
    this.#sign({ type: 'prepare', value: proposal.signed.value }, (signed) => {
      this.#messages.prepares.add(signed)
      this.#effects.broadcastVote(signed)
    })
    return true
  }

  /** Requests the signature of a statement for the current round. The round may end before the signature arrives. */
  #sign(
    fields: Pick<Statement, 'type' | 'value'> & Partial<Statement>,
    onSigned: PendingSignature['onSigned'],
    certificate?: PreparedCertificate,
  ): void {
    const statement = { round: this.#round, preparedRound: 0, preparedValue: ZERO_ROOT, ...fields }
    this.#signing = { statement, onSigned }
    this.#effects.push({ kind: 'sign', statement, certificate })
  }

  /**
   * Algorithm 2:4 (upon a quorum of PREPARE messages): stores the prepared certificate and broadcasts COMMIT. Unlike in
   * the paper, the prepares must be for the proposal that this member received, except in a leaderless round. Their
   * signatures are only verified here, when they become part of a certificate.
   */
  #tryCommit(): boolean {
    if (this.#committed) return false

    const found = this.#messages.prepares.findQuorum(this.#round, this.#settings.quorum)
    if (
      found === undefined ||
      (found.root !== this.#proposal?.signed.value && !this.#firstRound.isLeaderless(this.#round))
    )
      return false

    const value = this.#findValue(found.root)
    if (value === undefined) return false
    // Returning true makes `#advance` try again, because the remaining prepares may still be a quorum.
    if (this.#messages.dropForgedPrepares(found.statements) > 0) return true
    this.#committed = true
    this.#firstRound.restoreTimeout(this.#round)

    const certificate = { round: this.#round, root: found.root, value, prepares: found.statements }

    const onSigned = (signed: SignedStatement): void => {
      this.#prepared = certificate
      this.#messages.commits.add(signed)
      this.#effects.broadcastVote(signed)
    }

    this.#sign({ type: 'commit', value: found.root }, onSigned, certificate)
    return true
  }

  /** Leaves a leaderless round 1 early if its prepares cannot reach a quorum any more. Not in the paper. */
  #tryLeaveSplitRound(): boolean {
    if (this.#committed && this.#messages.roundChanges.countAtOrAfter(this.#round + 1) > 0)
      this.#firstRound.shorten(this.#round)
    if (this.#committed || !this.#firstRound.isSplit(this.#round)) return false
    this.#changeRound(this.#round + 1)
    return true
  }

  #changeRound(round: number): void {
    this.#enterRound(round)
    this.#isRoundChangeDue = true
  }

  /** Broadcasts the ROUND-CHANGE of algorithm 3:1 and 3:5, with the prepared certificate that justifies it. */
  #tryRoundChange(): boolean {
    if (!this.#isRoundChangeDue) return false
    this.#isRoundChangeDue = false

    const prepared = this.#prepared
    const preparedFields = { preparedRound: prepared?.round ?? 0, preparedValue: prepared?.root ?? ZERO_ROOT }
    this.#sign({ type: 'round-change', value: ZERO_ROOT, ...preparedFields }, (signed) => {
      const change = { signed, prepares: prepared?.prepares ?? [], value: prepared?.value }
      this.#messages.roundChanges.set(change)
      this.#effects.broadcastRoundChange(change)
    })
    return true
  }

  #enterRound(round: number): void {
    if (this.#proposal?.valid === false) this.#messages.reportSuspicion(this.#proposal.signed.sender, 'refused-value')
    this.#round = round
    this.#input = undefined
    this.#proposal = undefined
    this.#proposed = false
    this.#hasRoundQuorum = false
    this.#committed = false
    this.#isRoundChangeDue = false
    this.#messages.prepares.dropBelow(round)
    // All members start in round 1, so an offline leader is skipped at once. In a later round that has to wait for a
    // quorum: see `#restartTimerOnQuorum`.
    if (round === 1 && !this.#firstRound.isLeaderless(round)) this.#effects.startLeaderTimer(round)
    else this.#effects.startTimer(round)
  }

  /** Stores the decision and frees all other messages. */
  #decide(decision: Decision): void {
    this.#decision = decision
    this.#effects.push({ kind: 'decided', decision })
    this.#messages.clear()
    this.#proposal = undefined
  }

  #findValue(root: Root): Uint8Array | undefined {
    if (this.#proposal?.signed.value === root) return this.#proposal.value
    if (this.#prepared?.root === root) return this.#prepared.value
    return this.#messages.findValue(root)
  }
}
