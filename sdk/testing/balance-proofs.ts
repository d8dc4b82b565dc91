import { formatEther, ZeroHash } from 'ethers'
import { getLatestView } from '../../lib/client/network.ts'
import { getPackedPools, type PoolState, sumSentInStage } from '../../lib/client/reads/pool-lifecycle.ts'
import {
  buildBalanceLeaves,
  getPendingDepositGindex,
  hashPublicKey,
  merkleize,
  SLASHINGS_GINDEX,
  toChunk,
  VALIDATOR_COUNT,
} from './beacon-state.ts'
import { TestingError } from './errors.ts'
import type { Fork } from './fork.ts'

export const GWEI = 10n ** 9n
/** Returns whether a pool's balance is that of a validator, rather than that of a pending deposit. */
export const hasValidator = ({ stage }: PoolState): boolean => ['indexed', 'exiting', 'stopped'].includes(stage)

/** This number of pools fits into one transaction, even if all are in the entry queue. */
const POOLS_PER_CALL = 200
/** SSZ packs four uint64 values into a leaf. */
const AMOUNTS_PER_LEAF = 4

export const readPools = async ({ network }: Fork) => getPackedPools(await getLatestView(network))
const clampToZero = (amount: bigint): bigint => (amount > 0n ? amount : 0n)

/**
 * Returns the wei that the validators hold according to the accounting: all assets that are neither in the staking pool
 * nor in the entry queue. It is derived from the contracts alone, so a test may revert to any snapshot.
 */
export async function readValidatorBalance(fork: Fork): Promise<bigint> {
  const { stakingPool } = fork
  const [totalAssets, reserve, { balance }] = await Promise.all([
    stakingPool.totalSupply(),
    stakingPool.reserve(),
    stakingPool.cashPosition(),
  ])
  return totalAssets + reserve - balance - sumSentInStage(await readPools(fork), 'deposited')
}

/** Returns each pool that has a validator, with its part of `readValidatorBalance` in wei. */
export async function readValidatorBalances(fork: Fork) {
  const pools = (await readPools(fork)).filter(hasValidator)
  const balances = splitByWeight(
    clampToZero(await readValidatorBalance(fork)),
    pools.map(({ sent }) => sent),
  )
  return pools.map((pool, position) => ({ pool, wei: balances[position] ?? 0n }))
}

/** @throws TestingError WRONG_STATE */
export async function assertNotWoundDown({ stakingPool }: Fork): Promise<void> {
  if (await stakingPool.isWoundDown())
    throw new TestingError('WRONG_STATE', 'the network is wound down, so its balances can no longer be proven')
}

/** Adds wei to the staking pool's balance without a call, as a beacon chain withdrawal does. */
export async function creditStakingPool({ node, addresses }: Fork, wei: bigint): Promise<void> {
  await node.setBalance(addresses.stakingPool, (await node.provider.getBalance(addresses.stakingPool)) + wei)
}

type ChainState = {
  /** Whether so much stake is slashed that slashed pools may lose everything. By default, a pause stays as it is. */
  readonly isMassSlashing?: boolean
}

/**
 * Completes a balance proof that books a profit (wei), or a loss if it is negative.
 * @throws TestingError BAD_ARGUMENT if the validators hold less than the loss, or WRONG_STATE after a wind-down.
 */
export async function proveBalances(fork: Fork, profit: bigint, chain: ChainState = {}): Promise<void> {
  await assertNotWoundDown(fork)
  const pools = await readPools(fork)
  const active = pools.filter(hasValidator)
  const validatorBalance = await readValidatorBalance(fork)
  const maxLoss = active.length === 0 ? 0n : clampToZero(validatorBalance)
  if (-profit > maxLoss) {
    const message = `expected a loss of at most ${formatEther(maxLoss)} ETH, which validators have, got ${formatEther(-profit)} ETH`
    throw new TestingError('BAD_ARGUMENT', `${message}: lose less, or call activatePools first`, { maxLoss })
  }
  const newBalance = clampToZero(validatorBalance + profit)
  const gwei = active.length === 0 ? 0n : newBalance / GWEI
  // Validator balances are whole gwei. The remainder arrives like an execution reward.
  await creditStakingPool(fork, newBalance - gwei * GWEI)
  await submitProof(fork, gwei, new Map(pools.map(({ id, sent }) => [BigInt(id), sent / GWEI])), chain)
}

/**
 * Takes a snapshot, and proves each pool by the rule that `Accounting.getProofTargets` names.
 * @param gwei What all validators have. They share it by the sizes of their pools.
 * @param sent The gwei of each pool's deposit, by pool id
 */
async function submitProof(
  fork: Fork,
  gwei: bigint,
  sent: ReadonlyMap<bigint, bigint>,
  chain: ChainState,
): Promise<void> {
  const { node, accounting, pools, stakingPool } = fork
  const snapshotId = await accounting.takeSnapshot.staticCall()
  await node.send(accounting.takeSnapshot.populateTransaction())
  // At least one call is needed to complete the proof, even if there is no pool.
  const firstPoolIds = Array.from(
    { length: Math.max(1, Math.ceil(sent.size / POOLS_PER_CALL)) },
    (_, callIndex) => 1 + callIndex * POOLS_PER_CALL,
  )
  const targets = await Promise.all(
    firstPoolIds.map((first) => accounting.getProofTargets(snapshotId, first, POOLS_PER_CALL, VALIDATOR_COUNT)),
  )

  const sizes = targets.flatMap(({ poolIds }) => [...poolIds].map((poolId) => sent.get(poolId) ?? 0n))
  const balances = splitByWeight(gwei, sizes)
  const indices = targets.flatMap(({ validators }) => [...validators])
  const leaves = new Map(
    buildBalanceLeaves(new Map(indices.map((index, position) => [index, balances[position] ?? 0n]))),
  )
  // In the mock state, a pool's position in the pending deposits is its id.
  const credentials = await stakingPool.withdrawalCredentials()
  for (const poolId of targets.flatMap(({ queued }) => [...queued])) {
    const keyRoot = hashPublicKey(await pools.publicKey(poolId))
    leaves.set(
      getPendingDepositGindex(poolId),
      merkleize([keyRoot, credentials, toChunk(sent.get(poolId) ?? 0n), ZeroHash, toChunk(0n)]),
    )
  }

  const slashings = await buildSlashingsVector(fork, chain)
  if (slashings !== undefined) leaves.set(SLASHINGS_GINDEX, merkleize(slashings))

  const mockState = await fork.publishState(leaves)
  if (slashings !== undefined) {
    const branch = mockState.getBranch(SLASHINGS_GINDEX)
    await node.send(accounting.proveSlashings.populateTransaction(snapshotId, mockState.state, slashings, branch))
  }
  for (const [callIndex, { validators, queued }] of targets.entries()) {
    const entries = [...queued].map((position) => ({ position, slot: 0n, signatureRoot: ZeroHash }))
    const deposits = { deposits: entries, ...mockState.prove([...queued].map(getPendingDepositGindex)) }
    const proof = {
      state: mockState.state,
      balances: mockState.proveValidatorBalances([...validators]),
      queued: [...queued],
      deposits,
      payload: [],
    }
    await node.send(
      accounting.proveBalances.populateTransaction(snapshotId, 1 + callIndex * POOLS_PER_CALL, POOLS_PER_CALL, proof),
    )
  }
}

/** Returns the leaves of the `slashings` vector. Undefined if no slashed pool awaits its penalty. */
async function buildSlashingsVector(fork: Fork, { isMassSlashing }: ChainState): Promise<string[] | undefined> {
  const epoch = await fork.clock.epoch()
  if (!(await readPools(fork)).some(({ penaltyEpoch }) => epoch < penaltyEpoch)) return undefined
  const isLarge = isMassSlashing ?? (await fork.stakingPool.isSlashingPaused())
  const slashedGwei = isLarge ? fork.parameters.totalLossThreshold / GWEI : 0n
  const length = Number(fork.chain.epochsPerSlashingsVector) / AMOUNTS_PER_LEAF
  return Array.from({ length }, (_, index) => (index === 0 ? toChunk(slashedGwei) : ZeroHash))
}

/** Splits an amount by weights, so that the parts add up to it exactly. */
function splitByWeight(amount: bigint, weights: readonly bigint[]): readonly bigint[] {
  let remaining = amount
  let remainingWeight = weights.reduce((sum, weight) => sum + weight, 0n)
  return weights.map((weight) => {
    const part = (remaining * weight) / remainingWeight
    remaining -= part
    remainingWeight -= weight
    return part
  })
}
