/**
 * Epochs by which finality may lag. Beyond that, the beacon chain starts its inactivity leak (consensus spec,
 * MIN_EPOCHS_TO_INACTIVITY_PENALTY).
 */
const MAX_FINALITY_LAG_EPOCHS = 4
/** A longer gap between two heads is taken as an outage. */
const MAX_HEAD_GAP_EPOCHS = 2

type HeadEpochs = { readonly epoch: number; readonly finalizedEpoch: number }

/** Returns whether the chain finalizes. */
export const isFinalizing = ({ epoch, finalizedEpoch }: HeadEpochs): boolean =>
  epoch - 1 - finalizedEpoch <= MAX_FINALITY_LAG_EPOCHS

/**
 * Tracks for how long this operator has followed a finalizing chain without interruption. An outage that hit this
 * operator may have hit the other operators too. So irreversible steps that are triggered by their absence, such as
 * expelling a producer, wait until the chain has been stable for a while (`isGracePeriodOver`).
 */
export class StabilityTracker {
  #stableSince = 0
  #lastHeadEpoch = Number.NEGATIVE_INFINITY

  /** Records a new head. Returns the epochs since the last outage, finality stall or restart. */
  recordHead(head: HeadEpochs): number {
    if (head.epoch - this.#lastHeadEpoch > MAX_HEAD_GAP_EPOCHS || !isFinalizing(head)) this.#stableSince = head.epoch
    this.#lastHeadEpoch = head.epoch
    return Math.max(0, head.epoch - this.#stableSince)
  }
}
