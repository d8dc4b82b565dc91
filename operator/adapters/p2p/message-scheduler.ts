/**
 * Milliseconds of work before a pause. Timers and duties wait no longer than this, and one message.
 */
const TURN_MS = 5
/** Messages that may wait. Beyond this the oldest is handled at once. */
const MOST_WAITING = 512

/**
 * Handles messages in order, with pauses. After a busy moment many are there at a time, and
 * everything else would have to wait for the last one.
 */
export class MessageScheduler {
  readonly #waiting: (() => void)[] = []
  #endsAt: number | undefined

  do(work: () => void): void {
    const now = performance.now()
    if (this.#endsAt === undefined) {
      this.#endsAt = now + TURN_MS
      setImmediate(() => {
        this.#endsAt = undefined
      })
    }
    if (this.#waiting.length === 0 && now < this.#endsAt) {
      work()
      return
    }
    this.#waiting.push(work)
    if (this.#waiting.length === 1) setImmediate(() => this.#next())
    else if (this.#waiting.length > MOST_WAITING) this.#waiting.shift()?.()
  }

  /** Handles one message, then gives way to what follows from it. */
  #next(): void {
    const work = this.#waiting[0]
    try {
      work?.()
    } finally {
      this.#waiting.shift()
      if (this.#waiting.length > 0) setImmediate(() => this.#next())
    }
  }
}
