import { SLOTS_PER_EPOCH } from '@lodestar/params'
import { type CachedBeaconStateElectra, computeEpochAtSlot } from '@lodestar/state-transition'
import type { phase0 } from '@lodestar/types'

/** A block of the chain. Blocks are kept for good, serialized. A slot has at most one. */
export type StoredBlock = {
  readonly slot: number
  readonly root: Uint8Array
  readonly rootHex: string
  readonly parentRootHex: string
  readonly stateRootHex: string
  /**
   * Hash of the latest execution block that is canonical if this block is: its own payload or, from Gloas on, the
   * parent of its payload.
   */
  readonly executionHash: Uint8Array
  /** Hash of the payload that this block's bid commits to, from Gloas on (EIP-7732). */
  readonly payloadHash?: Uint8Array
  readonly header: phase0.SignedBeaconBlockHeader
  /** SSZ of the SignedBeaconBlock; null for genesis, which has none. */
  readonly bytes: Uint8Array | null
}

/** How many slots of states are kept even when they are older than the finalized one. */
const STATE_SLOTS = 32
/**
 * For this many earlier epochs the first and the last state are kept, because operators that were offline request old
 * duties.
 */
const STATE_EPOCHS = 64

/**
 * Keeps all blocks, the states since shortly before the finalized one, and two states of each of
 * the epochs before.
 */
export class Store {
  readonly #byRoot = new Map<string, StoredBlock>()
  /** In slot order. */
  readonly #chain: StoredBlock[] = []
  readonly #orphans = new Set<string>()
  /** Post-state by block root. */
  readonly #states = new Map<string, CachedBeaconStateElectra>()

  add(block: StoredBlock, state: CachedBeaconStateElectra): void {
    this.#byRoot.set(block.rootHex, block)
    this.#chain.push(block)
    this.#states.set(block.rootHex, state)
  }

  /** Makes the head's parent the head. The orphan can still be found by its root, as on a real node. */
  orphanHead(): void {
    this.#orphans.add(this.head.rootHex)
    this.#chain.pop()
  }

  isCanonical({ rootHex }: StoredBlock): boolean {
    return !this.#orphans.has(rootHex)
  }

  get genesis(): StoredBlock {
    return assertDefined(this.#chain[0], 'the genesis block')
  }

  get head(): StoredBlock {
    return assertDefined(this.#chain.at(-1), 'the genesis block')
  }

  byRoot(rootHex: string): StoredBlock | undefined {
    return this.#byRoot.get(rootHex)
  }

  bySlot(slot: number): StoredBlock | undefined {
    const block = this.atOrBefore(slot)
    return block?.slot === slot ? block : undefined
  }

  /** The last block that is not later than the slot. */
  atOrBefore(slot: number): StoredBlock {
    return this.#chain.findLast((block) => block.slot <= slot) ?? this.genesis
  }

  byParent(parentRootHex: string): StoredBlock | undefined {
    return this.#chain.findLast((block) => block.parentRootHex === parentRootHex)
  }

  byStateRoot(stateRootHex: string): StoredBlock | undefined {
    return this.#chain.findLast((block) => block.stateRootHex === stateRootHex)
  }

  /** The state after a block, or undefined if it has been pruned. */
  postState(rootHex: string): CachedBeaconStateElectra | undefined {
    return this.#states.get(rootHex)
  }

  /**
   * Drops the states before the finalized block, except those of the last slots, and the first and last of each epoch.
   */
  prune(finalizedSlot: number): void {
    const oldest = Math.min(finalizedSlot, this.head.slot - STATE_SLOTS)
    const oldestOfEpoch = oldest - STATE_EPOCHS * SLOTS_PER_EPOCH
    let previous: { readonly rootHex: string; readonly slot: number; readonly isFirst: boolean } | undefined

    // The map is in insertion order, which is slot order.
    for (const rootHex of this.#states.keys()) {
      const slot = this.#byRoot.get(rootHex)?.slot ?? 0

      if (this.#orphans.has(rootHex)) {
        if (slot < oldest) this.#states.delete(rootHex)
        continue
      }

      const isFirst = previous === undefined || computeEpochAtSlot(previous.slot) !== computeEpochAtSlot(slot)
      // `previous` is not the first state of its epoch, and not the last either, since this one is of the same epoch.
      const isBetween = previous !== undefined && !previous.isFirst && !isFirst
      if (previous !== undefined && (isBetween || previous.slot < oldestOfEpoch)) this.#states.delete(previous.rootHex)
      if (slot >= oldest) break
      previous = { rootHex, slot, isFirst }
    }
  }
}

function assertDefined<T>(value: T | undefined, what: string): T {
  if (value === undefined) throw new Error(`The store is empty: expected ${what}`)
  return value
}
