import type { Interface } from 'ethers'
import { deriveAddresses } from '#client/deployment/origin.ts'
import { Clock__factory } from '#typechain/factories/contracts/Clock__factory.ts'
import { Ceremonies__factory } from '#typechain/factories/contracts/pools/Ceremonies__factory.ts'
import { Clusters__factory } from '#typechain/factories/contracts/pools/Clusters__factory.ts'
import { DkgDisputes__factory } from '#typechain/factories/contracts/pools/DkgDisputes__factory.ts'
import { Pools__factory } from '#typechain/factories/contracts/pools/Pools__factory.ts'
import { PoolWithdrawals__factory } from '#typechain/factories/contracts/pools/PoolWithdrawals__factory.ts'
import { Producers__factory } from '#typechain/factories/contracts/producers/Producers__factory.ts'
import { Registry__factory } from '#typechain/factories/contracts/Registry__factory.ts'
import { Accounting__factory } from '#typechain/factories/contracts/staking/Accounting__factory.ts'
import { FeeRecipient__factory } from '#typechain/factories/contracts/staking/FeeRecipient__factory.ts'
import { Payroll__factory } from '#typechain/factories/contracts/staking/Payroll__factory.ts'
import { StakingPool__factory } from '#typechain/factories/contracts/staking/StakingPool__factory.ts'
import { WindDown__factory } from '#typechain/factories/contracts/staking/WindDown__factory.ts'
import { WithdrawalQueue__factory } from '#typechain/factories/contracts/staking/WithdrawalQueue__factory.ts'
import { Cdt__factory } from '#typechain/factories/contracts/tokens/Cdt__factory.ts'
import { CdtStaking__factory } from '#typechain/factories/contracts/tokens/CdtStaking__factory.ts'
import { RateAdapter__factory } from '#typechain/factories/contracts/tokens/RateAdapter__factory.ts'
import { WrappedBondEther__factory } from '#typechain/factories/contracts/tokens/WrappedBondEther__factory.ts'
import { NetworkViews__factory } from '#typechain/factories/contracts/views/NetworkViews__factory.ts'
import type { ProtocolParameters } from './parameters.ts'

/** The contracts in deployment order. The registry comes first, because clients read events from its block on. */
export const BINDINGS = {
  registry: Registry__factory,
  clock: Clock__factory,
  stakingPool: StakingPool__factory,
  feeRecipient: FeeRecipient__factory,
  withdrawalQueue: WithdrawalQueue__factory,
  pools: Pools__factory,
  accounting: Accounting__factory,
  poolWithdrawals: PoolWithdrawals__factory,
  producers: Producers__factory,
  clusters: Clusters__factory,
  ceremonies: Ceremonies__factory,
  dkgDisputes: DkgDisputes__factory,
  payroll: Payroll__factory,
  cdt: Cdt__factory,
  cdtStaking: CdtStaking__factory,
  wrappedBondEther: WrappedBondEther__factory,
  windDown: WindDown__factory,
  rateAdapter: RateAdapter__factory,
  views: NetworkViews__factory,
} as const

export type ContractName = keyof typeof BINDINGS
export const CONTRACT_NAMES = Object.keys(BINDINGS) as readonly ContractName[]
export type NetworkAddresses = Readonly<Record<ContractName, string>>

/**
 * Facts of a beacon chain: the Solidity struct `Chain`. Times are in seconds since 1970, or in
 * epochs.
 */
export type ChainFacts = {
  readonly genesisTime: bigint
  readonly secondsPerSlot: bigint
  readonly slotsPerEpoch: bigint
  readonly epochsPerHistoricalVector: bigint
  readonly epochsPerSlashingsVector: bigint
  readonly shardCommitteePeriod: bigint
  readonly pendingPartialWithdrawalsLimit: bigint
  readonly genesisForkVersion: string
  readonly genesisValidatorsRoot: string
  readonly depositContract: string
}

/** Predicts the address of each contract, if `deployer` creates them in order starting at `firstNonce`. */
export function predictAddresses(deployer: string, firstNonce: number): NetworkAddresses {
  return deriveAddresses({ creator: deployer, nonce: firstNonce })
}

export type NetworkPlan = {
  readonly addresses: NetworkAddresses
  readonly chain: ChainFacts
  readonly parameters: ProtocolParameters
}

/**
 * Returns the creation transaction of each contract. Every constructor parameter is named after the field of the plan
 * that it takes.
 */
export function planCreations(plan: NetworkPlan): Readonly<Record<ContractName, Creation>> {
  const parts = new Map<string, unknown>(Object.entries(plan))
  return Object.fromEntries(
    Object.entries(BINDINGS).map(([name, binding]) => {
      const args = binding.createInterface().deploy.inputs.map((input) => parts.get(input.name))
      return [name, encodeCreation(binding, args, name === 'stakingPool' ? plan.parameters.deadShares : 0n)]
    }),
  ) as unknown as Readonly<Record<ContractName, Creation>>
}

/**
 * Returns each contract's init code without constructor arguments, and which fields of the plan those arguments are.
 */
export function listInitCodes(): readonly {
  readonly name: ContractName
  readonly code: string
  readonly takes: readonly (keyof NetworkPlan)[]
}[] {
  return CONTRACT_NAMES.map((name) => {
    const { bytecode: code } = BINDINGS[name]
    const { inputs } = BINDINGS[name].createInterface().deploy
    return { name, code, takes: inputs.map((input) => input.name as keyof NetworkPlan) }
  })
}

/** A creation transaction: init code with the constructor's arguments, and its value in wei. */
export type Creation = { readonly data: string; readonly value: bigint }

type Binding = { readonly bytecode: string; createInterface(): Interface }

/** Caches the interface of each binding. Parsing an ABI is slow, and the tests deploy a hundred networks. */
const interfaces = new Map<Binding, Interface>()

function encodeCreation(binding: Binding, constructorArguments: readonly unknown[], value: bigint): Creation {
  const abi = interfaces.get(binding) ?? binding.createInterface()
  interfaces.set(binding, abi)
  return { data: `${binding.bytecode}${abi.encodeDeploy(constructorArguments).slice(2)}`, value }
}
