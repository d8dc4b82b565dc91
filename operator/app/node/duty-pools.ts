import { thresholdOf } from '../../../client/cluster.ts'
import type { Epoch } from '../../../client/ids.ts'
import { BoundedMap } from '../../../ethereum/core/bounded-map.ts'
import type { ChainFollower, ChainView, ContractAddresses } from '../../../upkeep/core/ports/chain.ts'
import type { PoolShareInfo, ShareSigner } from '../../core/ports/signer.ts'
import type { DutyPool, DutyPools } from '../../duties/types.ts'
import { publicSharesHash } from '../../protocol/messages/public-shares.ts'
import { protocolAt } from '../../protocol/state/protocols.ts'
import { signingTerm } from '../../protocol/state/terms.ts'

/** Epochs that are remembered. Duties ask for the one before, this one and the next. */
const EPOCHS_KEPT = 8

type Sources = {
  readonly chain: ChainFollower
  readonly shares: ShareSigner
  readonly addresses: Pick<ContractAddresses, 'stakingPool'>
}

/**
 * Returns the pools that this producer serves in an epoch. Remembers the list until the chain or
 * the shares change, because every message of a duty asks for it.
 */
export function createDutyPools({ chain, shares, addresses }: Sources): DutyPools {
  let known:
    | { readonly view: ChainView; readonly held: readonly PoolShareInfo[]; readonly epochs: Map<Epoch, readonly DutyPool[]> }
    | undefined
  return {
    at(epoch) {
      const view = chain.view()
      const held = shares.pools()
      const isHeld = known?.held.length === held.length && held.every((share, at) => share === known?.held[at])
      if (!isHeld || known?.view.head !== view.head || known.view.finalized !== view.finalized) {
        known = { view, held, epochs: new BoundedMap(EPOCHS_KEPT) }
      }
      const cached = known.epochs.get(epoch)
      if (cached !== undefined) return cached
      const pools = held.flatMap((share) => dutyPoolOf({ share, view, feeRecipient: addresses.stakingPool }, epoch) ?? [])
      known.epochs.set(epoch, pools)
      return pools
    },
  }
}

type Held = { readonly share: PoolShareInfo; readonly view: ChainView; readonly feeRecipient: DutyPool['feeRecipient'] }

function dutyPoolOf({ share, view, feeRecipient }: Held, epoch: Epoch): DutyPool | undefined {
  const { poolId, round, members, memberIndex, groupKey, publicShares } = share
  const [head, finalized] = [view.head.pools.get(poolId), view.finalized.pools.get(poolId)]
  // Beacon nodes refuse a whole list if one validator is younger than the epoch. So the validator's
  // proof has to be final.
  if (head === undefined || head.isClosed || finalized?.validatorIndex === undefined) return undefined
  if (signingTerm({ head, finalized }, epoch)?.round !== round || head.publicKey !== groupKey) return undefined
  // The share comes from an attempt that has failed.
  if (head.terms.at(-1)?.round === round && publicSharesHash(publicShares) !== head.publicSharesHash) return undefined
  const operators = members.flatMap((id) => view.head.producers.get(id)?.operator ?? [])
  const registered = members.map((id) => view.finalized.producers.get(id)?.peerAddress ?? '')
  if (operators.length !== members.length) return undefined
  return {
    poolId,
    round,
    members,
    operators,
    self: memberIndex,
    quorum: thresholdOf(members.length),
    protocol: protocolAt(registered, epoch),
    groupKey,
    publicShares,
    validatorIndex: finalized.validatorIndex,
    feeRecipient,
  }
}
