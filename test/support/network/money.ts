import { type Contract, getCreateAddress, type Signer, toBeHex } from 'ethers'
import hre from 'hardhat'
import type { NetworkConnection } from 'hardhat/types/network'
import { type ProtocolParameters, readParameters } from '../../../deploy/parameters.ts'
import systemContracts from '../../../devnet/chain/execution/system-contracts.json' with { type: 'json' }
import { at } from '../at.ts'
import { beaconState, MINIMAL, type Preset, type StateContent } from './beacon-state.ts'
import { KEY_VALUE_CODE } from './lives/ethereum.ts'

export const SECONDS_PER_EPOCH = 480
export const GENESIS_VALIDATORS_ROOT = `0x${'67'.repeat(32)}`

const HARNESS = 'test/contracts/harness/Ports.sol'
const CONTRACTS = {
  stakingPool: 'contracts/staking/StakingPool.sol:StakingPool',
  withdrawalQueue: 'contracts/staking/WithdrawalQueue.sol:WithdrawalQueue',
  pools: 'contracts/pools/Pools.sol:Pools',
  counts: 'contracts/staking/Counts.sol:Counts',
  poolWithdrawals: 'contracts/pools/PoolWithdrawals.sol:PoolWithdrawals',
  clusters: `${HARNESS}:ChosenClusters`,
  payroll: 'contracts/staking/Payroll.sol:Payroll',
  windDown: 'contracts/staking/WindDown.sol:WindDown',
  cdt: 'contracts/tokens/Cdt.sol:Cdt',
  cdtStaking: 'contracts/tokens/CdtStaking.sol:CdtStaking',
  wrappedBondEther: 'contracts/tokens/WrappedBondEther.sol:WrappedBondEther',
  rateAdapter: 'contracts/tokens/RateAdapter.sol:RateAdapter',
} as const

export type Money = Awaited<ReturnType<typeof deployMoney>>
export type ChainFacts = { readonly shardCommitteePeriod: number; readonly epochsPerSlashingsVector: number }

/**
 * Deploys the contracts that hold and count ETH, with producers and clusters that the test chooses. The epochs of the beacon
 * chain begin now. Blocks are given their time by `at`.
 */
export async function deployMoney(
  connection: NetworkConnection,
  choices: Partial<ProtocolParameters>,
  facts: ChainFacts,
  preset: Preset = MINIMAL,
) {
  const { ethers, networkHelpers } = connection
  const signers = await ethers.getSigners()
  const deployer = at(signers, 0)
  const keyGeneration = at(signers, 1)
  await networkHelpers.setCode(systemContracts.depositContract.address, systemContracts.depositContract.code)
  await networkHelpers.setCode(systemContracts.withdrawalRequests.address, systemContracts.withdrawalRequests.code)
  await networkHelpers.setCode(systemContracts.beaconRoots.address, KEY_VALUE_CODE)
  await networkHelpers.setCode(systemContracts.history.address, KEY_VALUE_CODE)

  const genesisTime = (await networkHelpers.time.latest()) + 1
  /** The time of all blocks of an epoch. */
  const timeOf = (epoch: number) => genesisTime + epoch * SECONDS_PER_EPOCH + SECONDS_PER_EPOCH / 2
  const setBlockRoot = (timestamp: number, root: string) =>
    networkHelpers.setStorageAt(systemContracts.beaconRoots.address, toBeHex(timestamp, 32), root)
  let epoch = 0
  /** The next block comes in the present epoch. */
  const next = () => networkHelpers.time.setNextBlockTimestamp(timeOf(epoch))

  const parameters = { ...readParameters('devnet'), ...choices }
  const chain = {
    genesisTime,
    secondsPerSlot: SECONDS_PER_EPOCH / preset.slotsPerEpoch,
    slotsPerEpoch: preset.slotsPerEpoch,
    epochsPerHistoricalVector: preset.epochsPerHistoricalVector,
    pendingPartialWithdrawalsLimit: preset.pendingPartialWithdrawalsLimit,
    ...facts,
    genesisForkVersion: '0x00000001',
    genesisValidatorsRoot: GENESIS_VALIDATORS_ROOT,
    depositContract: systemContracts.depositContract.address,
  }
  const nonce = await deployer.getNonce()
  const predicted = Object.fromEntries(
    Object.keys(CONTRACTS).map((name, i) => [name, getCreateAddress({ from: deployer.address, nonce: nonce + i })]),
  )
  const nobody = deployer.address
  const addresses = {
    directory: nobody,
    keyGeneration: keyGeneration.address,
    rotations: nobody,
    dkgDisputes: nobody,
    views: nobody,
    producers: predicted.clusters,
    ...predicted,
  }
  const deployed = new Map<string, Contract>()
  for (const [name, path] of Object.entries(CONTRACTS)) {
    const { abi, bytecode } = await hre.artifacts.readArtifact(path)
    const factory = new ethers.ContractFactory(abi, bytecode, deployer)
    const inputs = factory.interface.deploy.inputs.length
    const all = name === 'clusters' ? [predicted.stakingPool] : [addresses, chain, parameters].slice(0, inputs)
    await next()
    const contract = await factory.deploy(...all, name === 'stakingPool' ? { value: parameters.deadShares } : {})
    deployed.set(name, contract as Contract)
  }
  const contractOf = (name: keyof typeof CONTRACTS, signer: Signer = deployer) =>
    (deployed.get(name) as Contract).connect(signer) as Contract

  return {
    connection,
    parameters,
    addresses: predicted,
    signers,
    keyGeneration,
    contractOf,
    timeOf,
    next,
    epoch: () => epoch,
    toEpoch: (to: number) => {
      epoch = to
    },
    /** Makes EIP-4788 know a block's root under a timestamp. */
    setBlockRoot,
    /** Makes a state at the start of the present epoch. EIP-4788 knows its block at the time of that epoch. */
    async publishState(content: Pick<StateContent, 'validators' | 'balances'>) {
      const slot = epoch * preset.slotsPerEpoch
      const state = beaconState({ layout: 'fixed', preset, slot, genesisValidatorsRoot: GENESIS_VALIDATORS_ROOT, ...content })
      await setBlockRoot(timeOf(epoch), state.blockRoot)
      return state
    },
    /** Makes EIP-2935 know an execution block's hash. */
    setBlockHash: (number: number, hash: string) => networkHelpers.setStorageAt(systemContracts.history.address, toBeHex(number, 32), hash),
    /** Sends ETH without a call, as the beacon chain does. */
    give: async (amount: bigint) => {
      const address = await contractOf('stakingPool').getAddress()
      await networkHelpers.setBalance(address, (await ethers.provider.getBalance(address)) + amount)
    },
  }
}
