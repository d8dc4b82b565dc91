import { setTimeout as sleep } from 'node:timers/promises'
import { getErrorMessage, OpenPoolsError } from '#common/errors.ts'
import type { Log } from '#common/log.ts'
import type { StatusBoard } from '../status/board.ts'

const MIN_BACKOFF_MS = 250
const MAX_BACKOFF_MS = 5_000
/** The codes of transient errors: a server is down, starting or busy. */
const TRANSIENT_CODES: ReadonlySet<string> = new Set([
  'UNREACHABLE',
  'TIMEOUT',
  'REFUSED',
  'NOT_FOUND',
  'BEHIND',
  'SYNCING',
  'MALFORMED',
  'MALFORMED_EVENT',
  'TOO_EARLY',
])

export type RetryOptions = {
  /** The subject of "waiting for …". */
  readonly what: string
  readonly board: StatusBoard
  readonly log: Log
}

/**
 * Retries `attempt` with exponential backoff while it fails with a transient error, and shows that error in the status.
 * @throws Any other error, or the signal's reason.
 */
export async function waitFor<T>(
  { what, board, log }: RetryOptions,
  attempt: () => Promise<T>,
  signal: AbortSignal,
): Promise<T> {
  let backoffMs = MIN_BACKOFF_MS
  board.enter(`waiting for ${what}`)
  for (;;) {
    try {
      return await attempt()
    } catch (error) {
      signal.throwIfAborted()
      if (!(error instanceof OpenPoolsError) || !TRANSIENT_CODES.has(error.code)) throw error
      board.enter(`waiting for ${what}: ${getErrorMessage(error)}`)
      log.warn(`waiting for ${what}`, { reason: getErrorMessage(error), retryInMs: backoffMs })
    }
    await sleep(backoffMs, undefined, { signal })
    backoffMs = Math.min(MAX_BACKOFF_MS, backoffMs * 2)
  }
}
