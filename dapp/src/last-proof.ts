import type { BlockView, Network } from '#client/network.ts'
import { type BalanceProof, getLastBalanceProof } from '#client/proof-of-reserves.ts'
import type { Overview } from '#client/queries.ts'

type CacheEntry = {
  readonly network: Network
  readonly snapshotId: bigint
  readonly proof: Promise<BalanceProof | undefined>
}
let cache: CacheEntry | undefined

/** Like `getLastBalanceProof`, but cached for all screens, because a proof's transactions are large. */
export function readLastBalanceProof(
  network: Network,
  view: BlockView,
  overview: Overview,
): Promise<BalanceProof | undefined> {
  const snapshotId = overview.lastProvenSnapshotId
  if (cache?.network !== network || cache.snapshotId !== snapshotId) {
    const proof = getLastBalanceProof(network, view, overview)
    cache = { network, snapshotId, proof }
    proof.catch(() => {
      cache = undefined
    })
  }
  return cache.proof
}
