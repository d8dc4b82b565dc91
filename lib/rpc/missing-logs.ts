// Tells a node that does not serve old logs from one that has failed for the moment. Only evidence counts: users who
// hear that logs are missing stop trying, and an unknown error is far more often an outage.
import { ChainError, isHistoryPruned } from './errors.ts'
import { findRpcError, isTransient } from './revert.ts'

/** "Method not found" (JSON-RPC), "method not supported" (EIP-1474) and "unsupported method" (EIP-1193). */
const REFUSED_METHOD_CODES: readonly unknown[] = [-32_601, -32_004, 4_200]
const REFUSED_METHOD_MESSAGES =
  /(invalid request|unsupported|unknown) method|(method|eth_getLogs)\S*( \S+)? (is |does )?(not (found|supported|allowed|available|whitelisted|exist)|disabled)/i
/** The HTTP statuses by which a hosted node refuses a method. */
const REFUSED_METHOD_STATUSES: readonly unknown[] = [403, 405]

/** The code of "pruned history unavailable" (EIP-4444). */
const PRUNED_CODE = 4_444
const PRUNED_MESSAGES =
  /prun(ed|ing)|\barchiv(e|al)\b|too old|(histor(y|ical)|old|ancient)\b.*(unavailable|expired|not (available|supported|kept))/i

/** Returns whether a node's error speaks of a limit, so that a smaller range may help. */
export const namesLimit = (thrown: unknown): boolean => /range|limit/i.test(String(findRpcError(thrown)?.message))

/** Returns whether a node or a wallet says that it does not offer a method at all. */
function isRefusedMethod(thrown: unknown): boolean {
  if (thrown instanceof ChainError && REFUSED_METHOD_STATUSES.includes(thrown.data.status)) return true

  const { code, message } = findRpcError(thrown) ?? {}
  // Some hosted nodes refuse a large range with the code of a missing method.
  if (isTransient(thrown) || namesLimit(thrown)) return false
  return REFUSED_METHOD_CODES.includes(code) || REFUSED_METHOD_MESSAGES.test(String(message))
}

/** Returns whether the failure of a read shows that the node does not serve old logs. */
export function lacksLogs(thrown: unknown): boolean {
  if (isHistoryPruned(thrown) || isRefusedMethod(thrown)) return true

  const { code, message } = findRpcError(thrown) ?? {}
  const isAboutState = thrown instanceof ChainError && thrown.data.method === 'eth_call'
  return !isAboutState && (code === PRUNED_CODE || PRUNED_MESSAGES.test(String(message)))
}

const MISSING_LOGS = 'This node does not serve old logs. Use one that keeps them.'

/** Creates the error for a node that refuses old logs. `cause` is its refusal. */
export const createRefusedLogsError = (cause: unknown): ChainError =>
  new ChainError('HISTORY_PRUNED', MISSING_LOGS, {}, { cause })

/**
 * Creates the error for an answer without a log that is known to exist, as a pruned node gives it.
 * @param check names that log
 */
export const createMissingLogsError = (check: string): ChainError =>
  new ChainError('HISTORY_PRUNED', MISSING_LOGS, { check })

/**
 * Creates the error for logs that contradict the contracts' state. A mistake in our replay would look the same.
 * @param check names what differs, such as "the bonds"
 */
export function createContradictionError(check: string): ChainError {
  const advice = 'Use a node that keeps old logs. If another node fails the same way, report a bug.'
  return new ChainError('HISTORY_PRUNED', `The node’s logs do not match its state (${check}). ${advice}`, { check })
}
