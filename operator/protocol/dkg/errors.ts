import { OpenPoolsError } from '#common/errors.ts'

export type DkgRule =
  | 'BAD_JOIN_KEY'
  | 'BAD_DEALING_SHAPE'
  | 'BAD_COMMITMENT'
  | 'BAD_CONSTANT_TERM'
  | 'BAD_PROOF'
  | 'BAD_DEALERS'
  | 'NOT_SIGNED'
  | 'OTHER_KEY'

/**
 * Names the rule of a ceremony that a message breaks. `data.member` names the member.
 * - BAD_JOIN_KEY: the join key is not a valid point
 * - BAD_DEALING_SHAPE: the dealing lacks something, or has too much
 * - BAD_COMMITMENT: a commitment is not a valid point
 * - BAD_CONSTANT_TERM: the dealer of a rotation deals another share than its own
 * - BAD_PROOF: the dealer does not prove that it knows its constant term, or the secret of its join key
 * - BAD_DEALERS: the dealings are not those of t different dealers
 * - NOT_SIGNED: a join or a dealing is not signed by its member
 * - OTHER_KEY: the public shares are not those of the current cluster
 */
export class DkgError extends OpenPoolsError<DkgRule> {}
