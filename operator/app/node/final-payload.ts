import { getErrorMessage } from '#common/errors.ts'
import type { Root } from '#common/ids.ts'
import { type Log, silentLog } from '#common/log.ts'
import { trackTask } from '#ethereum/background.ts'
import { isUnreadable } from '#ethereum/beacon/unreadable.ts'
import type { GetFinalizedPayload } from '#ethereum/execution/finality.ts'
import { BeaconError } from '#ethereum/ports/beacon.ts'
import type { BeaconHub } from './beacon-hub.ts'

/**
 * Returns a function that reads the payload hash of the last finalized beacon block. While the beacon node is
 * down, or its blocks cannot be decoded, it returns the last known one.
 */
export function createFinalPayload(
  beacon: Pick<BeaconHub, 'latest' | 'getFinality' | 'getPayloadHash'>,
  log: Log = silentLog,
): GetFinalizedPayload {
  let known: { readonly block: Root; readonly payload: Root } | undefined

  async function refresh(signal?: AbortSignal): Promise<void> {
    const event = beacon.latest().finalized
    const { epoch, root: block } =
      event === undefined ? (await beacon.getFinality(signal)).finalized : { epoch: event.epoch, root: event.block }
    // Epoch 0 means that the chain has not finalized yet, and the checkpoint then names no block.
    if (epoch === 0 || block === known?.block) return

    const payload = await beacon.getPayloadHash(block, signal)
    // After a sync from a checkpoint, nodes lack this block for a while.
    if (payload === undefined)
      throw new BeaconError('NOT_FOUND', `the beacon node does not have the finalized block ${block} yet`, { block })
    known = { block, payload }
  }

  return async (signal) => {
    const task = { log, name: 'reading the finalized beacon block', signal }
    await trackTask(task, () => refresh(signal)).catch((error: unknown) => {
      // If only a newer release can read the chain's blocks, waiting for one would keep a restarted operator from following
      // the head for good. It stays with the finalized state that it has stored.
      if (known === undefined && !isUnreadable(getErrorMessage(error))) throw error
    })
    return known?.payload
  }
}
