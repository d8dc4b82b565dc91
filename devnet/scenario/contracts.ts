import type { JsonRpcProvider } from 'ethers'
import type { NetworkAddresses } from '#deploy/plan.ts'
import {
  Accounting__factory,
  Clusters__factory,
  Payroll__factory,
  Pools__factory,
  PoolWithdrawals__factory,
  Producers__factory,
  StakingPool__factory,
  WithdrawalQueue__factory,
} from '#typechain/index.ts'

export type Contracts = ReturnType<typeof connectContracts>

/** Returns read-only bindings of the contracts that the scenario observes. */
export function connectContracts(addresses: NetworkAddresses, provider: JsonRpcProvider) {
  return {
    stakingPool: StakingPool__factory.connect(addresses.stakingPool, provider),
    withdrawalQueue: WithdrawalQueue__factory.connect(addresses.withdrawalQueue, provider),
    pools: Pools__factory.connect(addresses.pools, provider),
    accounting: Accounting__factory.connect(addresses.accounting, provider),
    poolWithdrawals: PoolWithdrawals__factory.connect(addresses.poolWithdrawals, provider),
    producers: Producers__factory.connect(addresses.producers, provider),
    clusters: Clusters__factory.connect(addresses.clusters, provider),
    payroll: Payroll__factory.connect(addresses.payroll, provider),
  }
}
