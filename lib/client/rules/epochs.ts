/** A recent epoch whose start is known, and how long epochs last now. Times are in seconds. */
export type EpochAnchor = { readonly epoch: number; readonly time: number; readonly secondsPerEpoch: number }

/**
 * Returns when an epoch starts, in seconds since 1970. It extrapolates from the anchor and not from genesis, because
 * slots can get shorter (EIP-8198). A date on the other side of such a change is only an estimate.
 */
export const getEpochStartTime = (anchor: EpochAnchor, epoch: number | bigint): number =>
  anchor.time + (Number(epoch) - anchor.epoch) * anchor.secondsPerEpoch

/** A block's timestamp, and the slot that the `Clock` contract reports in that block. */
export type ClockReading = { readonly time: number; readonly slot: number }

/** The beacon chain's timing at genesis. Times are in seconds. */
export type Genesis = { readonly genesisTime: number; readonly secondsPerEpoch: number; readonly slotsPerEpoch: number }

/**
 * Returns the anchor at a block. If slots have become shorter since genesis, their length is measured between the block
 * and its parent.
 * @param readParent Called only in that case.
 */
export async function computeEpochAnchor(
  genesis: Genesis,
  { time, slot }: ClockReading,
  readParent: () => Promise<ClockReading>,
): Promise<EpochAnchor> {
  const { genesisTime, secondsPerEpoch, slotsPerEpoch } = genesis
  const epoch = Math.floor(slot / slotsPerEpoch)
  const genesisSlotSeconds = secondsPerEpoch / slotsPerEpoch

  // If the slot is the one that the genesis timing predicts, the slot length has not changed.
  if (slot === Math.floor((time - genesisTime) / genesisSlotSeconds)) {
    return { epoch, time: genesisTime + epoch * secondsPerEpoch, secondsPerEpoch }
  }

  const parent = await readParent()
  const measured = (time - parent.time) / (slot - parent.slot)
  // The clock's slot jumps in the block in which it adopts SLOTNUM (EIP-7843), so the measured length is wrong there.
  const slotSeconds = measured >= 1 && measured <= genesisSlotSeconds ? measured : genesisSlotSeconds
  return { epoch, time: time - (slot % slotsPerEpoch) * slotSeconds, secondsPerEpoch: slotSeconds * slotsPerEpoch }
}
