import { type CachedBeaconStateElectra, processSlots } from '@lodestar/state-transition'
import { toRootHex } from '@lodestar/utils'
import type { Store, StoredBlock } from './store.ts'

/** The requested state is too old, and has been pruned. */
export class PrunedStateError extends Error {
  constructor(slot: number) {
    super(`The state of slot ${slot} is older than the finalized one and has been pruned`)
    this.name = 'PrunedStateError'
  }
}

/** Size of the cache of states that were advanced over empty slots: the next slot's, and some that clients request. */
const ADVANCED_STATES = 8

/** The states of the chain: after each block, and advanced over the slots that follow it. */
export class States {
  readonly #store: Store
  /** In insertion order, so that the oldest is evicted first. */
  readonly #advanced = new Map<string, CachedBeaconStateElectra>()

  constructor(store: Store) {
    this.#store = store
  }

  /**
   * The state right after a block.
   * @throws PrunedStateError
   */
  after(block: StoredBlock): CachedBeaconStateElectra {
    const state = this.#store.postState(block.rootHex)
    if (state === undefined) throw new PrunedStateError(block.slot)
    return state
  }

  /**
   * Returns the state after a block, advanced over empty slots to a later one.
   * @throws PrunedStateError
   */
  advanced(block: StoredBlock, slot: number): CachedBeaconStateElectra {
    if (slot <= block.slot) return this.after(block)

    const key = `${block.rootHex}:${slot}`
    const cached = this.#advanced.get(key)
    if (cached !== undefined) return cached

    const state = processSlots(this.#findNearest(block, slot), slot) as CachedBeaconStateElectra
    this.#advanced.set(key, state)

    for (const oldest of this.#advanced.keys()) {
      if (this.#advanced.size <= ADVANCED_STATES) break
      this.#advanced.delete(oldest)
    }

    return state
  }

  /**
   * Returns the state at a slot: after its block, or the earlier state advanced to it.
   * @throws PrunedStateError
   */
  at(slot: number): CachedBeaconStateElectra {
    return this.advanced(this.#store.atOrBefore(slot), slot)
  }

  /** Finds a stored state by its root, also states that were advanced over empty slots. */
  byRoot(stateRootHex: string): CachedBeaconStateElectra | undefined {
    const block = this.#store.byStateRoot(stateRootHex)
    if (block !== undefined) return this.after(block)
    return [...this.#advanced.values()].find((state) => toRootHex(state.hashTreeRoot()) === stateRootHex)
  }

  #findNearest(block: StoredBlock, slot: number): CachedBeaconStateElectra {
    for (let earlier = slot - 1; earlier > block.slot; earlier--) {
      const state = this.#advanced.get(`${block.rootHex}:${earlier}`)
      if (state !== undefined) return state
    }

    return this.after(block)
  }
}
