import { reasonOf } from '../../../client/errors.ts'
import type { EcdsaSignature, Hex, MemberIndex, ProducerId, Root } from '../../../client/ids.ts'
import { slotsInMs } from '../../../ethereum/core/slots.ts'
import type { Dealing } from '../../core/ports/ceremony.ts'
import { joinKeyPoint } from '../../protocol/dkg/dealing.ts'
import { mayHold } from '../../protocol/dkg/join.ts'
import { decodeRotation, encodeRotation } from '../../protocol/messages/rotation-codec.ts'
import type { QbftMessage } from '../../protocol/qbft/types.ts'
import type { Agreement } from '../agreement.ts'
import { Board } from '../board.ts'
import type { FaultLog } from '../faults.ts'
import { membersTo, type Run } from '../run.ts'
import type { CeremonyPorts } from '../types.ts'
import { VAIN_JOINS, VerificationBudget } from '../verification-budget.ts'
import { Blame } from './blame.ts'
import { type BoardMessage, type Kinds, post, type RotationSetup } from './postings.ts'

/** A dealing without a visible fault. Its dealer has proven that it holds its join key. */
export type Candidate = { readonly dealing: Dealing; readonly hash: Root }
export type SignedCandidate = Candidate & { readonly signature: EcdsaSignature }

export type RotationRun = Run<RotationSession>

/** Exchanges the messages of one rotation, and passes on what others lack. */
export class RotationSession {
  readonly board: Board<Kinds>
  readonly blame: Blame
  readonly faults: FaultLog
  /** The next cluster's agreement. Undefined for a member that has no seat there. */
  agreement: Pick<Agreement, 'receive' | 'close'> | undefined
  readonly setup: RotationSetup
  readonly #log: CeremonyPorts['log']
  readonly #joinBudget = new VerificationBudget(VAIN_JOINS)
  /**
   * `dealer/member`: the dealer names another key for the member than the member's join does, and
   * all know it.
   */
  readonly #otherKeysShown = new Set<string>()
  #chosen: readonly MemberIndex[] = []
  #repeats = 0

  constructor(ports: Pick<CeremonyPorts, 'network' | 'clock' | 'beacon' | 'verifyEcdsa' | 'log' | 'disputes'>, setup: RotationSetup) {
    this.setup = setup
    this.#log = ports.log
    const { network, clock, verifyEcdsa } = ports
    const [participants, repeatMs] = [setup.members, slotsInMs(ports, 1)]
    // A member may complain about two dealings of one dealer.
    const isEvidence = (kind: string): boolean => !kind.startsWith('complaint/')
    this.board = new Board<Kinds>({ participants, network, clock, verifyEcdsa, repeatMs, isEvidence, onRepeat: () => this.#passOn() })
    this.blame = new Blame(ports, setup, this.board)
    this.faults = this.blame.faults
    this.board.onConflict((author, kind, digests) =>
      this.blame.blame(author, 'EQUIVOCATION', `signed two different ${kind}s: ${digests.join(' and ')}`),
    )
  }

  say(message: BoardMessage): void {
    post(this.setup.view, { message, bytes: encodeRotation(this.setup.view, message) }, (posting) => this.board.say(posting))
    this.blame.judgeComplaints()
  }

  sayQbft(message: QbftMessage, to?: MemberIndex): void {
    const { view } = this.setup
    const bytes = encodeRotation(view, { kind: 'qbft', message })
    this.board.stir()
    for (const member of membersTo(view.size)) {
      if ((to === undefined || to === member) && member !== view.receiver) this.board.send(member, bytes)
    }
  }

  /**
   * Takes a message of this rotation from one of its producers. Drops anything that does not fit.
   */
  receive(from: ProducerId, bytes: Uint8Array): void {
    if (this.board.holds(bytes)) return
    try {
      const message = decodeRotation(bytes, this.setup.view)
      if (message.kind === 'qbft') this.#receiveQbft(from, message.message)
      else this.#receive(from, message, bytes)
    } catch (error) {
      this.#log.debug('ceremony message dropped', { from, reason: reasonOf(error) })
    }
  }

  /** Returns the join keys of next members, by number. Null if none has come, or two. */
  joinKeys(): readonly (Hex | null)[] {
    return membersTo(this.setup.view.size).map((member) => this.#joinKeyOf(member) ?? null)
  }

  /** Returns the next members that have joined. */
  joined(): readonly MemberIndex[] {
    return membersTo(this.setup.view.size).filter((member) => this.#joinKeyOf(member) !== undefined)
  }

  /**
   * Returns the dealings that could be chosen, one of each dealer. With `all`, also both dealings
   * of a dealer that signed two.
   */
  candidates(all = false): readonly SignedCandidate[] {
    const { size, presentSize } = this.setup.view
    return membersTo(presentSize, size + 1).flatMap((dealer) => {
      if (!all && this.faults.of(dealer) !== undefined) return []
      return this.board.said('dealing', dealer).filter(({ dealing }) => this.blame.isFit(dealing))
    })
  }

  /**
   * Takes the agreed dealings, and sends them to members that lack them, whatever else the dealers
   * signed.
   */
  choose(dealings: readonly { readonly dealer: MemberIndex; readonly hash: Root }[]): void {
    this.#chosen = dealings.map(({ dealer }) => dealer)
    for (const { dealer, hash } of dealings) {
      this.board.expect('dealing', dealer, (body) => body.hash === hash)
      this.board.expect('join', dealer, ({ joinKey }) =>
        this.board.said('dealing', dealer).some((body) => body.hash === hash && body.dealing.joinKeys[dealer - 1] === joinKey),
      )
    }
  }

  close(): void {
    this.agreement?.close()
    this.board.close()
  }

  #joinKeyOf(member: MemberIndex): Hex | undefined {
    const [first, ...more] = this.board.said('join', member)
    if (first === undefined || more.length > 0) return undefined
    try {
      joinKeyPoint(first.joinKey, member)
      return first.joinKey
    } catch {
      return undefined // Nobody can encrypt to this key. So the member counts as absent.
    }
  }

  #receive(from: ProducerId, message: BoardMessage, bytes: Uint8Array): void {
    if (message.kind === 'join' && !this.#isFitToJoin(from, message)) return
    const received = post(this.setup.view, { message, bytes }, (posting) => this.board.receive(from, posting))
    if (received !== 'new' && received !== 'conflict') return
    if (message.kind === 'dealing') {
      this.blame.look(message.dealing)
      this.#showOtherKeys(message.dealing)
    }
    if (message.kind === 'join') this.#welcome(from, message, received === 'new')
    if (message.kind === 'join' || message.kind === 'dealing' || message.kind === 'complaint') this.blame.judgeComplaints()
  }

  #welcome(from: ProducerId, { member, joinKey }: Extract<BoardMessage, { kind: 'join' }>, isNew: boolean): void {
    // A dealing that came before the join with its key could not be shown to the chain until now.
    for (const { dealing } of this.board.said('dealing', member)) if (dealing.joinKeys[member - 1] === joinKey) this.blame.look(dealing)
    for (const dealer of this.board.authors()) for (const { dealing } of this.board.said('dealing', dealer)) this.#showOtherKeys(dealing)
    if (isNew) this.#passOnJoin(member)
    // A member that has just come has missed what was said before.
    if (this.setup.members[member - 1]?.id === from) this.board.greet(member)
  }

  /**
   * The key's proof is checked. Otherwise a member could join with another's key, and complaints
   * would open that member's shares.
   */
  #isFitToJoin(from: ProducerId, join: Extract<BoardMessage, { kind: 'join' }>): boolean {
    // Present members bring the public shares of their cluster. So a member that has a dealer's
    // join can judge its dealing.
    if (join.member > this.setup.view.size && !this.blame.learn(join.publicShares)) return false
    const held = this.board.said('join', join.member)
    if (held.some(({ joinKey }) => joinKey === join.joinKey)) return true
    // The board keeps only two statements of an author that signed many.
    if (!this.#joinBudget.has(from) || this.board.isFull('join', join.member, join)) return false
    if (mayHold(this.setup.view, join)) return true
    this.#joinBudget.spend(from)
    const reason = `member ${join.member} does not show that it holds its join key`
    this.#log.debug('ceremony message dropped', { from, reason })
    return false
  }

  #receiveQbft(from: ProducerId, message: QbftMessage): void {
    const at = this.setup.members.slice(0, this.setup.view.size).findIndex(({ id }) => id === from)
    if (at >= 0) this.agreement?.receive((at + 1) as MemberIndex, message)
  }

  /**
   * Sends all members a join if a dealing names another key for that member. The two together prove
   * that the member signed two joins. Does so once for each dealer and member, because a dealer can
   * make up keys.
   */
  #showOtherKeys(dealing: Dealing): void {
    const { dealer, joinKeys } = dealing
    const differ = membersTo(this.setup.view.size).filter((member) => {
      const [named, held] = [joinKeys[member - 1], this.board.said('join', member)]
      const isOther = typeof named === 'string' && held.length > 0 && held.every(({ joinKey }) => joinKey !== named)
      return isOther && !this.#otherKeysShown.has(`${dealer}/${member}`)
    })
    if (differ.length === 0 || !this.blame.isFlawless(dealing)) return
    for (const member of differ) {
      this.#otherKeysShown.add(`${dealer}/${member}`)
      this.board.tell('join', member)
    }
  }

  /**
   * Sends a join to all at once. So a member that joins in time for one node has joined in time for
   * all.
   */
  #passOnJoin(member: MemberIndex): void {
    const { size, receiver } = this.setup.view
    if (receiver === undefined || member > size) return
    const isAwaited = (to: MemberIndex): boolean => to <= size || !this.board.has('dealing', to)
    for (const to of this.board.authors()) if (to !== receiver && isAwaited(to)) this.board.passOn(to, 'join', [member])
  }

  /**
   * Sends joins to dealers that have not dealt, and to next members without a result. These also
   * get the chosen dealings. The next members take turns at that: all have the same to send.
   */
  #passOn(): void {
    const { size, presentSize, receiver } = this.setup.view
    this.#repeats += 1
    if (receiver === undefined || this.#repeats % size !== receiver % size) return
    for (const to of this.board.missing('dealing', membersTo(presentSize, size + 1))) this.board.passOn(to, 'join', membersTo(size))
    for (const to of this.board.missing('result', membersTo(size))) {
      this.board.passOn(to, 'join')
      this.board.passOn(to, 'dealing', this.#chosen)
    }
  }
}
