import { setTimeout as delay } from 'node:timers/promises'

/** Milliseconds after which a test gives up waiting. Only a test that fails waits that long. */
export const TIMEOUT_MS = 180_000
const MIN_PAUSE_MS = 10
const MAX_PAUSE_MS = 200

/**
 * Polls a condition with a growing interval until it holds.
 * @throws Error with its name after `timeoutMs`.
 */
export async function until(
  what: string,
  condition: () => boolean | Promise<boolean>,
  timeoutMs = TIMEOUT_MS,
): Promise<void> {
  const begun = performance.now()

  while (!(await condition())) {
    const waited = performance.now() - begun
    if (waited > timeoutMs) throw new Error(`not within ${timeoutMs} ms: ${what}`)
    await delay(Math.min(MIN_PAUSE_MS + waited / 20, MAX_PAUSE_MS))
  }
}
