import { OpenPoolsError } from '../../../client/errors.ts'

export type DkgRule =
  | 'BAD_JOIN_KEY'
  | 'BAD_DEALING_SHAPE'
  | 'BAD_COMMITMENT'
  | 'BAD_REVEAL_SHAPE'
  | 'BAD_CONSTANT_TERM'
  | 'BAD_PUBLIC_SHARE'
  | 'NOT_ENOUGH_QUALIFIED'
  | 'NOT_ENOUGH_RECEIVERS'
  | 'NOT_ENOUGH_REVEALED'
  | 'INCONSISTENT_RESULT'

/**
 * Names the rule of a key generation that a message breaks. `data.member` names the member.
 * - BAD_JOIN_KEY: the join key is no point
 * - BAD_DEALING_SHAPE: the dealing lacks something, or has too much
 * - BAD_COMMITMENT: a commitment is no point
 * - BAD_REVEAL_SHAPE: the reveal lacks something, or has too much
 * - BAD_CONSTANT_TERM: the proof for the constant term is wrong
 * - BAD_PUBLIC_SHARE: the proof for the public share is wrong
 * - NOT_ENOUGH_QUALIFIED: fewer good dealers than the threshold
 * - NOT_ENOUGH_RECEIVERS: fewer members than the threshold have all shares
 * - NOT_ENOUGH_REVEALED: fewer members than the threshold have revealed
 * - INCONSISTENT_RESULT: the public shares belong to no common key
 */
export class DkgError extends OpenPoolsError<DkgRule> {}
