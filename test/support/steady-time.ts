// Importing this file makes time stand still while this process gets no processor. Nodes in one
// process have real limits of a few seconds, such as that of a handshake. A busy machine would trip
// them. A process that only waits sees the usual time, so limits that a test wants to trip do trip.
import { syncBuiltinESMExports } from 'node:module'
import timers from 'node:timers/promises'

/** The clock is read at least this often, in ms. So a longer sleep was a stall. */
const BEAT_MS = 100
/** Steps up to this many ms count in full. */
const SHORT_STEP_MS = 2

const real = { now: performance.now.bind(performance), date: Date.now, setTimeout, clearTimeout }

function usageAt(time: number) {
  const { user, system } = process.threadCpuUsage()
  return { time, worked: (user + system) / 1_000, slept: performance.nodeTiming.idleTime }
}

let last = usageAt(real.now())
let lost = 0

/** Returns the ms in which this thread has worked or slept. */
function now(): number {
  const time = real.now()

  if (time - last.time > SHORT_STEP_MS) {
    const usage = usageAt(time)
    const counted = usage.worked - last.worked + Math.min(usage.slept - last.slept, BEAT_MS + SHORT_STEP_MS)
    lost += Math.max(0, time - last.time - Math.max(counted, SHORT_STEP_MS))
    last = usage
  }

  return time - lost
}

setInterval(now, BEAT_MS).unref()

/** A timer of Node that waits again for the time that a stall has taken. */
class Timer {
  readonly #fire: () => void
  readonly #ms: number
  #due = 0
  #timer: NodeJS.Timeout | undefined
  #hasRef = true

  constructor(fire: () => void, ms: number) {
    this.#fire = fire
    this.#ms = ms
    this.refresh()
  }

  refresh(): this {
    this.#due = now() + this.#ms
    return this.close().#wait(this.#ms)
  }

  close(): this {
    real.clearTimeout(this.#timer)
    return this
  }

  ref(): this {
    this.#hasRef = true
    this.#timer?.ref()
    return this
  }

  unref(): this {
    this.#hasRef = false
    this.#timer?.unref()
    return this
  }

  hasRef(): boolean {
    return this.#hasRef
  }

  #wait(ms: number): this {
    this.#timer = real.setTimeout(() => {
      const left = this.#due - now()
      if (left > 1) this.#wait(left)
      else this.#fire()
    }, ms)
    return this.#hasRef ? this : this.unref()
  }
}

performance.now = now

Date.now = () => {
  now()
  return real.date() - Math.floor(lost)
}

/** Node takes a longer time for 1 ms. */
const MAX_TIMER_MS = 2 ** 31 - 1
const createTimer = (fire: () => void, ms: number): Timer => new Timer(fire, ms > MAX_TIMER_MS ? 1 : ms)
/** Node lets either function end either kind of timer. */
const end = (timer?: Timer | NodeJS.Timeout): void =>
  timer instanceof Timer ? void timer.close() : real.clearTimeout(timer)
Object.assign(globalThis, {
  setTimeout: (fire: (...args: unknown[]) => void, ms = 0, ...args: unknown[]) => createTimer(() => fire(...args), ms),
  // Nodes count the ticks of an interval, to find connections that are dead.
  setInterval(fire: (...args: unknown[]) => void, ms = 0, ...args: unknown[]): Timer {
    const timer: Timer = createTimer(() => {
      timer.refresh()
      fire(...args)
    }, ms)
    return timer
  },
  clearTimeout: end,
  clearInterval: end,
})

AbortSignal.timeout = (ms) => {
  const controller = new AbortController()
  new Timer(
    () => controller.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError')),
    ms,
  ).unref()
  return controller.signal
}

const { setTimeout: sleep } = timers

timers.setTimeout = async <T>(ms = 0, value?: T, options?: Parameters<typeof sleep>[2]) => {
  const due = now() + ms
  do await sleep(Math.max(0, due - now()), undefined, options)
  while (due - now() > 1)
  return value as T
}

syncBuiltinESMExports()
