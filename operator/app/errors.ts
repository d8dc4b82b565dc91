import { OpenPoolsError } from '#common/errors.ts'

/**
 * Says why the operator cannot start, or why a command failed.
 * - NOT_REGISTERED: the contract does not know this operator key
 * - ALREADY_REGISTERED: the contract knows this operator key already
 * - OTHER_PRODUCER: the flags name different producers, or several
 * - OTHER_CHAIN: the endpoints serve different chains
 * - SYNCING: a client has not caught up yet, or the clock of this machine is wrong
 * - NO_ANSWER: nothing answers at a URL
 * - REFUSED: a contract refused the transaction
 * - DOPPELGANGER: another operator runs with the same keys
 * - OUT_OF_REACH: no other operator could dial the address
 * - SINGLE_USER: on a public network, the operator’s user could read the keys
 */
export class AppError extends OpenPoolsError<
  | 'NOT_REGISTERED'
  | 'ALREADY_REGISTERED'
  | 'OTHER_PRODUCER'
  | 'OTHER_CHAIN'
  | 'SYNCING'
  | 'NO_ANSWER'
  | 'REFUSED'
  | 'DOPPELGANGER'
  | 'OUT_OF_REACH'
  | 'SINGLE_USER'
> {}
