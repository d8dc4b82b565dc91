import type { Epoch, Slot } from '#common/ids.ts'
import {
  type AttestationDataValue,
  BeaconError,
  type BeaconHeaderInfo,
  type BeaconNode,
} from '#ethereum/ports/beacon.ts'

const createError = (slot: Slot, reason: string): BeaconError =>
  new BeaconError('NOT_FOUND', `cannot attest to slot ${slot} any more: ${reason}`)

/**
 * Builds the attestation data for a past slot. Blocks include an attestation until the end of the next epoch
 * (EIP-7045), but beacon nodes need not serve data for past slots. Takes about five requests.
 * - block: the latest one at or before the slot
 * - target: the latest block at or before the first slot of the epoch
 * - source: the epoch's justified checkpoint, which states of the next epoch call "previous justified". Blocks include
 *   no attestation with another source
 * @throws BeaconError
 */
export function buildLateAttestation(
  beacon: BeaconNode,
  slot: Slot,
  signal?: AbortSignal,
): Promise<AttestationDataValue> {
  return (
    beacon.getAttestationByMajority?.(slot, (node) => buildFromNode(node, slot, signal)) ??
    buildFromNode(beacon, slot, signal)
  )
}

/** Builds the attestation data from the responses of one beacon node. */
async function buildFromNode(beacon: BeaconNode, slot: Slot, signal?: AbortSignal): Promise<AttestationDataValue> {
  const { slotsPerEpoch } = beacon.spec
  const epoch = Math.floor(slot / slotsPerEpoch) as Epoch
  const head = await beacon.getHeader('head', signal)
  const { justified, previousJustified, isOptimistic } = await beacon.getFinality(signal)
  const headEpoch = Math.floor((head?.slot ?? 0) / slotsPerEpoch)
  if (head === undefined || headEpoch < epoch) throw createError(slot, 'the beacon node has no block of its epoch yet')
  if (headEpoch > epoch + 1) throw createError(slot, `no block after epoch ${epoch + 1} includes it`)
  if (isOptimistic) throw createError(slot, 'the execution client has not verified the head')

  /** Skips slots without a block, at most down to the epoch before. */
  async function findLatestBlock(from: number): Promise<BeaconHeaderInfo> {
    for (let candidate = from; candidate >= Math.max(0, from - slotsPerEpoch); candidate--) {
      const header = await beacon.getHeader(String(candidate), signal)
      if (header !== undefined) return header
    }

    throw createError(slot, `the beacon node has no block of the ${slotsPerEpoch} slots before slot ${from}`)
  }

  const target = await findLatestBlock(epoch * slotsPerEpoch)
  const block = head.slot <= slot ? head : await findLatestBlock(slot)
  // If the head changed between the requests, the fields could come from two branches, and match no other member's.
  if ((await beacon.getHeader('head', signal))?.root !== head.root)
    throw createError(slot, 'the head changed during the requests, will retry')
  return {
    slot,
    // A late attestation earns no head reward, so the payload status is not worth a request.
    index: 0,
    beaconBlockRoot: block.root,
    source: headEpoch === epoch ? justified : previousJustified,
    target: { epoch, root: target.root },
  }
}
