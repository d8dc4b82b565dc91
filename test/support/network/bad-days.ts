// Takes a network with active pools into its bad states.
import assert from 'node:assert/strict'
import { slash as slashPools } from './fixtures.ts'
import type { Network } from './network.ts'

/** So much of the chain's stake is slashed too that the pool loses 15% of its balance. */
const SLASHED_FRACTION = 0.05

/** Slashes a pool, and reports it. */
export async function reportSlashing(net: Network, poolId: number): Promise<void> {
  await slashPools(net, [poolId])
  await net.report(poolId)
}

/** Slashes a pool, reports it, and proves the balances. */
export async function slash(net: Network, poolId: number): Promise<void> {
  await reportSlashing(net, poolId)
  await net.proveBalances()
}

/** Slashes a pool together with many other validators, which starts the slashing pause. */
export async function startPause(net: Network, poolId: number): Promise<void> {
  net.beacon.slashStrangers(SLASHED_FRACTION)
  await slash(net, poolId)
  assert.equal(await net.stakingPool.isSlashingPaused(), true)
}

/** Starts the slashing pause, and waits for the penalty that ends it. In a small network, the bonds cannot cover it. */
export async function bookLargeLoss(net: Network, poolId: number): Promise<void> {
  await startPause(net, poolId)
  while (await net.stakingPool.isSlashingPaused()) await net.advance({ days: 5 })
}

/** Lets the proofs stop, and declares the wind-down. */
export async function windDown(net: Network): Promise<void> {
  await net.wait({ days: 29 })
  await net.windDown.declare()
}
