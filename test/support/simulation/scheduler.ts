import type { Clock } from '#common/clock.ts'
import type { Milliseconds } from '#common/ids.ts'

type Event = { readonly time: number; readonly order: number; readonly isQuiet: boolean; run: (() => void) | undefined }

/** Events after which Node's own loop gets a turn: for the limits of tests, for signals, and to report rejections. */
const EVENTS_PER_TURN = 256

/** Virtual time: events in order of time, then of creation. Between two events every pending promise runs to its end. */
export class Scheduler {
  readonly #heap: Event[] = []
  readonly #held = new Set<Promise<unknown>>()
  #now: number
  #order = 0
  #events = 0

  constructor(start: number) {
    this.#now = start
  }

  get now(): number {
    return this.#now
  }

  /** Runs a callback at a time. Returns a function that cancels it. */
  at(time: number, run: () => void): () => void {
    const event: Event = { time: Math.max(time, this.#now), order: this.#order++, isQuiet: false, run }
    this.#push(event)

    return () => {
      event.run = undefined
    }
  }

  /**
   * Like `at`, for a callback that touches no promise. Microtasks are not awaited after it, which is ten times faster.
   */
  quietlyAt(time: number, run: () => void): void {
    this.#push({ time: Math.max(time, this.#now), order: this.#order++, isQuiet: true, run })
  }

  /** Stops virtual time until this real work, such as disk I/O or a key derivation, is done. */
  hold<T>(work: Promise<T>): Promise<T> {
    const release = (): boolean => this.#held.delete(done)
    const done: Promise<unknown> = work.then(release, release)
    this.#held.add(done)
    return work
  }

  /** Runs until a time, or until `isDone` after some event. */
  async run(until: number, isDone: () => boolean): Promise<void> {
    await this.#settle()

    for (let event = this.#pop(); event !== undefined; event = this.#pop()) {
      if (event.time > until) {
        this.#push(event)
        return
      }

      if (event.run === undefined) continue
      this.#now = event.time
      event.run()
      if (event.isQuiet) continue
      await (++this.#events % EVENTS_PER_TURN === 0 ? settle() : drain())
      if (this.#held.size > 0) await this.#settle()
      if (isDone()) return
    }
  }

  async #settle(): Promise<void> {
    await settle()

    while (this.#held.size > 0) {
      await Promise.all(this.#held)
      await settle()
    }
  }

  #push(event: Event): void {
    const heap = this.#heap
    let at = heap.push(event) - 1

    while (at > 0) {
      const parent = (at - 1) >> 1
      const above = heap[parent]
      if (above === undefined || before(above, event)) break
      heap[at] = above
      at = parent
    }

    heap[at] = event
  }

  #pop(): Event | undefined {
    const heap = this.#heap
    const first = heap[0]
    const last = heap.pop()
    if (first === undefined || last === undefined || heap.length === 0) return first

    let at = 0

    for (;;) {
      const left = heap[2 * at + 1]
      const right = heap[2 * at + 2]
      if (left === undefined) break

      const child = right !== undefined && before(right, left) ? right : left
      if (before(last, child)) break
      heap[at] = child
      at = child === left ? 2 * at + 1 : 2 * at + 2
    }

    heap[at] = last
    return first
  }
}

function before(a: Event, b: Event): boolean {
  return a.time < b.time || (a.time === b.time && a.order < b.order)
}

/** All microtasks run before an immediate does. */
function settle(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve))
}

/**
 * Like `settle`, but faster, because it skips a turn of the event loop. It works only if called from a microtask: Node
 * then runs the `nextTick` callback after the last microtask.
 */
function drain(): Promise<void> {
  return new Promise((resolve) => process.nextTick(resolve))
}

/** A process's clock, which may be behind: `stop` ends its timers, as its death would. */
export class ProcessClock implements Clock {
  readonly #scheduler: Scheduler
  readonly #behindMs: number
  #alive = true

  constructor(scheduler: Scheduler, behindMs = 0) {
    this.#scheduler = scheduler
    this.#behindMs = behindMs
  }

  now(): Milliseconds {
    return (this.#scheduler.now - this.#behindMs) as Milliseconds
  }

  at(time: Milliseconds, callback: () => void): () => void {
    return this.#scheduler.at(time + this.#behindMs, () => {
      if (this.#alive) callback()
    })
  }

  stop(): void {
    this.#alive = false
  }
}
