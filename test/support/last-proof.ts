import type { BlockView, Network } from '#client/network.ts'
import { type BalanceProof, openLastBalanceProof } from '#client/reads/proof-of-reserves.ts'
import type { Overview } from '#client/reads/queries.ts'

/** Reads the last balance proof with all its pools. Returns undefined before the first one. */
export async function readWholeProof(
  network: Network,
  view: BlockView,
  overview: Overview,
): Promise<BalanceProof | undefined> {
  const proof = await openLastBalanceProof(network, view, overview)
  return proof && { ...proof, pools: await proof.readPools(view) }
}
