import type { Epoch } from '../../../client/ids.ts'
import { type NetworkState, type Pool, TAKEOVER_DELAY } from '../../../upkeep/core/network.ts'

/**
 * Returns the part of the head's state that is certainly final, for a node that cannot read the
 * final state itself. The head descends from all blocks before the final block's epoch.
 * `earlier` is a state that was final before. What is left out only makes the node wait: it joins
 * no ceremony for it, and erases no secret (docs/decisions/0041-no-old-data.md).
 */
export function finalizedStateOf(
  head: NetworkState,
  { epoch: finalizedEpoch, timestamp }: { readonly epoch: Epoch; readonly timestamp: number },
  earlier: NetworkState,
): NetworkState {
  const producers = [...head.producers].filter(([, { registered }]) => registered <= timestamp)
  // The beacon chain makes a validator only of a final deposit. So the key of its pool is final.
  const pools = [...head.pools.values()]
    .filter(({ validatorIndex }) => validatorIndex !== undefined)
    .map((pool) => finalPoolOf(pool, finalizedEpoch))
    .filter((pool) => isFurther(pool, earlier.pools.get(pool.id)))
  return {
    producers: new Map([...earlier.producers, ...producers]),
    pools: new Map([...earlier.pools, ...pools.map((pool) => [pool.id, pool] as const)]),
  }
}

function finalPoolOf(pool: Pool, finalizedEpoch: Epoch): Pool {
  const terms = pool.terms.filter(({ from }) => from === 0 || from - TAKEOVER_DELAY < finalizedEpoch)
  const ceremony = pool.ceremony !== undefined && pool.ceremony.since < finalizedEpoch ? pool.ceremony : undefined
  return {
    ...pool,
    terms,
    publicSharesHash: terms.length === pool.terms.length ? pool.publicSharesHash : undefined,
    termStart: pool.termStart !== undefined && pool.termStart < finalizedEpoch ? pool.termStart : undefined,
    ceremony,
    // The head does not tell when a pool began to end. So no ceremony counts as over for that.
    stage: 'indexed',
    clusterStage: ceremony === undefined ? 'serving' : 'ceremony',
  }
}

const lastRound = ({ terms }: Pool): number => terms.at(-1)?.round ?? 0

const isFurther = (pool: Pool, earlier: Pool | undefined): boolean =>
  earlier?.validatorIndex === undefined || lastRound(pool) > lastRound(earlier)
