import { ApiError } from '@lodestar/api/server'
import { computeStartSlotAtEpoch } from '@lodestar/state-transition'
import type { FastifyRequest } from 'fastify'
import type { BeaconChain } from '../beacon/chain.ts'
import { resolveBlock, resolveState } from './ids.ts'

/**
 * Hides the history that a beacon node lacks as most people run it. It was synced from a checkpoint and has not
 * backfilled, so it has no earlier block, not even the checkpoint's parent. It keeps no state before the finalized one.
 */
export class Pruning {
  readonly #chain: BeaconChain
  /** The slot of the oldest block. Undefined until the first request, which is when this node syncs. */
  #checkpointSlot: number | undefined

  constructor(chain: BeaconChain) {
    this.#chain = chain
  }

  /** Starts over from the checkpoint that is finalized now, like a node whose database was deleted. */
  syncFromCheckpoint(): void {
    this.#checkpointSlot = this.#chain.finalized.slot
  }

  /** @throws ApiError 404 if the request needs a block or a state that this node does not have. */
  assertAvailable({ params, query }: FastifyRequest): void {
    const chain = this.#chain
    this.#checkpointSlot ??= chain.finalized.slot

    const { block_id: blockId, state_id: stateId, epoch } = params as Record<string, string | undefined>
    const { slot, parent_root: parentRoot } = query as Record<string, string | undefined>
    const blockSlots = [
      blockId === undefined ? undefined : resolveBlock(chain, blockId).slot,
      parentRoot === undefined ? undefined : chain.store.byParent(parentRoot.toLowerCase())?.slot,
      // With a state, the parameter only selects a committee.
      slot === undefined || stateId !== undefined ? undefined : Number(slot),
    ]
    const stateSlots = [
      stateId === undefined ? undefined : resolveState(chain, stateId).state.slot,
      // The duties of a past epoch come from its last state.
      epoch === undefined ? undefined : computeStartSlotAtEpoch(Number(epoch) + 1) - 1,
    ]
    if (isAnyBefore(blockSlots, this.#checkpointSlot))
      throw new ApiError(404, `This node has no blocks before its checkpoint of slot ${this.#checkpointSlot}`)
    if (isAnyBefore(stateSlots, chain.finalized.slot))
      throw new ApiError(404, `This node has no states before the finalized one of slot ${chain.finalized.slot}`)
  }
}

const isAnyBefore = (slots: readonly (number | undefined)[], oldest: number): boolean =>
  slots.some((slot) => slot !== undefined && slot < oldest)
