import { globSync } from 'node:fs'

/** Tests of contracts that have none under their own name, or have more: bases through what inherits them, libraries through who calls them. */
const ELSEWHERE: Readonly<Record<string, readonly string[]>> = {
  'libraries/BeaconStates': ['libraries/BeaconStates', 'libraries/Multiproof'],
  'libraries/ClusterSignatures': ['pools/Ceremonies', 'staking/TermPay'],
  'libraries/DkgProofs': ['pools/DkgDisputes'],
  'libraries/HashToField': ['libraries/Bls12381'],
  'libraries/Shares': ['staking/StakingPool', 'staking/WithdrawalQueue', 'tokens/WrappedBondEther', 'producers/Bonds', 'attacks/price'],
  'libraries/Ssz': ['libraries/BeaconStates', 'libraries/DepositData'],
  'libraries/TypedData': ['producers/Producers', 'pools/Ceremonies'],
  'libraries/WithdrawalRequests': ['pools/PoolWithdrawals'],
  'pools/BeaconReader': ['pools/Pools', 'staking/Counts'],
  'pools/Clusters': ['pools/Clusters', 'pools/Ceremonies', 'pools/DkgDisputes', 'staking/TermPay'],
  'pools/Draws': ['pools/Clusters', 'pools/Draws'],
  'pools/Pools': ['pools/Pools', 'attacks/bound-key', 'staking/Counts', 'staking/TermPay'],
  'pools/PoolWithdrawals': ['pools/PoolWithdrawals', 'staking/WindDown', 'attacks/gas'],
  'producers/ProducerList': ['producers/Producers', 'pools/Clusters', 'pools/Draws'],
  'producers/Producers': ['producers/Producers', 'producers/Bonds', 'pools/Clusters'],
  'staking/Counts': ['staking/Counts', 'attacks/slashings', 'staking/WithdrawalQueue'],
  'staking/Payroll': ['staking/Payroll', 'staking/TermPay'],
  'staking/StakingPool': [
    'staking/StakingPool',
    'staking/WithdrawalQueue',
    'pools/Pools',
    'attacks/price',
    'attacks/slashings',
    'staking/WindDown',
  ],
  'staking/WindDown': ['staking/WindDown', 'attacks/slashings'],
  'staking/WithdrawalQueue': ['staking/WithdrawalQueue', 'staking/WindDown', 'attacks/gas'],
  'tokens/BondEther': ['staking/StakingPool', 'staking/WithdrawalQueue', 'attacks/price'],
  'tokens/Cdt': ['tokens/CdtStaking'],
  'types/Ids': ['pools/Clusters'],
  'types/Pool': ['staking/Counts', 'attacks/slashings'],
}

const baseOf = (suite: string) => `test/contracts/${suite}`

/** The files of a suite: `X.test.ts`, or cut by subject `X.subject.test.ts`, or both. */
function filesOf(suite: string): readonly string[] {
  const base = baseOf(suite)
  return [...globSync(`${base}.test.ts`), ...globSync(`${base}.*.test.ts`).sort()]
}

/** The test files that have to notice a change of a contract, by its path from the root. Throws when one is missing. */
export function suitesOf(contract: string): readonly string[] {
  const name = contract.replace(/^contracts\//, '').replace(/\.sol$/, '')
  return (ELSEWHERE[name] ?? [name]).flatMap((suite) => {
    const files = filesOf(suite)
    if (files.length === 0) throw new Error(`expected tests of ${contract} in ${baseOf(suite)}.test.ts, found no such file`)
    return files
  })
}
