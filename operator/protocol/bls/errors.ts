import { OpenPoolsError } from '#common/errors.ts'

export type BlsErrorCode =
  | 'NO_NATIVE_BACKEND'
  | 'BAD_POINT'
  | 'BAD_SCALAR'
  | 'BAD_INDEX'
  | 'TOO_FEW_PARTIALS'
  | 'BAD_PARTIAL'

/**
 * Says why a value is not a valid BLS12-381 object.
 * - NO_NATIVE_BACKEND: the native BLS library does not work on this machine
 * - BAD_POINT: the bytes are not a point of the subgroup
 * - BAD_SCALAR: the bytes are not a number below the group order
 * - BAD_INDEX: member indices are out of range, or not distinct
 * - TOO_FEW_PARTIALS: fewer signatures than the threshold
 * - BAD_PARTIAL: the partial signature of a member is not a valid point
 */
export class BlsError extends OpenPoolsError<BlsErrorCode> {}
