import { type Pool, TAKEOVER_DELAY, type Term } from '#client/rules/network-state.ts'
import type { Epoch } from '#common/ids.ts'

/**
 * Returns the term that covers an epoch. A term is the period in which one cluster signs for a pool. Undefined before
 * the pool has a key.
 */
export function findTerm({ terms }: Pick<Pool, 'terms'>, epoch: Epoch): Term | undefined {
  return terms.findLast(({ from }) => from <= epoch)
}

/**
 * Returns the term whose shares may sign for an epoch, or undefined if no cluster may.
 *
 * A rotation hands a pool's key to the next cluster, which signs from a takeover epoch on. The two clusters have
 * separate slashing protection, so they must never sign for the same epoch. The old cluster therefore stops signing for
 * epochs from the takeover on as soon as the head shows the rotation, whereas the new cluster starts only once the
 * rotation is finalized.
 */
export function findSigningTerm(
  { head, finalized }: { readonly head: Pick<Pool, 'terms'>; readonly finalized: Pick<Pool, 'terms'> | undefined },
  epoch: Epoch,
): Term | undefined {
  const term = findTerm(head, epoch)
  // Only a pool's first term has `from === 0`. No other cluster has held the key, so it need not wait for finality.
  if (term === undefined || term.from === 0) return term
  return finalized !== undefined && findTerm(finalized, epoch)?.drawId === term.drawId ? term : undefined
}

/**
 * Returns the last epoch for which no unfinalized block can change the signing cluster. All blocks before
 * `finalizedEpoch` are finalized, so a rotation that is not finalized is in that epoch at the earliest. Its new cluster
 * then signs from `finalizedEpoch + TAKEOVER_DELAY` on, and the epoch before is the last safe one.
 */
export const getLastSafeSigningEpoch = (finalizedEpoch: Epoch): Epoch => (finalizedEpoch - 1 + TAKEOVER_DELAY) as Epoch

/**
 * Returns whether the ceremony for the cluster of draw `drawId` is over: either this draw or a later one has begun a
 * term, or the pool is retired and gets no further cluster. Later blocks cannot undo either condition, so an outdated
 * state may miss the end of a ceremony but never reports one wrongly.
 */
export const isCeremonyOver = (
  { terms, clusterStage }: Pick<Pool, 'terms' | 'clusterStage'>,
  drawId: number,
): boolean => clusterStage === 'retired' || terms.some((term) => term.drawId >= drawId)
