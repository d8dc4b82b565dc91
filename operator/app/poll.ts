import { setTimeout as sleep } from 'node:timers/promises'
import { getErrorMessage } from '#common/errors.ts'
import type { Log } from '#common/log.ts'
import { logFailure, trackTask } from '#ethereum/background.ts'

const POLL_INTERVAL_MS = 60_000

type PollOptions<T> = { readonly what: string; readonly read: () => Promise<T>; readonly log: Log }

/**
 * Calls `read` once a minute until the signal aborts, and logs its failures. Returns a getter for the last result,
 * which is undefined before the first.
 */
export function pollEachMinute<T>({ what, read, log }: PollOptions<T>, signal: AbortSignal): () => T | undefined {
  let latest: T | undefined

  const poll = async (): Promise<void> => {
    while (!signal.aborted) {
      try {
        latest = await trackTask({ log, name: `reading ${what}`, isOptional: true, signal }, read)
      } catch (error) {
        if (!signal.aborted) log.warn(`cannot read ${what}`, { reason: getErrorMessage(error) })
      }

      await sleep(POLL_INTERVAL_MS, undefined, { signal }).catch(() => undefined)
    }
  }

  poll().catch(logFailure(log, `following ${what}`, signal))
  return () => latest
}
