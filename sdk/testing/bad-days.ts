// A slashing pause and a wind-down, by the proofs and the periods that the contracts ask for.
import { formatEther } from 'ethers'
import { BINDINGS } from '../../deploy/plan.ts'
import { getLatestView } from '../../lib/client/network.ts'
import type { PackedPool } from '../../lib/client/reads/pool-lifecycle.ts'
import { computeExitFee, convertToAssets, getOverview } from '../../lib/client/reads/queries.ts'
import { assertNotWoundDown, GWEI, proveBalances, readPools, readValidatorBalances } from './balance-proofs.ts'
import { TestingError } from './errors.ts'
import type { Fork } from './fork.ts'
import { reportValidator } from './pools.ts'

/**
 * Reports a pool's validator as slashed, which retires the pool and takes a penalty from each member's bond. The
 * validator itself loses nothing, because the simulated validators share one balance, and healthy pools would show the
 * loss too.
 * @param wei Its balance.
 */
export const slashValidator = (fork: Fork, { id, index }: PackedPool, wei: bigint): Promise<void> =>
  reportValidator(fork, id, { index: BigInt(index), gwei: wei / GWEI, isSlashed: true })

/** Returns the wei that an expected penalty has to exceed for a pause (`StakingPool._needsPause`). */
async function readPauseThreshold({ network }: Fork): Promise<bigint> {
  const view = await getLatestView(network)
  const overview = await getOverview(network, view)
  const bonds = convertToAssets(overview, await view.read('producers', 'activeBondShares'))
  const exitFee = computeExitFee(network, overview.totalAssets)
  return bonds > exitFee ? bonds : exitFee
}

/**
 * Slashes as few pools as it takes, and proves a mass slashing on the whole chain, which puts their balances at risk.
 * @throws TestingError WRONG_STATE if all pools together have too little. None is slashed then.
 */
export async function startSlashingPause(fork: Fork): Promise<void> {
  await assertNotWoundDown(fork)
  if (await fork.stakingPool.isSlashingPaused()) return

  const [validators, threshold, epoch] = await Promise.all([
    readValidatorBalances(fork),
    readPauseThreshold(fork),
    fork.clock.epoch(),
  ])
  let atRisk = validators.reduce((sum, { pool, wei }) => (epoch < pool.penaltyEpoch ? sum + wei : sum), 0n)
  const chosen = []

  for (const validator of validators.filter(({ pool }) => pool.stage === 'indexed')) {
    if (atRisk > threshold) break
    atRisk += validator.wei
    chosen.push(validator)
  }

  if (atRisk <= threshold) {
    const problem = `a pause needs slashed pools of over ${formatEther(threshold)} ETH, but only ${formatEther(atRisk)} ETH can be slashed`
    const advice = 'each pool can be slashed once, so start from a snapshot, or with more active pools'
    throw new TestingError('WRONG_STATE', `${problem}: ${advice}`, { threshold, atRisk })
  }

  for (const { pool, wei } of chosen) await slashValidator(fork, pool, wei)
  await proveBalances(fork, 0n, { isMassSlashing: true })
}

/** Returns the seconds until Ethereum has applied the penalty of each slashed pool. */
export async function readPauseSeconds(fork: Fork): Promise<number> {
  const [pools, epoch] = await Promise.all([readPools(fork), fork.clock.epoch()])
  const last = pools.reduce((latest, { penaltyEpoch }) => Math.max(latest, penaltyEpoch), 0)
  return Math.max(1, (last - Number(epoch)) * fork.network.secondsPerEpoch)
}

export async function endSlashingPause(fork: Fork): Promise<void> {
  if (!(await fork.stakingPool.isSlashingPaused())) return

  await fork.node.mineAfter(await readPauseSeconds(fork))
  await proveBalances(fork, 0n)
}

export async function declareWindDown({ node, addresses, stakingPool }: Fork): Promise<void> {
  if (await stakingPool.isWoundDown()) return

  const windDown = BINDINGS.windDown.connect(addresses.windDown, node.provider)
  const [from, head] = await Promise.all([windDown.declarableFrom(), node.getHead()])
  await node.mineAfter(Math.max(1, Number(from) - head.timestamp))
  await node.send(windDown.declare.populateTransaction())
}
