import { type NetworkState, type Pool, TAKEOVER_DELAY } from '#client/rules/network-state.ts'
import type { Epoch } from '#common/ids.ts'

/**
 * How far the chain is finalized. All blocks before `epoch` are finalized, and `timestamp` is that of the last
 * finalized block, in seconds.
 */
type FinalPoint = { readonly epoch: Epoch; readonly timestamp: number }

/**
 * Approximates the contracts' state at the finalized block, when the execution client cannot serve it. Clients keep
 * only recent states, so this happens while the chain does not finalize.
 *
 * The contracts record when a producer registered, when a cluster was drawn and when a term began. Whatever the head
 * state dates before the finalized point must be finalized, so it is copied. Anything newer or undated is left out.
 *
 * Leaving out too much is safe. The node joins a ceremony (a key generation, or the resharing of a key to a new
 * cluster) and erases old secrets only when the finalized state tells it to, so a missing fact merely makes it wait
 * (docs/decisions/0041-what-an-operator-reads.md).
 * @param earlier The last finalized state that the node knew. It supplies the producers and pools that are not copied
 * from the head.
 */
export function inferFinalizedState(head: NetworkState, final: FinalPoint, earlier: NetworkState): NetworkState {
  const { epoch: finalizedEpoch, timestamp: finalizedTime } = final
  const producers = [...head.producers].filter(([, { registered }]) => registered <= finalizedTime)
  const pools = [...head.pools.values()]
    .map((pool) => inferFinalizedPool(pool, finalizedEpoch))
    // Take a pool from the head in two cases: the draw of its open ceremony is finalized, or it has a validator index
    // and adds something to `earlier`. The beacon chain assigns an index only to a finalized deposit, so the index
    // proves that the pool's key is finalized too.
    .filter(
      (pool) =>
        pool.ceremony !== undefined || (pool.validatorIndex !== undefined && isNewer(pool, earlier.pools.get(pool.id))),
    )
  // A ceremony that was open in `earlier` may have succeeded since, so it is removed. A ceremony is tried in attempts
  // of fixed length, and one that is still open in a later finalized epoch implies that its previous attempt failed.
  // The node would then start a new attempt, and replace the shares of the one that in fact succeeded.
  const earlierPools = [...earlier.pools.values()].map((pool) =>
    pool.ceremony === undefined ? pool : withoutCeremony(pool),
  )
  return {
    producers: new Map([...earlier.producers, ...producers]),
    pools: new Map([...earlierPools, ...pools].map((pool) => [pool.id, pool])),
  }
}

/**
 * Returns a pool with neither an open nor an abandoned ceremony: it awaits its first cluster, or its present cluster
 * serves it. This also hides the stage `retired`, which would make the node treat every ceremony of the pool as over.
 */
const withoutCeremony = (pool: Pool): Pool => ({
  ...pool,
  ceremony: undefined,
  clusterStage: pool.terms.length === 0 ? 'drawing' : 'serving',
})

/** Takes a pool as the head shows it, and removes the changes that may have happened in `finalizedEpoch` or later. */
function inferFinalizedPool(pool: Pool, finalizedEpoch: Epoch): Pool {
  // A term is the period in which one cluster signs for the pool, from epoch `from` on. Each later term starts
  // `TAKEOVER_DELAY` epochs after the block that recorded it, so `from - TAKEOVER_DELAY` is the epoch of that block.
  // The first term has `from === 0` and so carries no date. It is kept here, and the caller's filter drops the pool
  // unless its key is known to be finalized.
  const terms = pool.terms.filter(({ from }) => from === 0 || from - TAKEOVER_DELAY < finalizedEpoch)
  const isDrawFinal = pool.ceremony !== undefined && pool.ceremony.since < finalizedEpoch
  return {
    ...(isDrawFinal ? pool : withoutCeremony(pool)),
    // The stages after `indexed` (exiting, stopped, closed) carry no date, so they may not be finalized yet. A pool
    // with a validator index is therefore reported as `indexed`, whatever has happened to it since.
    stage: pool.validatorIndex === undefined ? pool.stage : 'indexed',
    terms,
    // The hash belongs to the newest term at the head. If that term was removed, the finalized hash is unknown.
    publicSharesHash: terms.length === pool.terms.length ? pool.publicSharesHash : undefined,
    termStart: pool.termStart !== undefined && pool.termStart < finalizedEpoch ? pool.termStart : undefined,
  }
}

const getLastDrawId = ({ terms }: Pool): number => terms.at(-1)?.drawId ?? 0

/** Returns whether an indexed pool adds something to its `earlier` state: its validator index, or a later term. */
const isNewer = (pool: Pool, earlier: Pool | undefined): boolean =>
  earlier?.validatorIndex === undefined || getLastDrawId(pool) > getLastDrawId(earlier)
