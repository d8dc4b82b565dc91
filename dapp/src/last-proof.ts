import type { BlockView, Network } from '#client/network.ts'
import { type BalanceProof, getLastBalanceProof } from '#client/proof-of-reserves.ts'
import type { Overview } from '#client/queries.ts'
import { createReadCache } from './cache.ts'

const readCached = createReadCache<BalanceProof | undefined>()

/** Like `getLastBalanceProof`, but cached for all screens, because a proof's transactions are large. */
export function readLastBalanceProof(
  network: Network,
  view: BlockView,
  overview: Overview,
): Promise<BalanceProof | undefined> {
  return readCached(network, overview.lastProvenSnapshotId, () => getLastBalanceProof(network, view, overview))
}
