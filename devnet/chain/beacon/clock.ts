import { setTimeout as sleep } from 'node:timers/promises'
import { SLOTS_PER_EPOCH } from '@lodestar/params'
import type { SlotChange } from '../options.ts'
import { getSlotAt, getSlotStartMs, type SlotTimes } from '../slot-times.ts'

/** The chain's wall clock. Times are unix milliseconds. */
export class Clock {
  readonly times: SlotTimes

  /** @param options.genesisTime unix seconds */
  constructor(options: {
    readonly genesisTime: number
    readonly slotSeconds: number
    readonly slotChanges?: readonly SlotChange[]
  }) {
    const { genesisTime, slotSeconds, slotChanges = [] } = options
    const changes = [{ epoch: 0, seconds: slotSeconds }, ...slotChanges]
    const lengths = changes.map(({ epoch, seconds }) => ({ slot: epoch * SLOTS_PER_EPOCH, ms: seconds * 1000 }))
    this.times = { genesisMs: genesisTime * 1000, lengths }
  }

  /** The current slot, or 0 before genesis. */
  get slot(): number {
    return getSlotAt(this.times, Date.now())
  }

  /** The length of the present slot. */
  get slotMs(): number {
    const { slot } = this
    return this.getSlotStartMs(slot + 1) - this.getSlotStartMs(slot)
  }

  getSlotStartMs(slot: number): number {
    return getSlotStartMs(this.times, slot)
  }

  /** Returns the timestamp of a slot's payload, in unix seconds. */
  getTimestamp(slot: number): number {
    return this.getSlotStartMs(slot) / 1000
  }

  /**
   * Runs Lodestar's state transition for a slot. Lodestar computes a payload's expected timestamp from a single slot
   * duration, so during the call its config gets the mean duration of all earlier slots.
   */
  withMeanLength<T>(config: { SLOT_DURATION_MS: number }, slot: number, transition: () => T): T {
    const atGenesis = config.SLOT_DURATION_MS
    config.SLOT_DURATION_MS = (this.getSlotStartMs(slot) - this.getSlotStartMs(0)) / slot

    try {
      return transition()
    } finally {
      config.SLOT_DURATION_MS = atGenesis
    }
  }

  /** Waits until a fraction of a slot has passed (0 is its start). Returns at once if that time is over. */
  async until(slot: number, fraction: number, signal: AbortSignal): Promise<void> {
    const time = this.getSlotStartMs(slot + fraction)
    // Timers may fire a millisecond early.
    for (let delay = time - Date.now(); delay > 0; delay = time - Date.now()) await sleep(delay, undefined, { signal })
  }
}
