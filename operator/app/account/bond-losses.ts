import type { ProducerId } from '#common/ids.ts'
import type { Store } from '#common/store.ts'
import type { Contracts } from '#contracts/ports.ts'

const STORE_NAMESPACE = 'bond'
/** A shared loss below this fraction of a bond is not reported. A few missed attestations can cause one. */
const MIN_SHARED_LOSS_DIVISOR = 1_000n

/** A loss stays news for this many days, and further losses within that time are added to it. */
export const BOND_LOSS_DAYS = 3
export const BOND_LOSS_MS = BOND_LOSS_DAYS * 86_400_000

/** `wei` is a decimal number, and `at` is when the operator last noticed a loss, in Unix milliseconds. */
type BondLoss = { readonly wei: string; readonly at: number }

/** The latest loss of each kind: a penalty of the producer's own, and its part of a loss that all bonds shared. */
export type BondLosses = { readonly penalty?: BondLoss | undefined; readonly shared?: BondLoss | undefined }

/** The bond's bETH shares, their value and its penalties (wei) at the last reading, as decimal numbers. */
type Reading = BondLosses & { readonly shares: string; readonly held: string; readonly penalties: string }

type Sources = {
  readonly contracts: Pick<Contracts, 'read' | 'parameters'>
  readonly self: ProducerId
  readonly store: Pick<Store, 'get' | 'put'>
  /** Unix milliseconds. */
  readonly now: number
}

/**
 * Compares a producer's bond with the last reading, and returns its latest losses. The contracts don't record when a
 * bond shrank, and clients prune old logs, so the reading is stored: a loss during an outage is then news too. The
 * first reading is compared with a full bond.
 * @throws ChainError
 */
export async function readBondLosses({ contracts, self, store, now }: Sources): Promise<BondLosses> {
  const { shares, penalties, isBondWithdrawn } = await contracts.read({
    contract: 'producers',
    method: 'producer',
    args: [self],
  })
  const stored = store.get(STORE_NAMESPACE, String(self))
  const last = stored === undefined ? undefined : (JSON.parse(stored) as Reading)
  if (isBondWithdrawn) return { penalty: last?.penalty, shared: last?.shared }

  const held = await contracts.read({ contract: 'stakingPool', method: 'getPooledEthByShares', args: [shares] })
  const shrinkage = last === undefined ? contracts.parameters.bond - held : valueLostShares(last, shares)

  const add = (earlier: BondLoss | undefined, wei: bigint): BondLoss => {
    const isRecent = earlier !== undefined && now - earlier.at <= BOND_LOSS_MS
    return { wei: String(isRecent ? BigInt(earlier.wei) + wei : wei), at: now }
  }

  const lastPenalties = BigInt(last?.penalties ?? 0)
  const penalty = penalties > lastPenalties ? penalties - lastPenalties : 0n
  const shared = shrinkage - penalty
  const isSharedLoss = shared >= contracts.parameters.bond / MIN_SHARED_LOSS_DIVISOR
  const losses: BondLosses = {
    penalty: penalty > 0n ? add(last?.penalty, penalty) : last?.penalty,
    shared: isSharedLoss ? add(last?.shared, shared) : last?.shared,
  }

  const reading = JSON.stringify({
    shares: String(shares),
    held: String(held),
    penalties: String(penalties),
    ...losses,
  } satisfies Reading)
  if (reading !== stored) store.put(STORE_NAMESPACE, String(self), reading)
  return losses
}

/** Returns the wei that a bond has lost, at the last reading's price: a loss that takes all bonds lowers the price too. */
function valueLostShares(last: Reading, shares: bigint): bigint {
  const lastShares = BigInt(last.shares)
  return shares < lastShares ? ((lastShares - shares) * BigInt(last.held)) / lastShares : 0n
}
