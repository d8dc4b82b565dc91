import { getNextBackoff } from '#common/backoff.ts'
import { BoundedMap } from '#common/bounded-map.ts'
import type { Epoch } from '#common/ids.ts'

export const DELAY_EPOCHS = { first: 1, max: 64 }
/** Bounds the memory. Beyond it, the oldest entries are dropped. */
const MAX_ENTRIES = 10_000

/**
 * Exponential backoff for upkeep calls, by id and counted in epochs. After a failure, the action is delayed until the
 * next epoch, then for two epochs, then for four, and so on.
 */
export class Backoff {
  /** Whether `isDelayed` has held an action back. */
  hasDelayed = false
  readonly #delays: BoundedMap<string, { readonly until: number; readonly length: number }>

  /** @param parent shares its delays with this object, so that each run of a task can have its own `hasDelayed` */
  constructor(parent?: Backoff) {
    this.#delays = parent === undefined ? new BoundedMap(MAX_ENTRIES) : parent.#delays
  }

  isDelayed(id: string, epoch: Epoch): boolean {
    const isDelayed = epoch < (this.#delays.get(id)?.until ?? 0)
    this.hasDelayed ||= isDelayed
    return isDelayed
  }

  /**
   * Starts a delay of `length` epochs: by default twice the previous one, and 1 the first time. Callers begin the delay
   * before an attempt and `end` it on success, so that an attempt that throws is delayed too.
   */
  begin(id: string, epoch: Epoch, length = getNextBackoff(this.#delays.get(id)?.length ?? 0, DELAY_EPOCHS)): void {
    this.#delays.delete(id)
    this.#delays.set(id, { until: epoch + length, length: Math.min(length, DELAY_EPOCHS.max / 2) })
  }

  /** Cancels the last `begin`. Earlier failures still determine the length of the next delay. */
  undo(id: string): void {
    this.#delays.set(id, { until: 0, length: (this.#delays.get(id)?.length ?? 1) / 2 })
  }

  /** Resets the backoff after a success. */
  end(id: string): void {
    this.#delays.delete(id)
  }
}
