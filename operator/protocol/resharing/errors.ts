import { OpenPoolsError } from '../../../client/errors.ts'

export type RotationRule = 'BAD_CONSTANT_TERM' | 'BAD_SHARE' | 'NOT_COVERED' | 'BAD_DEALERS' | 'OTHER_KEY'

/**
 * Names the rule of a rotation that a message breaks. `data.member` names the member.
 * - BAD_CONSTANT_TERM: the dealer deals another share than its own
 * - BAD_SHARE: the share does not fit the dealing
 * - NOT_COVERED: the dealing has no share for a member of the next cluster
 * - BAD_DEALERS: the dealers are not the agreed members of the present cluster
 * - OTHER_KEY: the message belongs to the rotation of another key
 */
export class RotationError extends OpenPoolsError<RotationRule> {}
