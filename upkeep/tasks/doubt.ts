import { WEI_PER_GWEI } from '../../client/amounts.ts'
import { read, type Work } from '../task.ts'
import { livePools, withValidators } from './pools.ts'

/** A price is in doubt while this many slashed pools wait for their penalty (`Counts`). */
const MASS = 3
/** They have to hold more than this part of all ETH. */
const PART = 10n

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
  const waiting: { readonly until: number; readonly wei: bigint }[] = []
  for (const { id } of slashed) {
    const { penaltyEpoch } = await read<{ readonly penaltyEpoch: bigint }>(work, 'pools', 'pool', id)
    if (penaltyEpoch > work.epoch) waiting.push({ until: Number(penaltyEpoch), wei: (balances.get(id) ?? 0n) * WEI_PER_GWEI })
  }
  // The pools with the latest penalties keep the doubt alive.
  let held = 0n
  for (const [place, { until, wei }] of waiting.sort((a, b) => b.until - a.until).entries()) {
    held += wei
    if (place + 1 >= MASS && PART * held > assets) return until
  }
  return undefined
}

/** Returns whether the last count has left the price in doubt. */
export const isInDoubt = (work: Pick<Work, 'contracts'>): Promise<boolean> => read(work, 'stakingPool', 'isInDoubt')
