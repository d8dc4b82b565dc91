import type { ProducerId } from '#common/ids.ts'
import type { ChainFollower, ChainView } from '#contracts/ports.ts'

type Listener = Parameters<ChainFollower['onChange']>[0]

/** The chain listeners of each simulated node. Those of a killed process are not called. */
export class ChainListeners {
  readonly #listeners = new Map<ProducerId, Set<Listener>>()

  /** Returns the `onChange` of a node's follower. */
  createOnChange(id: ProducerId, isAlive: () => boolean): ChainFollower['onChange'] {
    return (listener) => {
      const guarded: Listener = (change) => {
        if (isAlive()) listener(change)
      }

      const listeners = this.#listeners.get(id) ?? new Set()
      this.#listeners.set(id, listeners.add(guarded))
      return () => listeners.delete(guarded)
    }
  }

  notify(id: ProducerId, view: ChainView): void {
    for (const listener of [...(this.#listeners.get(id) ?? [])]) listener(view)
  }
}
