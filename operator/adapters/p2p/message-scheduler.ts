/** The shortest time slice in which messages are handled before yielding to the event loop. */
const MIN_SLICE_MS = 5
/** The limit for queued messages. Beyond it, the oldest is handled at once. */
const MAX_WAITING = 512

/** Runs `work` after the microtask queue has drained, within the same turn of the event loop. */
const afterPromises = (work: () => void): void => queueMicrotask(() => process.nextTick(work))

/**
 * Handles messages in order, and yields to the event loop between time slices. After a stall many messages arrive at
 * once, and timers would otherwise wait for the last of them. A slice lasts `share` times as long as the rest of the
 * event loop took before it, so that messages do not pile up in a busy process.
 */
export class MessageScheduler {
  readonly #waiting: (() => void)[] = []
  readonly #share: number
  #endsAt: number | undefined

  constructor(share = 1) {
    this.#share = share
  }

  schedule(work: () => void): void {
    const now = performance.now()
    const endsAt = this.#endsAt ?? this.#startSlice(now + MIN_SLICE_MS)

    if (this.#waiting.length === 0 && now < endsAt) {
      work()
      return
    }

    this.#waiting.push(work)
    if (this.#waiting.length === 1) this.#yield(now)
    else if (this.#waiting.length > MAX_WAITING) this.#waiting.shift()?.()
  }

  #startSlice(endsAt: number): number {
    this.#endsAt = endsAt
    setImmediate(() => {
      this.#endsAt = undefined
    })
    return endsAt
  }

  #yield(since: number): void {
    setImmediate(() => {
      const now = performance.now()
      this.#runNext(this.#startSlice(now + Math.max(MIN_SLICE_MS, this.#share * (now - since))))
    })
  }

  /** Handles one message, and lets its promise continuations run before the next. */
  #runNext(until: number): void {
    const work = this.#waiting[0]

    try {
      work?.()
    } finally {
      this.#waiting.shift()
      if (this.#waiting.length > 0) afterPromises(() => this.#continue(until))
    }
  }

  #continue(until: number): void {
    const now = performance.now()
    if (now < until) this.#runNext(until)
    else this.#yield(now)
  }
}
