import type { DeploymentParameters } from '#client/deployment/deployment.ts'
import { computeThreshold } from '#client/rules/cluster.ts'
import type { OpenCeremony, Pool } from '#client/rules/network-state.ts'
import type { Epoch, MemberIndex } from '#common/ids.ts'

/** The epoch in which a ceremony was drawn, and the last epoch in which its result is sure to be accepted. */
export type CeremonySpan = { readonly since: Epoch; readonly deadline: Epoch }

/** A ceremony's time is divided into this many steps. After each, one member fewer is required. */
const QUORUM_STEPS = 10

/**
 * Returns the time span of a ceremony. A key generation's deadline counts from the pool's request, a rotation's from
 * its draw.
 */
export const getSpan = (
  { requested }: Pick<Pool, 'requested'>,
  { since, isRotation }: OpenCeremony,
  { deadline }: Pick<DeploymentParameters, 'deadline'>,
): CeremonySpan => ({
  since,
  deadline: ((isRotation ? since : requested) + deadline) as Epoch,
})

/**
 * Returns how many of the `size` drawn members must get a share if the ceremony is to end in `epoch`. A member without
 * a share cannot sign for a whole term, so the ceremony waits for everybody at first. It then requires one member fewer
 * after each tenth of its time, but never fewer than the signing threshold t.
 *
 * If more than five members may be absent, the steps are shorter, so that t members are always enough in the second
 * half of the time. That half is left for further attempts and the deposit.
 */
export function getRequiredMemberCount(size: number, { since, deadline }: CeremonySpan, epoch: number): number {
  const maxAbsent = size - computeThreshold(size)
  const steps = Math.floor(
    (Math.max(0, epoch - since) * Math.max(QUORUM_STEPS, 2 * maxAbsent)) / Math.max(1, deadline - since),
  )
  return size - Math.min(maxAbsent, steps)
}

/** Returns the member indices from 1 to `size`. */
export const listMemberIndices = (size: number): readonly MemberIndex[] =>
  Array.from({ length: size }, (_, i) => (i + 1) as MemberIndex)

/** The waits of an attempt, in slots. The first two count from the moment when enough members have joined. */
export type Waits = {
  /**
   * A member that joins within this wait counts as early. Honest members vote only for dealings with a share for it.
   */
  readonly early: number
  /** How long a dealer waits for the last joins before it deals. */
  readonly join: number
  /**
   * The complaint window. A member votes for a dealing no sooner than this after it has forwarded it, so that the
   * receiver of a bad share has had time to complain. Before it endorses the result, a member waits as long again for
   * members that have joined but not proven their shares.
   */
  readonly complaint: number
}

/** An attempt is divided into this many parts. Each wait is a whole number of them. */
const WAIT_PARTS = 64

/**
 * Attackers choose when the waits run, so a member can lose its share to any outage that outlasts them. On mainnet the
 * early wait is 19 minutes, and the two others 58 each. If Byzantine members make the others wait for a join and for a
 * share, over two fifths of an attempt are left for finality, restarts and the agreement.
 */
const LONG_ATTEMPT_PARTS = { early: 4, complaint: 12 }
/** A local network's attempts last minutes. No wait could bridge an outage there, and the other steps need the time. */
const SHORT_ATTEMPT_PARTS = { early: 2, complaint: 1 }
/** An attempt has 1,536 slots on mainnet. */
const MIN_LONG_ATTEMPT_SLOTS = 1_024

/**
 * Returns the waits for an attempt, which lasts `attemptLength` epochs.
 *
 * A dealer must wait long enough to include every member that any honest member counts as early, or its dealing would
 * be refused. The join wait is therefore three times the early wait: one because an honest member may start its timer
 * that much later than the dealer, one for that member's own early wait, and one for messages in transit.
 */
export function getWaits({ attemptLength }: Pick<DeploymentParameters, 'attemptLength'>, slotsPerEpoch: number): Waits {
  const attemptSlots = attemptLength * slotsPerEpoch
  const { early, complaint } = attemptSlots >= MIN_LONG_ATTEMPT_SLOTS ? LONG_ATTEMPT_PARTS : SHORT_ATTEMPT_PARTS
  const part = attemptSlots / WAIT_PARTS
  return { early: early * part, join: 3 * early * part, complaint: complaint * part }
}
