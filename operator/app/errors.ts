import { OpenPoolsError } from '#common/errors.ts'

/**
 * Says why the operator cannot start, or why a command failed.
 * - NOT_REGISTERED: the contract does not know this operator key
 * - ALREADY_REGISTERED: the contract knows this operator key already
 * - OTHER_PRODUCER: the flags name different producers, or several
 * - NOT_OWNER: the key or the address that was given is not the bond’s owner
 * - NOT_PROPOSED: the account that is to accept a bond is not its proposed owner
 * - OWNER_CHANGED: the saved owner no longer owns the bond. If you did not change that, the owner’s key may be stolen
 * - HAS_LEFT: the producer has left, so nothing can be added to its bond
 * - KEYS_CHANGED: the keys changed while a command was reading them. The signer may be compromised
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
  | 'NOT_OWNER'
  | 'NOT_PROPOSED'
  | 'OWNER_CHANGED'
  | 'HAS_LEFT'
  | 'KEYS_CHANGED'
  | 'OTHER_CHAIN'
  | 'SYNCING'
  | 'NO_ANSWER'
  | 'REFUSED'
  | 'DOPPELGANGER'
  | 'OUT_OF_REACH'
  | 'SINGLE_USER'
> {}
