import type { Clock } from './clock.ts'
import type { Milliseconds } from './ids.ts'

/**
 * Resolves after `afterMs` milliseconds.
 * @throws The signal's reason when it aborts.
 */
export function sleep(clock: Clock, afterMs: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal.aborted) {
      reject(signal.reason)
      return
    }

    const abort = (): void => {
      cancel()
      reject(signal.reason)
    }

    const cancel = clock.at((clock.now() + afterMs) as Milliseconds, () => {
      signal.removeEventListener('abort', abort)
      resolve()
    })
    signal.addEventListener('abort', abort, { once: true })
  })
}

/**
 * Settles like the promise, unless the signal aborts first.
 * @throws The result of `failure()`, or the signal's reason, when the signal aborts.
 */
export function raceAbort<T>(
  promise: Promise<T>,
  signal: AbortSignal | undefined,
  failure = (): Error => signal?.reason,
): Promise<T> {
  if (signal === undefined) return promise
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(failure())

    if (signal.aborted) {
      // Nobody waits for the promise any more, so its failure is ignored.
      promise.catch(() => undefined)
      return onAbort()
    }

    signal.addEventListener('abort', onAbort, { once: true })
    void promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort))
  })
}

/**
 * Returns whether `ms` milliseconds have passed between two readings of the wall clock. It also returns true if `since`
 * is at least `ms` later than `now`, which means that the clock was set back in between. Otherwise the caller would
 * wait until the clock has caught up with `since` again.
 */
export const hasElapsed = (since: number, now: number, ms: number): boolean => Math.abs(now - since) >= ms
