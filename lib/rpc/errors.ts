import { OpenPoolsError } from '#common/errors.ts'

/**
 * A request to an execution client has failed.
 * - UNREACHABLE: no connection, or refused with the HTTP status `data.status`
 * - TIMEOUT: no answer in time
 * - REFUSED: a JSON-RPC error; `data.revert` has the revert data, if any
 * - OTHER_CHAIN: another chain id or genesis than before
 * - BEHIND: the client lacks a block that was final before
 * - MALFORMED: JSON-RPC does not allow this answer
 * - WRONG_ENDPOINT: the URL leads to a beacon node, or redirects
 * - HISTORY_PRUNED: the client no longer has the blocks of the deployment, or old logs
 * - HELD_BACK: a transaction was not sent, as it would cost more than --max-gas-price or --daily-gas-budget allows
 */
export class ChainError extends OpenPoolsError<
  | 'UNREACHABLE'
  | 'TIMEOUT'
  | 'REFUSED'
  | 'OTHER_CHAIN'
  | 'BEHIND'
  | 'MALFORMED'
  | 'WRONG_ENDPOINT'
  | 'HELD_BACK'
  | 'HISTORY_PRUNED'
> {}

/** Returns whether an error says that the client no longer has an old block. */
export const isHistoryPruned = (error: unknown): boolean =>
  error instanceof ChainError && error.code === 'HISTORY_PRUNED'
