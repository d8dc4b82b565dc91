import { computeThreshold } from '#client/rules/cluster.ts'
import type { EcdsaSignature, MemberIndex } from '#common/ids.ts'
import type { ParticipationKind } from '../protocol/messages/participation.ts'
import {
  FULL_PARTICIPATION,
  type ParticipationReport,
  type SignedParticipation,
  type Vote,
} from '../protocol/messages/pay.ts'

/**
 * How many different participation lists this node signs at the request of one member. Each signature costs a record on
 * disk, so a Byzantine member must not be able to request any number.
 */
const INITIAL_VOTE_BUDGET = 8
/** The budget grows by one vote after this many blocks, so a member that restarts often is not shut out. */
const BLOCKS_PER_EXTRA_VOTE = 256

/**
 * Returns each member's participation, which is the part of a term's duties that it signed in time, in basis points.
 * Every member reports a value for every member, and the t-th lowest counts, where t is the signing threshold. A
 * missing report counts as full participation. So fewer than t Byzantine members cannot lower anybody's pay.
 */
export function computeAgreedParticipation(
  reports: readonly Pick<ParticipationReport, 'participation'>[],
  size: number,
): readonly number[] {
  return Array.from({ length: size }, (_, index) => {
    const values = Array.from(
      { length: size },
      (_, observer) => reports[observer]?.participation[index] ?? FULL_PARTICIPATION,
    )
    return values.sort((a, b) => a - b)[computeThreshold(size) - 1] ?? FULL_PARTICIPATION
  })
}

/** Signs and verifies statements about one term. */
export type ParticipationSigner = {
  sign(kind: ParticipationKind, participation: readonly number[]): Promise<EcdsaSignature>
  verify(kind: ParticipationKind, participation: readonly number[], vote: Vote): boolean
}

/** Returns whether the contract would accept a signed participation (`TermPay._verifyParticipation`). */
export function isValidParticipation(
  { participation, votes }: SignedParticipation,
  size: number,
  { verify }: Pick<ParticipationSigner, 'verify'>,
): boolean {
  return (
    participation.length === size &&
    votes.length === computeThreshold(size) &&
    votes.every((vote) => verify('Participation', participation, vote))
  )
}

export type AgreementOptions = {
  readonly size: number
  readonly self: MemberIndex
  /** The participation of each member, as this member has observed it. */
  readonly participation: readonly number[]
  /** Blocks for which this member waits for all reports. After them t reports are enough. */
  readonly timeoutBlocks: number
  readonly signer: ParticipationSigner
}

/**
 * Agrees on the participation by which a cluster splits its pay at the end of its term. The contract needs one list of
 * values that a threshold t of members have signed.
 *
 * Each member signs a report of what it has observed, and gossips all reports that it knows. A receiver replies with a
 * vote: its signature of the list that `computeAgreedParticipation` derives from those reports. It does not vote if the
 * sender has omitted a report that the receiver knows.
 *
 * There are no leaders and no rounds, and each member collects votes for itself. A Byzantine member can change the list
 * only by adding its own report, once, so the list settles. If several lists get t votes, the contract accepts only one
 * of them (docs/decisions/0055-participation-and-check-ins.md).
 */
export class Agreement {
  readonly #options: AgreementOptions
  /** The first report of each member. */
  readonly #reports = new Map<MemberIndex, ParticipationReport>()
  /** The participation for which this member has last requested votes, and the votes so far. */
  #ballot: { readonly participation: readonly number[]; readonly votes: Map<MemberIndex, EcdsaSignature> } | undefined
  /** This member's own votes, by the participation that they sign. */
  readonly #votes = new Map<string, Promise<EcdsaSignature>>()
  /** How much of its vote budget each member has used. */
  readonly #votesFor = new Map<MemberIndex, number>()
  /** Settles when this member's own report is signed. */
  #ownReport: Promise<void> | undefined
  #blocks = 0

  constructor(options: AgreementOptions) {
    this.#options = options
  }

  nextBlock(): void {
    this.#blocks += 1
  }

  /**
   * Opens a ballot for the participation computed from all known reports, and returns these reports to be broadcast.
   */
  async requestVotes(): Promise<readonly ParticipationReport[]> {
    await this.#signOwnReport()

    const { size, self } = this.#options
    const reports = [...this.#reports.values()].sort((a, b) => a.memberIndex - b.memberIndex)
    const participation = computeAgreedParticipation(reports, size)
    if (this.#ballot?.participation.join() !== participation.join()) this.#ballot = { participation, votes: new Map() }

    // Hold on to this ballot's votes: a concurrent call may replace `#ballot` while the signer is awaited.
    const { votes } = this.#ballot
    const own = await this.#voteFor(self, reports)
    if (own !== undefined) votes.set(self, own)
    return reports
  }

  /**
   * Stores the reports that a member has sent. Returns this member's vote for their result, unless one is forged or a
   * known one is missing.
   */
  async receiveReports(
    from: MemberIndex,
    reports: readonly ParticipationReport[],
  ): Promise<EcdsaSignature | undefined> {
    await this.#signOwnReport()
    if (!reports.every((report) => this.#isAuthentic(report))) return undefined
    for (const report of reports)
      if (!this.#reports.has(report.memberIndex)) this.#reports.set(report.memberIndex, report)
    // `#reports` now has an entry for every received report, so it is larger exactly if the sender has omitted one.
    return reports.length === this.#reports.size ? this.#voteFor(from, reports) : undefined
  }

  /** Counts a member's vote. Returns the signed participation once t members have voted for it. */
  addVote(vote: Vote): SignedParticipation | undefined {
    const { size, signer } = this.#options
    if (this.#ballot === undefined) return undefined

    const { participation, votes } = this.#ballot
    if (!votes.has(vote.memberIndex) && signer.verify('Participation', participation, vote))
      votes.set(vote.memberIndex, vote.signature)
    if (votes.size < computeThreshold(size)) return undefined

    const all = [...votes]
      .map(([memberIndex, signature]) => ({ memberIndex, signature }))
      .sort((a, b) => a.memberIndex - b.memberIndex)
    return { participation, votes: all.slice(0, computeThreshold(size)) }
  }

  /** Signs this member's own report, once. It must precede any vote, or that vote could omit the report. */
  #signOwnReport(): Promise<void> {
    const { self, participation, signer } = this.#options
    this.#ownReport ??= signer.sign('SeenParticipation', participation).then(
      (signature) => void this.#reports.set(self, { memberIndex: self, participation, signature }),
      (error: unknown) => {
        this.#ownReport = undefined
        throw error
      },
    )
    return this.#ownReport
  }

  #voteFor(member: MemberIndex, reports: readonly ParticipationReport[]): Promise<EcdsaSignature> | undefined {
    const { size, timeoutBlocks, signer } = this.#options
    // Wait for all reports at first: a missing one counts as full participation, which would favour absent members.
    if (reports.length < (this.#blocks < timeoutBlocks ? size : computeThreshold(size))) return undefined

    const participation = computeAgreedParticipation(reports, size)
    const cached = this.#votes.get(participation.join())
    const votesUsed = this.#votesFor.get(member) ?? 0
    if (cached !== undefined || votesUsed >= INITIAL_VOTE_BUDGET + Math.floor(this.#blocks / BLOCKS_PER_EXTRA_VOTE))
      return cached
    this.#votesFor.set(member, votesUsed + 1)

    const signature = signer.sign('Participation', participation)
    this.#votes.set(participation.join(), signature)
    signature.catch(() => this.#votes.delete(participation.join()))
    return signature
  }

  #isAuthentic({ participation, ...vote }: ParticipationReport): boolean {
    if (participation.length !== this.#options.size) return false

    const stored = this.#reports.get(vote.memberIndex)
    if (stored?.signature === vote.signature && stored.participation.join() === participation.join()) return true
    return this.#options.signer.verify('SeenParticipation', participation, vote)
  }
}
