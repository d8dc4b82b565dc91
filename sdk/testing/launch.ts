import { computeAddress, concat, id, keccak256, SigningKey, TypedDataEncoder, ZeroHash } from 'ethers'
import { MAINNET } from '../../deploy/known-chains.ts'
import mainnet from '../../deploy/parameters/mainnet.json' with { type: 'json' }
import { BINDINGS, type NetworkPlan, planCreations, predictAddresses } from '../../deploy/plan.ts'
import { getLatestView } from '../../lib/client/network.ts'
import { getProducers, listAllIds } from '../../lib/client/reads/pool-lifecycle.ts'
import { getOverview } from '../../lib/client/reads/queries.ts'
import systemContracts from '../../lib/ethereum/execution/system-contracts.json' with { type: 'json' }
import { proveBalances } from './balance-proofs.ts'
import { FINALIZED_EPOCH_GINDEX, getRandaoMixGindex, toChunk } from './beacon-state.ts'
import { type Fork, openFork } from './fork.ts'
import { derivePublicKey, sign } from './keys.ts'
import { HELPER_ACCOUNT, type TestNode } from './node.ts'
import { depositPool, GROUP_SECRET, reportPools } from './pools.ts'

// Takes a new network through every step up to its first active pools, with real signatures. A producer's BLS secret key
// is its id, so the aggregate key of a cluster is the sum of its members' ids.

/** The full pools that the bonds of the minimum number of producers allow. */
export const MAX_POOLS = Math.floor(
  (mainnet.numbers.minProducers * mainnet.numbers.maxLeverage * Number(mainnet.wei.bond)) /
    Number(mainnet.wei.maxPoolSize),
)

/** Deploys all contracts. Registers producers, and activates `poolCount` full pools. */
export async function launch(node: TestNode, poolCount: number): Promise<Fork> {
  const fork = await openFork(node, await deploy(node))
  const { network, parameters, stakingPool, pools } = fork
  await registerProducers(fork)
  await node.mineAfter(Number(parameters.activationDelay) * network.secondsPerEpoch)
  await proveBalances(fork, 0n)
  const stake = BigInt(poolCount) * parameters.maxPoolSize - (await stakingPool.freeEther())
  await node.send(stakingPool.deposit.populateTransaction({ value: stake }))
  for (let poolId = 1; poolId <= poolCount; poolId++) {
    await node.send(pools.requestPool.populateTransaction())
    await drawCluster(fork)
    await generateKey(fork, poolId)
    await depositPool(fork, poolId)
  }
  await reportPools(fork)
  await proveBalances(fork, 0n)
  return fork
}

/** Returns the registry's address. */
async function deploy(node: TestNode): Promise<string> {
  const { depositContract, withdrawalRequests } = systemContracts
  for (const contract of [depositContract, withdrawalRequests]) {
    if ((await node.provider.getCode(contract.address)) === '0x') await node.setCode(contract)
  }
  const addresses = predictAddresses(HELPER_ACCOUNT, await node.provider.getTransactionCount(HELPER_ACCOUNT))
  const chain = {
    ...MAINNET,
    genesisTime: BigInt((await node.getHead()).timestamp),
    genesisValidatorsRoot: id('a made-up beacon chain'),
    depositContract: depositContract.address,
  }
  const entries = Object.values(mainnet).flatMap((group) =>
    Object.entries(group).map(([name, value]) => [name, BigInt(value)]),
  )
  const parameters = Object.fromEntries(entries) as NetworkPlan['parameters']
  for (const creation of Object.values(planCreations({ addresses, chain, parameters }))) await node.send(creation)
  return addresses.registry
}

const getOperatorKey = (producerId: bigint) => new SigningKey(id(`operator ${producerId}`))

/** Signs a digest with the operator key of a producer that `launch` has registered. */
export function signAsOperator(producerId: bigint, digest: string) {
  const { r, yParityAndS } = getOperatorKey(producerId).sign(digest)
  return { r, vs: yParityAndS }
}

async function registerProducers(fork: Fork): Promise<void> {
  const { node, addresses, parameters } = fork
  const producers = BINDINGS.producers.connect(addresses.producers, node.provider)
  for (let secret = 1n; secret <= parameters.minProducers; secret++) {
    const operatorKey = getOperatorKey(secret)
    const operator = computeAddress(operatorKey)
    const key = derivePublicKey(secret).point
    const claim = { owner: HELPER_ACCOUNT, operator, signingKey: concat(Object.values(key)) }
    const digest = hashTypedData(
      fork,
      addresses.producers,
      'ProofOfPossession(address owner,address operator,bytes signingKey)',
      claim,
    )
    const registration = [
      HELPER_ACCOUNT,
      operator,
      operatorKey.sign(digest).serialized,
      key,
      sign(secret, digest),
      '',
    ] as const
    await node.send(producers.register.populateTransaction(...registration, { value: parameters.bond }))
  }
  await checkIn(fork)
}

/** Checks in the producers that `launch` has registered, except those that have left or must top up their bond first. */
export async function checkIn(fork: Fork): Promise<void> {
  const { node, network, addresses, parameters } = fork
  const view = await getLatestView(network)
  const launched = await getProducers(view, await getOverview(network, view), listAllIds(parameters.minProducers))
  const producers = BINDINGS.producers.connect(addresses.producers, node.provider)
  const { timestamp } = await node.getHead()
  const digest = hashTypedData(fork, addresses.producers, 'CheckIn(uint256 timestamp)', { timestamp })
  const signatures = launched
    .filter(({ left, penalties }) => left === undefined && 2n * penalties <= network.bond)
    .map((producer) => signAsOperator(BigInt(producer.id), digest))
  await node.send(producers.checkIn.populateTransaction(timestamp, signatures))
}

/** Lets the time pass until the seed of the next draw is final, and makes that draw. */
export async function drawCluster({
  node,
  network,
  addresses,
  chain,
  parameters,
  clock,
  publishState,
}: Fork): Promise<void> {
  const clusters = BINDINGS.clusters.connect(addresses.clusters, node.provider)
  const epoch = await clusters.getSeedEpoch(await clusters.nextDrawId())
  await node.mineAfter(Number(epoch + 1n - (await clock.epoch())) * network.secondsPerEpoch)
  const mix = id(`a made-up mix of epoch ${epoch}`)
  const mixGindex = getRandaoMixGindex(epoch, chain.epochsPerHistoricalVector)
  const { timestamp, state, getBranch } = await publishState(
    new Map([[mixGindex, mix]]).set(FINALIZED_EPOCH_GINDEX, toChunk(epoch + 1n)),
  )
  const randao = { mix, branch: getBranch(mixGindex) }
  const finality = { epoch: epoch + 1n, branch: getBranch(FINALIZED_EPOCH_GINDEX) }
  await node.send(clusters.draw.populateTransaction({ timestamp, state, randao, finality }, parameters.minProducers))
}

/** Returns the result of a pool's running ceremony, signed by all its members and dealers. */
export async function signCeremonyResult(fork: Fork, poolId: number) {
  const { node, addresses } = fork
  const { drawId, attempt, members, dealers } = await BINDINGS.clusters
    .connect(addresses.clusters, node.provider)
    .getCeremony(poolId)
  const { compressed } = derivePublicKey(GROUP_SECRET)
  // Each member has the whole secret as its share.
  const publicShares = concat([...members].map(() => compressed))
  const transcriptRoot = ZeroHash
  const type =
    'CeremonyResult(uint32 poolId,uint32 drawId,uint32 attempt,bytes groupKey,bytes32 publicSharesHash,bytes32 transcriptRoot)'
  const outcome = {
    poolId,
    drawId,
    attempt,
    groupKey: compressed,
    publicSharesHash: keccak256(publicShares),
    transcriptRoot,
  }
  const secret = [...members, ...dealers].reduce((sum, member) => sum + member, 0n)
  const signature = sign(secret, hashTypedData(fork, addresses.ceremonies, type, outcome))
  return {
    attempt,
    publicShares,
    transcriptRoot,
    members: 2n ** BigInt(members.length) - 1n,
    dealers: 2n ** BigInt(dealers.length) - 1n,
    signature,
  }
}

async function generateKey(fork: Fork, poolId: number): Promise<void> {
  const { node, addresses } = fork
  const result = await signCeremonyResult(fork, poolId)
  await node.send(
    BINDINGS.ceremonies
      .connect(addresses.ceremonies, node.provider)
      .completeDkg.populateTransaction(poolId, derivePublicKey(GROUP_SECRET).point, result),
  )
}

/** Returns the EIP-712 digest of a message for one of the contracts. */
export function hashTypedData(
  { network: { chainId } }: Fork,
  verifyingContract: string,
  type: string,
  message: object,
): string {
  const [name = '', ...members] = type.slice(0, -1).split(/[(,]/)
  const struct = members.map((member) => member.split(' ')).map(([type = '', name = '']) => ({ type, name }))
  return TypedDataEncoder.hash(
    { name: 'Open Pools', version: '1', chainId, verifyingContract },
    { [name]: struct },
    message,
  )
}
