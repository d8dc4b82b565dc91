import type { BlockView, Network } from '#client/network.ts'
import { type BalanceProof, type OpenedProof, openLastBalanceProof } from '#client/reads/proof-of-reserves.ts'
import type { Overview } from '#client/reads/queries.ts'
import { createReadCache } from './cache.ts'

const readCached = createReadCache<OpenedProof | undefined>()

/**
 * Reads the last balance proof with some of its pools, by default all. All screens share the downloads, because a
 * proof's transactions are large.
 * @returns Undefined before the first proof.
 */
export async function readLastBalanceProof(
  network: Network,
  view: BlockView,
  overview: Overview,
  poolIds?: readonly number[],
): Promise<BalanceProof | undefined> {
  const open = () => openLastBalanceProof(network, view, overview)
  const proof = await readCached(network, overview.lastProvenSnapshotId, open)
  return proof && { ...proof, pools: await proof.readPools(view, poolIds) }
}
