import type { Root } from '#common/ids.ts'
import { type Log, silentLog } from '#common/log.ts'
import { trackTask } from '#ethereum/background.ts'
import type { GetFinalizedPayload } from '#ethereum/execution/finality.ts'
import type { Rpc } from '#ethereum/execution/rpc.ts'
import { BeaconError } from '#ethereum/ports/beacon.ts'
import { getSlotStartTime } from '#ethereum/spec/slots.ts'
import { isUndecodable } from '#ethereum/spec/unreadable.ts'
import type { BeaconHub } from './beacon-hub.ts'

type Beacon = Pick<BeaconHub, 'spec' | 'latest' | 'getFinality' | 'getHeader' | 'getPayloadHash'>

/**
 * Returns a function that reads the payload hash of the last finalized beacon block. While the beacon node is
 * down, it returns the last known one.
 * @param rpc is asked only if that block cannot be decoded
 */
export function createFinalPayload(
  beacon: Beacon,
  rpc: Pick<Rpc, 'getBlock'>,
  log: Log = silentLog,
): GetFinalizedPayload {
  let decodedBlock: Root | undefined
  let known: Root | undefined

  async function refresh(signal?: AbortSignal): Promise<void> {
    const event = beacon.latest().finalized
    const { epoch, root: block } =
      event === undefined ? (await beacon.getFinality(signal)).finalized : { epoch: event.epoch, root: event.block }
    // Epoch 0 means that the chain has not finalized yet, and the checkpoint then names no block.
    if (epoch === 0 || block === decodedBlock) return

    const payload = await beacon.getPayloadHash(block, signal).catch(async (error: unknown) => {
      if (!isUndecodable(error)) throw error

      const fallback = await askClient(block, signal).catch(() => undefined)
      // Another caller may have decoded the block meanwhile.
      if (block !== decodedBlock) known = fallback ?? known
      throw error
    })
    // After a sync from a checkpoint, nodes lack this block for a while.
    if (payload === undefined)
      throw new BeaconError('NOT_FOUND', `the beacon node does not have the finalized block ${block} yet`, { block })
    decodedBlock = block
    known = payload
  }

  /**
   * Returns the execution client's finalized block, if it is older than the finalized beacon block, whose header can
   * still be read. Without finality, a pool that has just rotated would stop attesting until a newer release.
   */
  async function askClient(block: Root, signal?: AbortSignal): Promise<Root | undefined> {
    const [header, final] = await Promise.all([beacon.getHeader(block, signal), rpc.getBlock('finalized', signal)])
    if (header === undefined || final === undefined) return undefined
    return final.timestamp * 1_000 < getSlotStartTime(beacon.spec, header.slot) ? final.hash : undefined
  }

  return async (signal) => {
    const task = { log, name: 'reading the finalized beacon block', signal }
    await trackTask(task, () => refresh(signal)).catch((error: unknown) => {
      // Waiting does not make a block readable. A restarted operator follows the head from its stored state meanwhile.
      if (known === undefined && !isUndecodable(error)) throw error
    })
    return known
  }
}
