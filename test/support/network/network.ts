import type { SecretKey } from '@chainsafe/blst'
import { concat, keccak256 } from 'ethers'
import type { NetworkConnection } from 'hardhat/types/network'
import type { ProtocolParameters } from '../../../deploy/parameters.ts'
import { planCreations, predictAddresses } from '../../../deploy/plan.ts'
import systemContracts from '../../../devnet/chain/execution/system-contracts.json' with { type: 'json' }
import { Directory__factory } from '../../../typechain-types/factories/contracts/Directory__factory.ts'
import { Clusters__factory } from '../../../typechain-types/factories/contracts/pools/Clusters__factory.ts'
import { DkgDisputes__factory } from '../../../typechain-types/factories/contracts/pools/DkgDisputes__factory.ts'
import { KeyGeneration__factory } from '../../../typechain-types/factories/contracts/pools/KeyGeneration__factory.ts'
import { Pools__factory } from '../../../typechain-types/factories/contracts/pools/Pools__factory.ts'
import { Rotations__factory } from '../../../typechain-types/factories/contracts/pools/Rotations__factory.ts'
import { Producers__factory } from '../../../typechain-types/factories/contracts/producers/Producers__factory.ts'
import { Counts__factory } from '../../../typechain-types/factories/contracts/staking/Counts__factory.ts'
import { Payroll__factory } from '../../../typechain-types/factories/contracts/staking/Payroll__factory.ts'
import { StakingPool__factory } from '../../../typechain-types/factories/contracts/staking/StakingPool__factory.ts'
import { WindDown__factory } from '../../../typechain-types/factories/contracts/staking/WindDown__factory.ts'
import { WithdrawalQueue__factory } from '../../../typechain-types/factories/contracts/staking/WithdrawalQueue__factory.ts'
import { at } from '../at.ts'
import { compressed, depositSigningRoot, randomRoot } from '../contracts/deposits.ts'
import { aggregateG2, digestOf, dkgDigest, g1, g2, newKey } from '../contracts/signatures.ts'
import { randomBytes } from '../randomness.ts'
import { type Member, servantsOf, startChain } from './chain.ts'

export type Network = Awaited<ReturnType<typeof startNetwork>>

/**
 * All contracts of a deployment, on a chain whose time and beacon states the test moves. `ceremonies` and `judge` send what only the
 * contracts may send that end key generations and judge dealings.
 */
export async function startNetwork(connection: NetworkConnection, choices: Partial<ProtocolParameters> = {}) {
  const { ethers, networkHelpers } = connection
  const [deployer, staker, stranger] = await ethers.getSigners()
  if (!deployer || !staker || !stranger) throw new Error('expected three signers')
  // Nobody counts balances here.
  const chain = await startChain(connection, { staleAfter: 1_000_000n, ...choices })
  for (const { address, code } of [systemContracts.depositContract, systemContracts.withdrawalRequests]) {
    await networkHelpers.setCode(address, code)
  }

  const addresses = predictAddresses(deployer.address, await deployer.getNonce())
  const creations = planCreations({ addresses, chain: chain.facts, parameters: chain.parameters })
  await chain.begin()
  for (const creation of Object.values(creations)) await deployer.sendTransaction(creation)
  const contracts = {
    directory: Directory__factory.connect(addresses.directory, deployer),
    stakingPool: StakingPool__factory.connect(addresses.stakingPool, deployer),
    withdrawalQueue: WithdrawalQueue__factory.connect(addresses.withdrawalQueue, deployer),
    pools: Pools__factory.connect(addresses.pools, deployer),
    counts: Counts__factory.connect(addresses.counts, deployer),
    producers: Producers__factory.connect(addresses.producers, deployer),
    clusters: Clusters__factory.connect(addresses.clusters, deployer),
    keyGeneration: KeyGeneration__factory.connect(addresses.keyGeneration, deployer),
    rotations: Rotations__factory.connect(addresses.rotations, deployer),
    dkgDisputes: DkgDisputes__factory.connect(addresses.dkgDisputes, deployer),
    payroll: Payroll__factory.connect(addresses.payroll, deployer),
    windDown: WindDown__factory.connect(addresses.windDown, deployer),
  }
  const { producers, clusters, keyGeneration, dkgDisputes, stakingPool } = contracts
  const people = { deployer, staker, stranger, ceremonies: await chain.as(keyGeneration), judge: await chain.as(dkgDisputes) }

  /** Books a gain (wei), as a count does, and waits until it is in the price. */
  const gain = async (amount: bigint) => {
    const epoch = await chain.epochNow()
    await stakingPool.connect(await chain.as(addresses.counts)).book(amount, 0n, epoch)
    await chain.toEpoch(BigInt(epoch) + chain.parameters.releaseTime + 1n)
  }
  return { ...chain, ...servantsOf(chain, producers, clusters), ...contracts, ...people, connection, addresses, gain }
}

export type ResultChoices = {
  readonly groupSecret?: SecretKey
  /** Places of the members that sign, from 0. */
  readonly signers?: readonly number[]
  readonly credentials?: string
  readonly gwei?: bigint
  readonly round?: number
  readonly pool?: number
  /** Compressed. */
  readonly publicShares?: string
}

export const bitsOf = (places: readonly number[]) => places.reduce((bits, place) => bits | (1n << BigInt(place)), 0n)
export const keysOf = (members: readonly Member[], cluster: readonly bigint[], places: readonly number[]) =>
  places.map((place) => at(members, Number(at(cluster, place)) - 1).key)

type KeyMakers = Pick<Network, 'clusters' | 'keyGeneration' | 'stakingPool' | 'chainId'> & {
  readonly facts: { readonly genesisForkVersion: string }
}

/** A result as a pool's cluster would sign it. The key is whole in the test's hand; the chain cannot tell. */
export async function resultOf(
  { clusters, keyGeneration, stakingPool, chainId, facts }: KeyMakers,
  { members, poolId }: { readonly members: readonly Member[]; readonly poolId: number },
  choices: ResultChoices = {},
) {
  const { groupSecret = newKey(), signers = [0, 1, 2, 3], gwei = 1_000_000_000n } = choices
  const { members: cluster, round } = await clusters.ceremonyOf(poolId)
  const publicShares = choices.publicShares ?? concat(cluster.map(() => randomBytes(48)))
  const [transcriptRoot, groupKey] = [randomRoot(), g1(groupSecret.toPublicKey())]
  const outcome = {
    poolId: choices.pool ?? poolId,
    round: choices.round ?? Number(round),
    groupKey,
    publicSharesHash: keccak256(publicShares),
    transcriptRoot,
  }
  const digest = dkgDigest({ chainId, verifyingContract: String(keyGeneration.target) }, outcome)
  const credentials = choices.credentials ?? (await stakingPool.withdrawalCredentials())
  const deposit = { publicKey: compressed(groupSecret), credentials, gwei, genesisForkVersion: facts.genesisForkVersion }
  const result = {
    groupKey,
    depositSignature: g2(groupSecret.sign(depositSigningRoot(deposit))),
    publicShares,
    transcriptRoot,
    signers: bitsOf(signers),
    signature: aggregateG2(keysOf(members, cluster, signers).map((key) => key.sign(digest))),
  }
  return { result, publicKey: deposit.publicKey }
}

/** The arguments of `nameAbsent`, signed by the members at `signers`. */
export async function absenceOf(
  { clusters, keyGeneration, chainId }: Network,
  { members, poolId }: { readonly members: readonly Member[]; readonly poolId: number },
  { absent, signers }: { readonly absent: readonly number[]; readonly signers: readonly number[] },
) {
  const { members: cluster, round } = await clusters.ceremonyOf(poolId)
  const types = {
    DkgFailure: [
      { name: 'poolId', type: 'uint32' },
      { name: 'round', type: 'uint32' },
      { name: 'absent', type: 'uint256' },
    ],
  }
  const judge = { chainId, verifyingContract: String(keyGeneration.target) }
  const digest = digestOf(judge, types, { poolId, round, absent: bitsOf(absent) })
  const signature = aggregateG2(keysOf(members, cluster, signers).map((key) => key.sign(digest)))
  return [poolId, bitsOf(absent), bitsOf(signers), signature] as const
}
