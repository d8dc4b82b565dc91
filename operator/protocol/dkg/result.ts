import type { MemberIndex } from '../../../client/ids.ts'
import type { CeremonyResult, Reveal } from '../../core/ports/ceremony.ts'
import type { G1 } from '../bls/backend.ts'
import { g1ToCompressed, sumPoints } from '../bls/points.ts'
import { evaluateCommitments, haveDegreeBelow, type IndexedPoint, interpolate, interpolateAt, sumCommitments } from '../bls/polynomials.ts'
import { checkDealing } from './dealing.ts'
import { DkgError } from './errors.ts'
import { type RevealedPoints, verifyReveal } from './reveal.ts'
import { dealingOf, type Qualified, receiversOf, type Transcript, transcriptOf, transcriptRootOf } from './transcript.ts'

/** A ceremony after the reveals. t members or more have revealed. */
export type Revealed = Qualified & { readonly reveals: readonly Reveal[] }

/** The polynomials of the good dealers, each and their sum, as commitments in base H. */
export type Polynomials = { readonly each: ReadonlyMap<MemberIndex, readonly G1[]>; readonly sum: readonly G1[] }

/**
 * Checks the good dealings. t members must have dealt, and t must have a share of each. Throws
 * `DkgError`.
 */
export function polynomialsOf(ceremony: Qualified): Polynomials {
  const { context, dealings, qualified } = ceremony
  if (qualified.length < context.threshold) {
    throw new DkgError('NOT_ENOUGH_QUALIFIED', `expected ${context.threshold} qualified dealers, got ${qualified.length}`)
  }
  const each = new Map(
    qualified.map((dealer) => {
      const dealing = dealingOf(dealings, dealer)
      return [dealer, checkDealing(dealing, context, dealing.joinKeys)]
    }),
  )
  const receivers = receiversOf(transcriptOf(ceremony)).length
  if (receivers < context.threshold) {
    throw new DkgError(
      'NOT_ENOUGH_RECEIVERS',
      `expected shares of every qualified dealing for ${context.threshold} members, got ${receivers}`,
    )
  }
  return { each, sum: sumCommitments([...each.values()]) }
}

/** Checks a member's reveal. Throws `DkgError`. */
export function openReveal(context: Qualified['context'], { each, sum }: Polynomials, reveal: Reveal): RevealedPoints {
  const { member } = reveal
  return verifyReveal(reveal, { context, commitment: each.get(member)?.[0], committed: evaluateCommitments(sum, member) })
}

/**
 * Returns the group key, the public shares in the order of places, and the transcript root. What
 * some members have not revealed follows from t others. Throws `DkgError`.
 */
export function resultFrom(
  context: Qualified['context'],
  transcript: Transcript,
  points: ReadonlyMap<MemberIndex, RevealedPoints>,
): CeremonyResult {
  const known = new Map([...points].map(([member, { publicShare }]) => [Number(member), publicShare]))
  const enough: readonly IndexedPoint[] = [...known].slice(0, context.threshold).map(([index, point]) => ({ index, point }))
  if (enough.length < context.threshold) {
    throw new DkgError('NOT_ENOUGH_REVEALED', `expected ${context.threshold} members to reveal, got ${enough.length}`)
  }
  const constantTerms = [...points.values()].flatMap(({ constantTerm }) => (constantTerm === null ? [] : [constantTerm]))
  const groupKey = constantTerms.length === transcript.qualified.length ? sumPoints(constantTerms) : interpolate(enough)
  const publicShares = Array.from({ length: context.size }, (_, i) => known.get(i + 1) ?? interpolateAt(enough, i + 1))
  if (groupKey.isZero() || !haveDegreeBelow(context.threshold, [groupKey, ...publicShares])) {
    throw new DkgError('INCONSISTENT_RESULT', 'expected public shares on one polynomial through the group key')
  }
  return {
    groupKey: g1ToCompressed(groupKey),
    publicShares: publicShares.map(g1ToCompressed),
    transcriptRoot: transcriptRootOf(context, transcript),
  }
}

/** Checks everything, and returns the result. Throws `DkgError`. */
export function resultOf(revealed: Revealed): CeremonyResult {
  const { context, reveals } = revealed
  const polynomials = polynomialsOf(revealed)
  const points = new Map(reveals.map((reveal) => [reveal.member, openReveal(context, polynomials, reveal)]))
  return resultFrom(context, transcriptOf(revealed), points)
}
