import type { Hex, MemberIndex, ProducerId, PublicKey, Root } from '#common/ids.ts'
import { logFailure } from '#ethereum/background.ts'
import type { Dealing } from '../ports/ceremony.ts'
import type { DealingDispute } from '../ports/disputes.ts'
import { g1FromEip2537 } from '../protocol/bls/points.ts'
import { judgeComplaint } from '../protocol/dkg/complaint.ts'
import { checkDealing, countMembers, type PublicContext } from '../protocol/dkg/dealing.ts'
import { DkgError } from '../protocol/dkg/errors.ts'
import { computeComplaintDigest } from '../protocol/messages/ceremony.ts'
import type { ComplaintMessage, JoinMessage } from '../protocol/messages/ceremony-codec.ts'
import { hashPublicShares, packPublicShares } from '../protocol/messages/public-shares.ts'
import type { BulletinBoard } from './bulletin-board.ts'
import { type CeremonyRule, FaultLog } from './faults.ts'
import type { HashedDealing, StatementBodies } from './postings.ts'
import type { Ceremony, CeremonyPorts } from './types.ts'
import { VerificationBudget } from './verification-budget.ts'

type Ports = Pick<CeremonyPorts, 'log' | 'disputes' | 'verifyEcdsa'>

/**
 * Finds the members that break a rule of the ceremony, and reports the evidence to the `DkgDisputes` contract, which
 * judges it again and penalizes the culprit.
 *
 * Each dealer broadcasts a signed dealing: commitments to a polynomial, and an encrypted share for each receiver.
 * `inspect` finds the faults that everybody can see. A bad share is visible only to its receiver, which then publishes
 * a complaint that lets everybody decrypt this share. `judge` decides whether the dealer or the complainer is at fault.
 */
export class Blame {
  readonly faults = new FaultLog()
  readonly #ports: Ports
  readonly #ceremony: Pick<Ceremony, 'context' | 'members'>
  readonly #board: BulletinBoard<StatementBodies>
  /** The digests of the complaints that were judged. */
  readonly #judged = new Set<Root>()
  /** The faults for which a complaint was sent to the chain, as `member/rule`. */
  readonly #reported = new Set<string>()
  /**
   * Limits how many complaints are verified for each peer that sends or forwards them. The limit must not be per
   * author: a Byzantine author could exhaust its limit at some members with junk, and then issue a valid complaint.
   * Only the other members would convict the dealer, and the cluster would disagree on which dealings are acceptable.
   *
   * An honest peer stays within the limit, because it sends at most two complaints for each Byzantine dealer.
   */
  readonly #complaintBudget: VerificationBudget
  /** Caches `checkDealing`, because every new message leads to a check of all dealings. */
  readonly #flaws = new WeakMap<Dealing, DkgError | undefined>()
  #context: PublicContext | undefined

  constructor(ports: Ports, ceremony: Pick<Ceremony, 'context' | 'members'>, board: BulletinBoard<StatementBodies>) {
    const { context } = ceremony
    this.#ports = ports
    this.#ceremony = ceremony
    this.#board = board
    this.#complaintBudget = new VerificationBudget(countMembers(context))
    if (context.current === undefined) this.#context = { ...context, currentPublicShares: [] }
  }

  /**
   * Returns the public context of the attempt. In a rotation it is undefined until `setCurrentPublicShares` has
   * succeeded.
   */
  getContext(): PublicContext | undefined {
    return this.#context
  }

  /**
   * Sets the public shares of the current cluster. Returns false, and ignores them, unless they match the hash on the
   * chain.
   */
  setCurrentPublicShares(currentPublicShares: readonly PublicKey[]): boolean {
    const { context } = this.#ceremony
    if (hashPublicShares(currentPublicShares) !== context.current?.publicSharesHash) return false
    if (this.#context !== undefined) return true
    this.#context = { ...context, currentPublicShares }
    for (const dealer of this.#board.listAuthors()) this.inspect(dealer)
    this.#board.notifyWaiters()
    return true
  }

  /** Returns the member's signed join for the key to which a dealing encrypts its share. */
  findJoin(member: MemberIndex, dealing: Dealing): JoinMessage | undefined {
    return this.#board.getStatements('join', member).find(({ joinKey }) => joinKey === dealing.joinKeys[member - 1])
  }

  /** Returns whether this node has checked a dealing, and sees no fault in it. */
  isFlawless(dealing: Dealing): boolean {
    return this.#context !== undefined && this.#findFlaw(dealing) === undefined
  }

  /** Checks a dealer's dealings for faults that are visible without decryption, and reports them. */
  inspect(dealer: MemberIndex): void {
    for (const hashed of this.#board.getStatements('dealing', dealer)) {
      const flaw = this.#findFlaw(hashed.dealing)
      if (flaw === undefined) continue
      this.blame(dealer, 'BAD_DEALING', `dealt badly: ${flaw.message}`)

      // The contract judges only two of these faults: a commitment that is not a valid point, and a constant term
      // that is not the dealer's share.
      if (flaw.code === 'BAD_COMMITMENT') {
        this.#raise(dealer, hashed, {
          commitmentIndex: hashed.dealing.commitments.findIndex((commitment) => !isPoint(commitment)),
        })
      } else if (flaw.code === 'BAD_CONSTANT_TERM') {
        this.#raise(dealer, hashed, { publicShares: packPublicShares(this.#context?.currentPublicShares ?? []) })
      }
    }
  }

  /**
   * Records and logs that a member broke a rule. Returns false if that was known. `description` continues the sentence
   * "member 3 …".
   */
  blame(member: MemberIndex, rule: CeremonyRule, description: string): boolean {
    const fault = { member, rule, reason: `member ${member} ${description}` }
    if (!this.faults.add(fault)) return false

    const { context, members } = this.#ceremony
    this.#ports.log.warn('a member broke a ceremony rule', {
      pool: context.poolId,
      drawId: context.drawId,
      ...fault,
      producer: members[member - 1]?.id,
    })
    this.#board.notifyWaiters()
    return true
  }

  /**
   * Judges a complaint that the producer `from` has sent or forwarded.
   *
   * If the complaint convicts the dealer, this node rebroadcasts it together with the dealing. No other evidence is
   * needed, so all honest members convict the same dealers. A complaint about an unknown dealing can be dropped,
   * because an honest sender keeps rebroadcasting both messages.
   */
  judge(from: ProducerId, message: ComplaintMessage, bytes: Uint8Array): void {
    const { context, members } = this.#ceremony
    const { complaint, about, signature } = message
    const { dealer, member } = complaint
    const hashed = this.#board.getStatements('dealing', dealer).find(({ hash }) => hash === about)
    const address = members[member - 1]?.operator
    if (hashed === undefined || address === undefined || !this.#complaintBudget.has(from)) return

    const digest = computeComplaintDigest(context, complaint, about)
    if (this.#judged.has(digest)) return
    this.#complaintBudget.spend(from)
    if (!this.#ports.verifyEcdsa({ digest, signature, address })) return
    this.#judged.add(digest)

    const { guilty, fault } = judgeComplaint(context, hashed.dealing, complaint)
    const culprit = guilty === 'dealer' ? dealer : member
    const rule = guilty === 'dealer' ? 'BAD_SHARE' : 'FALSE_COMPLAINT'
    const description =
      guilty === 'dealer'
        ? `dealt a bad share to member ${member}: judged by its complaint (${fault})`
        : `complained falsely about member ${dealer} (${fault})`
    const isNewFault = this.blame(culprit, rule, description)
    if (isNewFault) this.faults.addComplaint({ member, dealer, guilty, fault })

    // `#reported` is tracked apart from `isNewFault`. The first complaint that proves a fault may be one that the
    // contract refuses, such as a dealer's complaint about its own dealing. A later complaint about the same fault must
    // still be sent to the contract, or the dealer would escape its penalty.
    const memberJoin = this.#findJoinForContract(member, hashed.dealing)?.signature
    const isNewEvidence = memberJoin !== undefined && !this.#reported.has(`${culprit}/${rule}`)

    if (guilty === 'dealer' && (isNewFault || isNewEvidence)) {
      this.#board.rebroadcastStatements('dealing', dealer)
      this.#board.rebroadcast(bytes)
    }

    if (!isNewEvidence) return
    this.#reported.add(`${culprit}/${rule}`)
    this.#raise(culprit, hashed, { complaint, signature, memberJoin })
  }

  /**
   * Returns the signed join of a complaining member, which the contract needs as evidence. Undefined if
   * `DkgDisputes.disputeDealing` would not judge the complaint: the member is not in the drawn cluster (its index is
   * above `size`), it is the same producer as the dealer, or this node lacks the join of either.
   */
  #findJoinForContract(member: MemberIndex, dealing: Dealing): JoinMessage | undefined {
    const { context, members } = this.#ceremony
    const isOwnDealing = members[member - 1]?.id === members[dealing.dealer - 1]?.id
    if (member > context.size || isOwnDealing) return undefined
    return this.findJoin(dealing.dealer, dealing) && this.findJoin(member, dealing)
  }

  #findFlaw(dealing: Dealing): DkgError | undefined {
    if (this.#context === undefined) return undefined
    if (!this.#flaws.has(dealing)) this.#flaws.set(dealing, findFlaw(this.#context, dealing))
    return this.#flaws.get(dealing)
  }

  /** Queues a dispute against `member`. Does nothing without the dealer's signed join, which the contract demands. */
  #raise(member: MemberIndex, { dealing, signature }: HashedDealing, against: DealingDispute['against']): void {
    const { context, members } = this.#ceremony
    const { poolId, attempt, drawId, size } = context
    const dealerJoin = this.findJoin(dealing.dealer, dealing)?.signature
    const ids = members.map(({ id }) => id)
    const guilty = ids[member - 1]
    if (guilty === undefined || dealerJoin === undefined) return

    const ceremony = { poolId, attempt, drawId, members: ids.slice(0, size), currentMembers: ids.slice(size), guilty }
    const { disputes, log } = this.#ports
    disputes
      .raise({ ...ceremony, dealing, dealingSignature: signature, dealerJoin, against })
      .catch(logFailure(log, 'queueing a dispute'))
  }
}

function findFlaw(context: PublicContext, dealing: Dealing): DkgError | undefined {
  try {
    checkDealing(context, dealing)
    return undefined
  } catch (error) {
    if (error instanceof DkgError) return error
    throw error
  }
}

function isPoint(point: Hex): boolean {
  try {
    g1FromEip2537(point)
    return true
  } catch {
    return false
  }
}
