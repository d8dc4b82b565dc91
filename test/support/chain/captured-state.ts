import type { BeaconNodeClient } from '#ethereum/beacon/node.ts'
import type { AnchoredState } from '#ethereum/proofs/anchored-state.ts'
import { openState } from '#ethereum/proofs/provable-state.ts'

/** Returns the state before a block. Undefined when the node does not have all that this takes. */
export async function captureState(
  beacon: BeaconNodeClient,
  blockId: string,
): Promise<(AnchoredState & { bytes: Uint8Array }) | undefined> {
  const child = await beacon.getHeader(blockId)
  const header = child && (await beacon.getHeader(child.parentRoot))
  const served = header && (await beacon.getStateSsz(header.stateRoot))
  if (child === undefined || header === undefined || served === undefined) return undefined

  const state = openState({ ...served, slotsPerEpoch: beacon.spec.slotsPerEpoch })
  const { slot, proposerIndex, parentRoot, stateRoot, bodyRoot } = header
  const block = { slot, proposerIndex, parentRoot, stateRoot, bodyRoot }
  const { genesisTimeMs, slotDurationMs } = beacon.spec
  return { timestamp: (genesisTimeMs + child.slot * slotDurationMs) / 1_000, header: block, state, bytes: served.bytes }
}
