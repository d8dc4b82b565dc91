import type { Clock } from '#common/clock.ts'
import type { Epoch, Milliseconds, Slot } from '#common/ids.ts'
import { raceAbort } from '#common/time.ts'
import { getSlotAt, getSlotDurationMs, getSlotStartTime, type SlotSchedule } from '#ethereum/spec/slots.ts'

/** Converts between slots, epochs and this node's clock. */
export class SlotClock {
  readonly slotsPerEpoch: number
  readonly clock: Clock
  readonly #schedule: SlotSchedule

  constructor(clock: Clock, schedule: SlotSchedule) {
    this.clock = clock
    this.#schedule = schedule
    this.slotsPerEpoch = schedule.slotsPerEpoch
  }

  /** The length of the current slot, in milliseconds. */
  get slotMs(): number {
    return getSlotDurationMs(this.#schedule, this.clock.now())
  }

  /** Returns the current slot. Negative before genesis. */
  now(): number {
    return getSlotAt(this.#schedule, this.clock.now())
  }

  /** Returns the time at which a slot starts. Takes fractions too. */
  getStartTime(slot: number): Milliseconds {
    return getSlotStartTime(this.#schedule, slot)
  }

  getEpoch(slot: Slot): Epoch {
    return Math.floor(slot / this.slotsPerEpoch) as Epoch
  }

  isLastOfEpoch(slot: Slot): boolean {
    return slot % this.slotsPerEpoch === this.slotsPerEpoch - 1
  }
}

/**
 * Waits `ms` milliseconds.
 * @throws The result of `createError()` when the signal aborts.
 */
export function sleepOrThrow(clock: Clock, ms: number, signal: AbortSignal, createError: () => Error): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>()
  const cancel = clock.at((clock.now() + ms) as Milliseconds, resolve)
  return raceAbort(promise, signal, createError).finally(cancel)
}

/** Returns a signal that aborts with its parent or at a given time. `done` releases both. */
export function withDeadline(
  clock: Clock,
  time: Milliseconds,
  parent: AbortSignal,
): { readonly signal: AbortSignal; readonly done: () => void } {
  const controller = new AbortController()
  const abort = (): void => controller.abort()
  const cancel = clock.at(time, abort)
  if (parent.aborted) abort()
  parent.addEventListener('abort', abort, { once: true })

  const done = (): void => {
    cancel()
    parent.removeEventListener('abort', abort)
  }

  return { signal: controller.signal, done }
}
