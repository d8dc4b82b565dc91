import type { Clock } from '#common/clock.ts'
import type { Milliseconds } from '#common/ids.ts'

/** A long timer looks at the clock this often. One that was set while the clock was years behind would wait for years. */
const MAX_DELAY_MS = 30_000
/** A timer that fires more than this much before its wall-clock time shows that the clock was set back. */
const CLOCK_STEP_MS = 1_000

/**
 * The system's wall clock. Its timers never fire early and do not keep the process alive. If the clock is set back,
 * they fire after the original delay.
 */
export const systemClock: Clock = {
  now: () => Date.now() as Milliseconds,
  at(time, callback) {
    let timer: NodeJS.Timeout

    const arm = (limitMs = Number.POSITIVE_INFINITY): void => {
      const remainingMs = Math.min(time - Date.now(), limitMs)
      timer =
        remainingMs > MAX_DELAY_MS
          ? setTimeout(() => arm(remainingMs - MAX_DELAY_MS), MAX_DELAY_MS)
          : setTimeout(fire, Math.max(0, remainingMs))
      timer.unref()
    }

    // `setTimeout` can fire a fraction of a millisecond early, and a slot must not begin before its time.
    const fire = (): void => {
      const remainingMs = time - Date.now()
      if (remainingMs > 0 && remainingMs < CLOCK_STEP_MS) arm()
      else callback()
    }

    arm()
    return () => clearTimeout(timer)
  },
}

/**
 * The clock for durations: timeouts, backoffs and rate limits. Unlike `Date.now()`, it does not jump when NTP or a user
 * sets the system clock. It starts at the Unix time of the process's start, in milliseconds, so callers can use the
 * timestamp 0 for "long ago".
 */
export const monotonicClock = { now: (): number => performance.timeOrigin + performance.now() }
