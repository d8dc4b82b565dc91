import { BoundedMap } from '../core/bounded-map.ts'
import type { Epoch } from '../core/ids.ts'

/** Epochs of the longest rest. */
const LONGEST = 64
/** Entries above this number are forgotten, the oldest first. */
const MOST = 10_000

/**
 * Remembers what was tried in vain. It rests until the next epoch, then for two epochs, then for
 * four, and so on.
 */
export class Rests {
  readonly #rests = new BoundedMap<string, { readonly until: number; readonly length: number }>(MOST)

  isResting(id: string, epoch: Epoch): boolean {
    return epoch < (this.#rests.get(id)?.until ?? 0)
  }

  begin(id: string, epoch: Epoch, length = 2 * (this.#rests.get(id)?.length ?? 0.5)): void {
    this.#rests.delete(id)
    this.#rests.set(id, { until: epoch + length, length: Math.min(length, LONGEST / 2) })
  }

  /** Takes the last `begin` back. Earlier tries still count for the length of the next rest. */
  undo(id: string): void {
    this.#rests.set(id, { until: 0, length: (this.#rests.get(id)?.length ?? 1) / 2 })
  }

  end(id: string): void {
    this.#rests.delete(id)
  }
}
