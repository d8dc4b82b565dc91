import { getNextBackoff } from '#common/backoff.ts'

/** How many calls the client executes at a time for this operator. */
const MAX_CONCURRENT_CALLS = 2
/** The first delay after a timeout. The client may still be executing the call that timed out. */
const BACKOFF_MS = { first: 4_000, max: 60_000 }

/**
 * Protects a slow execution client from overload. At most two calls run at a time, and after a timeout all calls back
 * off exponentially. Otherwise retries would pile up behind calls whose results nobody awaits any more. The delays have
 * jitter, so that operators that share a client do not retry together.
 */
export class CallQueue {
  readonly #random: () => number
  #running = 0
  #backoffMs = 0
  #pausedUntil = 0
  readonly #waiting = new Set<() => void>()

  constructor(random: () => number = Math.random) {
    this.#random = random
  }

  /**
   * Runs one call when it is its turn. `isTimeout` says whether an error is a timeout.
   * @throws The call's error, or the signal's reason.
   */
  async run<T>(work: () => Promise<T>, isTimeout: (error: unknown) => boolean, signal?: AbortSignal): Promise<T> {
    await this.#acquire(signal)

    try {
      const answer = await work()
      this.#backoffMs = 0
      return answer
    } catch (error) {
      if (isTimeout(error)) this.#backOff()
      else this.#backoffMs = 0
      throw error
    } finally {
      this.#running -= 1
      this.#wake()
    }
  }

  async #acquire(signal?: AbortSignal): Promise<void> {
    for (;;) {
      signal?.throwIfAborted()

      const pauseMs = this.#pausedUntil - performance.now()

      if (pauseMs <= 0 && this.#running < MAX_CONCURRENT_CALLS) {
        this.#running += 1
        return
      }

      await new Promise<void>((resolve) => {
        const timer = pauseMs > 0 ? setTimeout(done, pauseMs) : undefined
        const waiting = this.#waiting

        function done(): void {
          clearTimeout(timer)
          waiting.delete(done)
          signal?.removeEventListener('abort', done)
          resolve()
        }

        waiting.add(done)
        signal?.addEventListener('abort', done)
      })
    }
  }

  #backOff(): void {
    this.#backoffMs = getNextBackoff(this.#backoffMs, BACKOFF_MS)
    this.#pausedUntil = performance.now() + this.#backoffMs * (0.5 + this.#random())
  }

  #wake(): void {
    for (const done of [...this.#waiting]) done()
  }
}
