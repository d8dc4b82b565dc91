import { GWEI, hasValidator, readPools, readValidatorBalance } from '#sdk/testing/balance-proofs.ts'
import { TestingError } from '#sdk/testing/errors.ts'
import type { Fork } from '#sdk/testing/fork.ts'
import { reportValidator } from '#sdk/testing/pools.ts'

/**
 * Reports a pool's validator as slashed, which retires the pool and takes a penalty from each member's bond. The
 * validator itself loses nothing, because the simulated validators share one balance, and healthy pools would show the
 * loss too.
 * @throws TestingError BAD_ARGUMENT if no such pool is active.
 */
export async function slashPool(fork: Fork, poolId: number): Promise<void> {
  const pools = (await readPools(fork)).filter(hasValidator)
  const active = pools.filter(({ stage }) => stage === 'indexed')
  const pool = active.find(({ id }) => id === poolId)

  if (pool === undefined) {
    const ids = active.map(({ id }) => id).join(', ') || 'none'
    throw new TestingError('BAD_ARGUMENT', `pool ${poolId} is not active. Active pools: ${ids}`)
  }

  const gwei = (await readValidatorBalance(fork)) / GWEI / BigInt(pools.length)
  await reportValidator(fork, pool.id, { index: BigInt(pool.index), gwei, isSlashed: true })
}
