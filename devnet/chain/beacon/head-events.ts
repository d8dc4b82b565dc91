import { routes } from '@lodestar/api'
import { SLOTS_PER_EPOCH } from '@lodestar/params'
import { computeEpochAtSlot } from '@lodestar/state-transition'
import { toRootHex } from '@lodestar/utils'
import type { ChainView } from './chain-view.ts'
import { getAttesterDependentRoot } from './dependent-roots.ts'
import { hasSeparatePayloads } from './forks.ts'
import type { StoredBlock } from './store.ts'

const { EventType } = routes.events

/** Returns the events about a block that has just become the head (Beacon API, eventstream). */
export function createHeadEvents(
  chain: ChainView,
  block: StoredBlock,
  finalizedBefore: StoredBlock,
): routes.events.BeaconEvent[] {
  const state = chain.headState
  const epoch = computeEpochAtSlot(block.slot)
  const common = { slot: block.slot, block: block.rootHex, executionOptimistic: false }
  const head = { ...common, state: block.stateRootHex, epochTransition: block.slot % SLOTS_PER_EPOCH === 0 }
  const now = toRootHex(getAttesterDependentRoot(chain, state, epoch))
  const next = toRootHex(getAttesterDependentRoot(chain, state, epoch + 1))
  const payloadStatus = hasSeparatePayloads(state.config, block.slot) ? 'empty' : 'full'
  const data = { ...head, payloadStatus, currentEpochDependentRoot: now, nextEpochDependentRoot: next } as const
  const events: routes.events.BeaconEvent[] = [
    { type: EventType.block, message: common },
    { type: EventType.head, message: { ...head, previousDutyDependentRoot: now, currentDutyDependentRoot: next } },
    { type: EventType.headV2, message: { version: state.config.getForkName(block.slot), data } },
  ]
  const { finalized } = chain

  if (finalized !== finalizedBefore) {
    const { epoch: finalizedEpoch } = state.finalizedCheckpoint
    const message = {
      block: finalized.rootHex,
      state: finalized.stateRootHex,
      epoch: finalizedEpoch,
      executionOptimistic: false,
    }
    events.push({ type: EventType.finalizedCheckpoint, message })
  }

  return events
}
