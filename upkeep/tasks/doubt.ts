import { WEI_PER_GWEI } from '../../client/amounts.ts'
import { read, type Work } from '../task.ts'
import { livePools, withValidators } from './pools.ts'

/** A price is in doubt while one of this many slashed pools waits for its penalty (`Counts`). */
const MASS = 3
/** They have to hold more than this part of all ETH. */
const PART = 10n

/** What changes in an epoch: the slashed pools, their penalties that are due, and their gwei. */
type Change = { readonly epoch: number; readonly pools: number; readonly due: number; readonly gwei: bigint }

/**
 * Returns the first epoch whose count would not be in doubt, by the balances of now. Undefined if a
 * count of now would not be in doubt.
 */
export async function doubtEnd(work: Work): Promise<number | undefined> {
  const live = livePools(work)
  const slashed = live.filter(({ isSlashed }) => isSlashed)
  if (slashed.length < MASS) return undefined
  const balances = new Map((await withValidators(work, live)).map(({ pool, validator }) => [pool.id, validator.balance]))
  const inPools = live.reduce((sum, { id, amount }) => sum + (balances.get(id) ?? amount), 0n)
  const assets = inPools * WEI_PER_GWEI + (await work.contracts.balance(work.contracts.addresses.stakingPool))
  const changes: Change[] = []
  for (const { id, amount } of slashed) {
    const penalty = Number((await read<{ readonly penaltyEpoch: bigint }>(work, 'pools', 'pool', id)).penaltyEpoch)
    const balance = balances.get(id) ?? 0n
    // After its penalty a pool counts as what was sent, until it is withdrawable.
    changes.push(
      { epoch: work.epoch, pools: 1, due: 1, gwei: balance },
      { epoch: Math.max(work.epoch, penalty), pools: 0, due: -1, gwei: amount - balance },
      { epoch: Math.max(work.epoch, penalty + work.contracts.chain.epochsPerSlashingsVector / 2), pools: -1, due: 0, gwei: -amount },
    )
  }
  const end = firstWithoutDoubt(changes, assets)
  return end === work.epoch ? undefined : end
}

/** Returns the first epoch whose changes leave no doubt. `assets` is all ETH, in wei. */
function firstWithoutDoubt(changes: readonly Change[], assets: bigint): number | undefined {
  let [pools, due, gwei] = [0, 0, 0n]
  const sorted = changes.toSorted((a, b) => a.epoch - b.epoch)
  for (const [epoch, together] of Map.groupBy(sorted, (change) => change.epoch)) {
    for (const change of together) [pools, due, gwei] = [pools + change.pools, due + change.due, gwei + change.gwei]
    if (due === 0 || pools < MASS || PART * gwei * WEI_PER_GWEI <= assets) return epoch
  }
  return undefined
}

/** Returns whether the last count has left the price in doubt. */
export const isInDoubt = (work: Pick<Work, 'contracts'>): Promise<boolean> => read(work, 'stakingPool', 'isInDoubt')
