import {
  type AddressLike,
  type BaseContract,
  type ContractTransactionResponse,
  keccak256,
  parseEther,
  type Result,
  type TransactionReceipt,
  type TransactionRequest,
  type TransactionResponse,
} from 'ethers'
import type { NetworkConnection } from 'hardhat/types/network'
import type { NetworkName } from '#deploy/networks.ts'
import { type ProtocolParameters, readParameters } from '#deploy/parameters.ts'
import { planCreations, predictAddresses } from '#deploy/plan.ts'
import { keccakBytes } from '#ethereum/spec/keccak.ts'
import * as bindings from '#typechain/index.ts'
import { at } from '../at.ts'
import type { BeaconRules } from '../ethereum/beacon-rules.ts'
import { Ethereum } from '../ethereum/ethereum.ts'
import { MINIMAL } from './beacon-state.ts'

// ethers hashes for each call, event and address.
keccak256.register(keccakBytes)

export type NetworkOptions = {
  /** The shipped parameters, and the chain that they are made for. Mainnet unless given. */
  readonly base?: NetworkName
  readonly parameters?: Partial<ProtocolParameters>
  readonly rules?: Partial<BeaconRules>
}

/** A small chain with short epochs and no queues, for `devnet.json`. */
const DEVNET_RULES: Partial<BeaconRules> = {
  preset: MINIMAL,
  strangers: 64,
  entryQueueDays: 0,
  sweepDays: 0.001,
  reward: 100,
  shardCommitteePeriod: 4,
  withdrawabilityDelay: 4,
  epochsPerSlashingsVector: 64,
}

export type Deployment = Awaited<ReturnType<typeof deploy>>

/** Deploys all contracts on a simulated Ethereum. Each transaction of the signers here gets a slot of its own. */
export async function deploy(connection: NetworkConnection, { base = 'mainnet', ...choices }: NetworkOptions) {
  const { ethers, networkHelpers } = connection
  const ethereum = await Ethereum.start(connection, { ...(base === 'devnet' ? DEVNET_RULES : {}), ...choices.rules })
  const parameters = { ...readParameters(base), ...choices.parameters }
  const plain = await ethers.getSigners()
  const addresses = predictAddresses(at(plain, 0).address, await at(plain, 0).getNonce())

  // Several of them share a slot.
  for (const creation of Object.values(planCreations({ addresses, chain: ethereum.facts, parameters }))) {
    await at(plain, 0).sendTransaction(creation)
  }

  await ethereum.mine()

  const inSlots = (signer: (typeof plain)[number]) => {
    const send = signer.sendTransaction.bind(signer)
    signer.sendTransaction = (request: TransactionRequest): Promise<TransactionResponse> =>
      ethereum.inSlot(() => send(request))
    return signer
  }

  /** Returns a signer for any address, contracts too. Gives it ETH for gas, unless it is one of our contracts. */
  const as = async (address: AddressLike) => {
    const account = await ethers.resolveAddress(address)
    await networkHelpers.impersonateAccount(account)
    if (account !== addresses.stakingPool) await networkHelpers.setBalance(account, parseEther('1000000'))
    return inSlots(await ethers.getSigner(account))
  }

  const signers = plain.map(inSlots)
  const deployer = at(signers, 0)
  const staker = at(signers, 1)
  const stranger = at(signers, 2)
  const thief = at(signers, 3)
  for (const { address } of signers) await networkHelpers.setBalance(address, parseEther('100000000'))

  const { chainId } = await ethers.provider.getNetwork()

  return {
    connection,
    ethers,
    networkHelpers,
    ethereum,
    beacon: ethereum.beacon,
    chainId,
    parameters,
    facts: ethereum.facts,
    addresses,
    /** Returns the EIP-712 domain of a contract. */
    verifier: ({ target }: BaseContract) => ({ chainId, verifyingContract: String(target) }),
    as,
    signers,
    deployer,
    staker,
    stranger,
    thief,
    registry: bindings.Registry__factory.connect(addresses.registry, deployer),
    clock: bindings.Clock__factory.connect(addresses.clock, deployer),
    stakingPool: bindings.StakingPool__factory.connect(addresses.stakingPool, deployer),
    feeRecipient: bindings.FeeRecipient__factory.connect(addresses.feeRecipient, deployer),
    withdrawalQueue: bindings.WithdrawalQueue__factory.connect(addresses.withdrawalQueue, deployer),
    pools: bindings.Pools__factory.connect(addresses.pools, deployer),
    accounting: bindings.Accounting__factory.connect(addresses.accounting, deployer),
    poolWithdrawals: bindings.PoolWithdrawals__factory.connect(addresses.poolWithdrawals, deployer),
    producers: bindings.Producers__factory.connect(addresses.producers, deployer),
    clusters: bindings.Clusters__factory.connect(addresses.clusters, deployer),
    ceremonies: bindings.Ceremonies__factory.connect(addresses.ceremonies, deployer),
    dkgDisputes: bindings.DkgDisputes__factory.connect(addresses.dkgDisputes, deployer),
    payroll: bindings.Payroll__factory.connect(addresses.payroll, deployer),
    cdt: bindings.Cdt__factory.connect(addresses.cdt, deployer),
    cdtStaking: bindings.CdtStaking__factory.connect(addresses.cdtStaking, deployer),
    wrappedBondEther: bindings.WrappedBondEther__factory.connect(addresses.wrappedBondEther, deployer),
    windDown: bindings.WindDown__factory.connect(addresses.windDown, deployer),
    rateAdapter: bindings.RateAdapter__factory.connect(addresses.rateAdapter, deployer),
    views: bindings.NetworkViews__factory.connect(addresses.views, deployer),
    depositContract: bindings.IDepositContract__factory.connect(ethereum.facts.depositContract, deployer),
  }
}

/** Returns the receipt of a transaction. */
export async function getReceipt(
  sent: ContractTransactionResponse | Promise<ContractTransactionResponse>,
): Promise<TransactionReceipt> {
  const { provider, hash } = await sent
  const receipt = await provider.getTransactionReceipt(hash)
  if (receipt === null) throw new Error(`expected a receipt of ${hash}`)
  return receipt
}

/** Returns the arguments of all events of this name that a contract has emitted in a transaction. */
export async function getEvents(
  sent: Parameters<typeof getReceipt>[0],
  contract: BaseContract,
  name: string,
): Promise<Result[]> {
  const event = contract.interface.getEvent(name)
  if (event === null) throw new Error(`expected the name of an event, got ${name}`)

  const logs = (await getReceipt(sent)).logs.filter(
    ({ address, topics }) => address === contract.target && topics[0] === event.topicHash,
  )
  return logs.map(({ data, topics }) => contract.interface.decodeEventLog(event, data, topics))
}
