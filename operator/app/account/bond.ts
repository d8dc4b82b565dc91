import type { ProducerId } from '../../../client/ids.ts'
import type { Store } from '../../../ethereum/core/ports/store.ts'
import { STAYS } from '../../../upkeep/contracts/views.ts'
import type { Contracts } from '../../../upkeep/core/ports/chain.ts'

const SPACE = 'bond'

/** A producer's bond in wei, as decimal numbers. */
export type Bond = {
  /** What the bond is worth, with its rewards. */
  readonly held: string
  /** What lacks to a full bond. Nothing lacks after the producer has left. */
  readonly missing: string
  /** What charges have taken since this store first saw the bond. */
  readonly charged: string
}

type Books = { readonly contracts: Pick<Contracts, 'read' | 'parameters'>; readonly store: Store; readonly self: ProducerId }
type Producer = { readonly shares: bigint; readonly leaving: bigint; readonly isGone: boolean }

/**
 * Reads the bond. Only a charge takes shares from it. So the stored shares show a charge without
 * old logs, also one that came while this node was off. Throws `ChainError` or `StoreError`.
 */
export async function readBond({ contracts, store, self }: Books): Promise<Bond> {
  const worth = async (part: bigint) =>
    (await contracts.read({ contract: 'stakingPool', method: 'getPooledEthByShares', args: [part] })) as bigint
  const { shares, leaving, isGone } = (await contracts.read({ contract: 'producers', method: 'producer', args: [self] })) as Producer
  const stored = store.get(SPACE, String(self))
  const [before = shares, chargedBefore = 0n] = stored?.split('/').map(BigInt) ?? []
  const charged = chargedBefore + (shares < before && !isGone ? await worth(before - shares) : 0n)
  if (stored === undefined || shares !== before) store.put(SPACE, String(self), `${shares}/${charged}`)
  const held = await worth(shares)
  const missing = Number(leaving) === STAYS && held < contracts.parameters.bond ? contracts.parameters.bond - held : 0n
  return { held: String(held), missing: String(missing), charged: String(charged) }
}
