import type { PoolId, ProducerId, Slot } from '#common/ids.ts'

/** A duty whose result can be observed on the beacon chain. */
export type ObservedDuty = {
  readonly poolId: PoolId
  readonly type: 'attestation' | 'proposal'
  readonly slot: Slot
  /** The cluster, ordered by member index. */
  readonly members: readonly ProducerId[]
}

/**
 * Receives this node's observations of duties, from which it computes each member's participation: the fraction of
 * included duties for which the member's partial signature came in time. A cluster splits its pay by participation. A
 * partial signature is in time until one slot after this node has the group signature, so a member that is merely
 * slower than the first t loses nothing.
 */
export type ParticipationObserver = {
  /**
   * Reports the members whose partial signatures were valid and in time. Called once for each duty that got a group
   * signature.
   */
  onSigned(duty: ObservedDuty, signers: readonly ProducerId[]): void
  /** Reports that a block of the canonical chain includes the duty. */
  onIncluded(duty: ObservedDuty): void
}
