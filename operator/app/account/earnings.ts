import type { NetworkState } from '#client/rules/network-state.ts'
import type { Milliseconds, ProducerId } from '#common/ids.ts'
import type { Contracts } from '#contracts/ports.ts'

/** The pay for running pools that the payroll contract has credited to a producer, and not yet sent to its owner. */
export type Earnings = {
  /** The pay in bETH, the liquid staking token, as its current value in wei. */
  readonly pooledEth: bigint
  /** The pay in CDT, the protocol's reward token, in its smallest unit. */
  readonly cdt: bigint
  /** The time of the last completed balance proof, which reports the validators' balances to the contracts. */
  readonly lastProofAt: Milliseconds
}

type Sources = { readonly contracts: Pick<Contracts, 'read'>; readonly self: ProducerId }

/**
 * Reads this producer's unclaimed pay.
 * @throws ChainError
 */
export async function readEarnings({ contracts, self }: Sources): Promise<Earnings> {
  const pay = await contracts.read({ contract: 'payroll', method: 'claimablePay', args: [self] })
  const pooledEth = await contracts.read({
    contract: 'stakingPool',
    method: 'getPooledEthByShares',
    args: [pay.shares],
  })
  const lastProofSeconds = await contracts.read({ contract: 'stakingPool', method: 'lastProofAt', args: [] })
  return { pooledEth, cdt: pay.cdt, lastProofAt: (Number(lastProofSeconds) * 1_000) as Milliseconds }
}

/**
 * Returns the wei that the producer's unpaid terms have earned up to the last balance proof, at most: an equal part of
 * each pool's account. `TermPay` pays less to a member that was absent, and caps the pay by the pool's growth.
 * @throws ChainError
 */
export async function readRunningPay({ contracts, self }: Sources, { pools }: NetworkState): Promise<bigint> {
  let shares = 0n

  for (const { id, members, validatorIndex } of pools.values()) {
    if (validatorIndex === undefined || !members.includes(self)) continue

    const account = await contracts.read({ contract: 'payroll', method: 'earned', args: [id] })
    shares += account.shares / BigInt(members.length)
  }

  return shares === 0n
    ? 0n
    : contracts.read({ contract: 'stakingPool', method: 'getPooledEthByShares', args: [shares] })
}
