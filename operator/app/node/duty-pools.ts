import type { ContractAddresses } from '#client/deployment/deployment.ts'
import { computeThreshold } from '#client/rules/cluster.ts'
import { isClosed } from '#client/rules/network-state.ts'
import { BoundedMap } from '#common/bounded-map.ts'
import type { Epoch, Hex, PublicKey } from '#common/ids.ts'
import type { ChainFollower, ChainView } from '#contracts/ports.ts'
import type { DutyPool, DutyPools } from '#operator/duties/types.ts'
import type { PoolShareInfo, ShareSigner } from '#operator/ports/signer.ts'
import { computeBoundPublicShares } from '#operator/protocol/bls/bound-key.ts'
import { hashPublicShares } from '#operator/protocol/messages/public-shares.ts'
import { getClusterProtocol } from '#operator/protocol/state/protocols.ts'
import { findSigningTerm } from '#operator/protocol/state/terms.ts'
import type { ValidatorIndices } from './validator-indices.ts'

/** How many epochs are cached. Duties request the previous, the current and the next one. */
const MAX_CACHED_EPOCHS = 8
/**
 * How many clusters' bound public shares are cached. A validator's key is the cluster's group key plus a tweak that is
 * fixed at the deposit (docs/bound-key.md). The members' public shares must be shifted by the same tweak ("bound") to
 * verify partial signatures, which takes some milliseconds.
 */
const MAX_CACHED_CLUSTERS = 4_096

type Sources = {
  readonly chain: ChainFollower
  readonly shares: Pick<ShareSigner, 'pools'>
  readonly indices: ValidatorIndices
  readonly addresses: Pick<ContractAddresses, 'feeRecipient'>
}

/**
 * Creates the lookup of the pools for which this producer signs in an epoch. It matches the key shares that the signer
 * holds against the contracts' state, and gives the duty service each pool's validator and cluster. Each duty message
 * needs it, so the result is cached until the chain or the shares change.
 */
export function createDutyPools({ chain, shares, indices, addresses }: Sources): DutyPools {
  const bound = new BoundedMap<string, readonly PublicKey[]>(MAX_CACHED_CLUSTERS)

  const bind: Inputs['bind'] = (publicShares, tweak) => {
    const id = `${hashPublicShares(publicShares)}/${tweak}`
    const found = bound.get(id) ?? computeBoundPublicShares(publicShares, BigInt(tweak))
    bound.set(id, found)
    return found
  }

  let cache:
    | (Inputs & { readonly held: readonly PoolShareInfo[]; readonly epochs: Map<Epoch, readonly DutyPool[]> })
    | undefined
  return {
    at(epoch) {
      const view = chain.view()
      const held = shares.pools()
      const areSharesUnchanged =
        cache?.held.length === held.length && held.every((share, index) => share === cache?.held[index])

      if (
        !areSharesUnchanged ||
        cache?.view.head !== view.head ||
        cache.view.finalized !== view.finalized ||
        cache.indices !== indices()
      ) {
        cache = {
          view,
          indices: indices(),
          bind,
          feeRecipient: addresses.feeRecipient,
          held,
          epochs: new BoundedMap(MAX_CACHED_EPOCHS),
        }
      }

      const inputs = cache
      const pools = inputs.epochs.get(epoch) ?? held.flatMap((share) => toDutyPool(share, inputs, epoch) ?? [])
      inputs.epochs.set(epoch, pools)
      return pools
    },
  }
}

type Inputs = {
  readonly view: ChainView
  readonly indices: ReturnType<ValidatorIndices>
  readonly bind: (publicShares: readonly PublicKey[], tweak: Hex) => readonly PublicKey[]
  readonly feeRecipient: DutyPool['feeRecipient']
}

/** Returns what duties need to know of a share's pool. Undefined if the share may not sign in `epoch`. */
function toDutyPool(
  share: PoolShareInfo,
  { view, indices, bind, feeRecipient }: Inputs,
  epoch: Epoch,
): DutyPool | undefined {
  const { poolId, drawId, members, memberIndex, groupKey, publicShares } = share
  const head = view.head.pools.get(poolId)
  const finalized = view.finalized.pools.get(poolId)
  if (head?.publicKey === undefined || head.tweak === undefined || isClosed(head)) return undefined

  // Beacon nodes reject a whole request for duties if one validator is unknown in that epoch, so the index must be
  // finalized. The deposit is then finalized too, and no reorg can change the tweak.
  const validatorIndex = finalized?.validatorIndex ?? indices.get(head.publicKey)
  if (validatorIndex === undefined) return undefined
  // A pool gets a new cluster for each term, identified by the `drawId` that selected it. Only the shares of the term
  // that covers this epoch may sign.
  if (findSigningTerm({ head, finalized }, epoch)?.drawId !== drawId || head.groupKey !== groupKey) return undefined
  // A cluster may need several attempts at its key ceremony, and each attempt gives different shares. The contract has
  // the hash of the successful attempt's public shares, for the latest term only. A share with another hash is left
  // over from a failed attempt.
  if (head.terms.at(-1)?.drawId === drawId && hashPublicShares(publicShares) !== head.publicSharesHash) return undefined

  const operators = members.flatMap((id) => view.head.producers.get(id)?.operator ?? [])
  const peerAddresses = members.map((id) => view.finalized.producers.get(id)?.peerAddress ?? '')
  if (operators.length !== members.length) return undefined
  return {
    poolId,
    drawId,
    members,
    operators,
    self: memberIndex,
    quorum: computeThreshold(members.length),
    protocol: getClusterProtocol(peerAddresses, epoch),
    publicKey: head.publicKey,
    publicShares: bind(publicShares, head.tweak),
    validatorIndex,
    feeRecipient,
  }
}
