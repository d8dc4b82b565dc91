import type { Hex } from '../../../client/ids.ts'
import type { AttemptName, Reveal } from '../../core/ports/ceremony.ts'
import type { G1 } from '../bls/backend.ts'
import { type DleqStatement, verifyDleq } from '../bls/dleq.ts'
import { G, H } from '../bls/generators.ts'
import { g1FromEip2537 } from '../bls/points.ts'
import { bindingOf } from './context.ts'
import { DkgError } from './errors.ts'

/** The claim that G^{f(0)} belongs to the constant term that the dealer committed to. */
export function constantTermStatement(context: AttemptName, dealer: number, commitment: G1, point: G1): DleqStatement {
  const pairs = [[H, commitment] as const, [G, point] as const]
  return { label: 'open-pools/dkg/constant-term', binding: bindingOf(context, dealer), pairs }
}

/** The claim that G^{x} belongs to the share that the good dealings gave a member. */
export function publicShareStatement(context: AttemptName, member: number, committed: G1, point: G1): DleqStatement {
  const pairs = [[H, committed] as const, [G, point] as const]
  return { label: 'open-pools/dkg/public-share', binding: bindingOf(context, member), pairs }
}

/** The points that a reveal proves. */
export type RevealedPoints = { readonly constantTerm: G1 | null; readonly publicShare: G1 }

/**
 * Checks a member's reveal. `commitment` is that to its constant term, undefined if it is no good
 * dealer. `committed` is the sum of all polynomials at its number, in base H. Throws `DkgError`.
 */
export function verifyReveal(
  reveal: Reveal,
  against: { readonly context: AttemptName; readonly commitment: G1 | undefined; readonly committed: G1 },
): RevealedPoints {
  const { member } = reveal
  const { context, commitment, committed } = against
  if ((reveal.constantTerm !== null) !== (commitment !== undefined)) {
    throw new DkgError('BAD_REVEAL_SHAPE', `expected member ${member} to reveal a constant term just when it is a qualified dealer`, {
      member,
    })
  }
  const publicShare = pointOf(reveal.publicShare.point, member)
  if (!verifyDleq(publicShareStatement(context, member, committed, publicShare), reveal.publicShare.proof)) {
    throw new DkgError('BAD_PUBLIC_SHARE', `the proof of member ${member} for its public share does not hold`, { member })
  }
  if (reveal.constantTerm === null || commitment === undefined) return { constantTerm: null, publicShare }
  const constantTerm = pointOf(reveal.constantTerm.point, member)
  if (!verifyDleq(constantTermStatement(context, member, commitment, constantTerm), reveal.constantTerm.proof)) {
    throw new DkgError('BAD_CONSTANT_TERM', `the proof of member ${member} for its constant term does not hold`, { member })
  }
  return { constantTerm, publicShare }
}

function pointOf(hex: Hex, member: number): G1 {
  try {
    return g1FromEip2537(hex)
  } catch (cause) {
    throw new DkgError('BAD_REVEAL_SHAPE', `expected member ${member} to reveal valid points`, { member }, { cause })
  }
}
