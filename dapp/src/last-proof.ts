import type { BlockView, Network } from '#client/network.ts'
import { type BalanceProof, getLastBalanceProof } from '#client/proof-of-reserves.ts'
import type { Overview } from '#client/queries.ts'

type CacheEntry = {
  readonly snapshotId: bigint
  readonly proof: Promise<BalanceProof | undefined>
}
/** By network, so that the public node's answer is never taken for the wallet's. */
const caches = new WeakMap<Network, CacheEntry>()

/** Like `getLastBalanceProof`, but cached for all screens, because a proof's transactions are large. */
export function readLastBalanceProof(
  network: Network,
  view: BlockView,
  overview: Overview,
): Promise<BalanceProof | undefined> {
  const snapshotId = overview.lastProvenSnapshotId
  const cached = caches.get(network)
  if (cached?.snapshotId === snapshotId) return cached.proof

  const proof = getLastBalanceProof(network, view, overview)
  caches.set(network, { snapshotId, proof })
  proof.catch(() => caches.delete(network))
  return proof
}
