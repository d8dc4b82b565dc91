/** A recent epoch whose start is known, and how long epochs last now. Times are in seconds. */
export type EpochAnchor = { readonly epoch: number; readonly time: number; readonly secondsPerEpoch: number }

/**
 * Returns when an epoch starts, in seconds since 1970. Counts from the present, because slots get
 * shorter (EIP-8198). A date on the other side of such a change is an estimate.
 */
export const dateOfEpoch = (anchor: EpochAnchor, epoch: number | bigint): number =>
  anchor.time + (Number(epoch) - anchor.epoch) * anchor.secondsPerEpoch

/** Returns the anchor at a block's time, for contracts that compute the epoch from the time. */
export function anchorAt(chain: { readonly genesisTime: number; readonly secondsPerEpoch: number }, timestamp: number): EpochAnchor {
  const { genesisTime, secondsPerEpoch } = chain
  const epoch = Math.floor((timestamp - genesisTime) / secondsPerEpoch)
  return { epoch, time: genesisTime + epoch * secondsPerEpoch, secondsPerEpoch }
}
