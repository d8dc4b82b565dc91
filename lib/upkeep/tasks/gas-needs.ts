import { SNAPSHOT_GAS } from '#client/gas.ts'
import { WEI_PER_GWEI } from '#common/amounts.ts'
import type { GasFunds } from '#contracts/ports.ts'
import { findLowest, isWithinLimits } from '#contracts/transactions/funds.ts'
import { isLikelyToFinish, type ProofPlan } from './proof-funding.ts'

/** Amounts of ETH are rounded up to this many wei, and prices to a gwei. */
const ETH_STEP = 10n ** 16n
/** The most steps that are searched: about 10,000 ETH, or a million gwei. */
const MAX_STEPS = 2n ** 20n

/** What an operator lacks to start a balance proof. Only the values that are too low are set, in wei or wei per gas. */
export type GasNeeds = {
  readonly balance?: bigint
  readonly maxGasPrice?: bigint
  readonly dailyGasBudget?: bigint
}

type Means = Required<GasNeeds>

const STEPS: Means = { balance: ETH_STEP, maxGasPrice: WEI_PER_GWEI, dailyGasBudget: ETH_STEP }

/**
 * Returns the balance and the limits with which an operator would start a new proof at today's prices. Undefined if gas
 * is no obstacle, or if it is so expensive that no amount is worth naming.
 * @param snapshotUrgency The factor by which `takeSnapshot` may exceed the gas limits.
 */
export function findGasNeeds(plan: ProofPlan, funds: GasFunds, snapshotUrgency: number): GasNeeds | undefined {
  const suffices = ({ balance, ...limits }: Means): boolean => {
    const changed = { ...funds, balance, limits: { ...funds.limits, ...limits } }
    return isWithinLimits(changed, { gas: SNAPSHOT_GAS, urgency: snapshotUrgency }) && isLikelyToFinish(plan, changed)
  }

  const { maxGasPrice, dailyGasBudget } = funds.limits
  const current = { balance: funds.balance, maxGasPrice, dailyGasBudget }
  if (suffices(current)) return undefined

  // Start from ample means, and lower one at a time. So the final values suffice together.
  const means = {
    balance: MAX_STEPS * STEPS.balance,
    maxGasPrice: MAX_STEPS * STEPS.maxGasPrice,
    dailyGasBudget: MAX_STEPS * STEPS.dailyGasBudget,
  }
  const needs: Partial<typeof means> = {}

  for (const name of ['maxGasPrice', 'dailyGasBudget', 'balance'] as const) {
    if (!suffices({ ...means, [name]: current[name] })) {
      const steps = findLowest((count) => suffices({ ...means, [name]: count * STEPS[name] }), MAX_STEPS)
      if (steps === undefined) return undefined
      needs[name] = steps * STEPS[name]
    }

    means[name] = needs[name] ?? current[name]
  }

  return needs
}
