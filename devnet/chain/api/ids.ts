import type { routes } from '@lodestar/api'
import { ApiError } from '@lodestar/api/server'
import type { ForkPostElectra } from '@lodestar/params'
import type { CachedBeaconStateElectra } from '@lodestar/state-transition'
import type { BeaconChain } from '../beacon/chain.ts'
import type { StoredBlock } from '../beacon/store.ts'

type Meta = { readonly executionOptimistic: boolean; readonly finalized: boolean }

const isRoot = (id: string): boolean => /^0x[0-9a-f]{64}$/i.test(id)

function parseSlotId(id: string | number, kind: string): number {
  if (!/^\d+$/.test(String(id))) {
    throw new ApiError(
      400,
      `The ${kind} id is ${id}; expected head, genesis, finalized, justified, a slot or a root of 32 bytes in hex`,
    )
  }

  return Number(id)
}

function findNamedBlock(chain: BeaconChain, id: string): StoredBlock | undefined {
  if (id === 'head') return chain.head
  if (id === 'genesis') return chain.store.genesis
  if (id === 'finalized') return chain.finalized
  if (id === 'justified') return chain.justified
  return undefined
}

export function createMeta(chain: BeaconChain, slot: number): Meta {
  return { executionOptimistic: false, finalized: slot <= chain.finalized.slot }
}

/** Returns the name of a slot's fork, for the `version` of a response. */
export const getForkAt = (chain: BeaconChain, slot: number): ForkPostElectra =>
  chain.config.getForkName(slot) as ForkPostElectra

/**
 * Returns the block that a Beacon API block id names.
 * @throws ApiError 404 for an empty slot or an unknown root.
 */
export function resolveBlock(chain: BeaconChain, blockId: routes.beacon.BlockId): StoredBlock {
  const id = String(blockId)
  const block =
    findNamedBlock(chain, id) ??
    (isRoot(id) ? chain.store.byRoot(id.toLowerCase()) : chain.store.bySlot(parseSlotId(id, 'block')))
  if (block === undefined) throw new ApiError(404, `There is no block ${id}`)
  return block
}

/**
 * Returns the state that a Beacon API state id names. A name such as `head` means the post-state of that block. For an
 * empty slot, the previous state is advanced to it.
 * @throws ApiError 404 for future slots and pruned states.
 */
export function resolveState(
  chain: BeaconChain,
  stateId: routes.beacon.StateId,
): { state: CachedBeaconStateElectra; meta: Meta } {
  const id = String(stateId)
  const block = findNamedBlock(chain, id)
  if (block !== undefined)
    return { state: chain.states.advanced(block, block.slot), meta: createMeta(chain, block.slot) }

  if (isRoot(id)) {
    const state = chain.states.byRoot(id.toLowerCase())
    if (state === undefined) throw new ApiError(404, `There is no state with root ${id}`)
    return { state, meta: createMeta(chain, state.slot) }
  }

  const slot = parseSlotId(id, 'state')

  if (slot > Math.max(chain.clock.slot, chain.head.slot)) {
    throw new ApiError(404, `Slot ${slot} is in the future: it is slot ${chain.clock.slot} now`)
  }

  return { state: chain.states.at(slot), meta: createMeta(chain, slot) }
}
