import { WEI_PER_GWEI } from '#common/amounts.ts'
import type { BlockView } from '../network.ts'
import { getEpochStartTime } from '../rules/epochs.ts'
import type { Pool } from '../rules/network-state.ts'
import type { BalanceProof } from './proof-of-reserves.ts'
import type { Overview } from './queries.ts'

/**
 * By how many wei a validator's balance has changed from the start of its cluster's term to the last balance proof.
 * - `withdrawal`: ETH may have been withdrawn meanwhile, which two balances cannot tell from a loss
 * - `unproven`: no balance of this term is known
 */
export type TermGrowth = bigint | 'withdrawal' | 'unproven'

/** Compares a pool's balance in `proof` with the baseline by which `TermPay` will measure its term. */
export async function getTermGrowth(
  { read }: BlockView,
  { anchor }: Overview,
  pool: Pool,
  proof: BalanceProof,
): Promise<TermGrowth> {
  const proven = proof.pools.find(({ id }) => id === pool.id)
  if (proven?.kind !== 'validator') return 'unproven'
  if (pool.stage !== 'indexed') return 'withdrawal'

  const [baseline, request] = await Promise.all([
    read('payroll', 'getBaseline', pool.id),
    read('poolWithdrawals', 'lastBeaconWithdrawal', pool.id),
  ])
  if (proof.time < getEpochStartTime(anchor, Number(baseline.epoch))) return 'unproven'
  // As in `PoolWithdrawals.mayHaveWithdrawn`. An exit can be paid out before anybody reports it.
  if (request.isExit || (request.partialUntil !== 0n && request.partialUntil >= baseline.epoch)) return 'withdrawal'
  return proven.amount - baseline.balance * WEI_PER_GWEI
}
