import { estimateBalanceProofGas, SLASHINGS_PROOF_GAS, SNAPSHOT_GAS } from '#client/rules/gas.ts'
import { WEI_PER_GWEI } from '#common/amounts.ts'
import type { GasFunds, GasLimits } from '#contracts/ports.ts'
import { CHECK_IN_RESERVE, findLowest, getRemainingBudget, isWithinLimits } from '#contracts/transactions/funds.ts'
import { isLikelyToFinish, type ProofPlan } from './proof-funding.ts'

/** Amounts of ETH are rounded up to this many wei, and prices to a gwei. */
const ETH_STEP = 10n ** 16n
/** The most steps that are searched: about 10,000 ETH, or a million gwei. */
const MAX_STEPS = 2n ** 20n
/**
 * A key needs this many times a proof's cost to send it alone. A client demands the ETH for a call's whole gas limit at
 * its maximum fee, which is about 2.5 times what the call pays.
 */
const COST_FACTOR = 3n
/** No higher balance (wei) is advised: the operator key is a hot key, and a lying node can inflate the gas price. */
const MAX_ADVISED_BALANCE = 2n * 10n ** 18n

/** What an operator lacks to send a balance proof. Only the values that are too low are set, in wei or wei per gas. */
export type GasNeeds = {
  readonly balance?: bigint
  readonly maxGasPrice?: bigint
  readonly dailyGasBudget?: bigint
}

const STEPS = { maxGasPrice: WEI_PER_GWEI, dailyGasBudget: ETH_STEP }

/**
 * Returns the balance and the limits with which an operator can send a whole proof by itself at today's prices.
 * Undefined if it would start the proof with what it has, or if it would need more than `MAX_ADVISED_BALANCE`.
 * @param snapshotUrgency The factor by which `takeSnapshot` may exceed the gas limits.
 */
export function findGasNeeds(plan: ProofPlan, funds: GasFunds, snapshotUrgency: number): GasNeeds | undefined {
  const wouldStart = (means: GasFunds): boolean =>
    isWithinLimits(means, { gas: SNAPSHOT_GAS, urgency: snapshotUrgency }) && isLikelyToFinish(plan, means)
  if (wouldStart(funds)) return undefined

  const gas = estimateBalanceProofGas(plan.pools) + (plan.needsSlashings ? SLASHINGS_PROOF_GAS : 0n)
  const allowance = COST_FACTOR * gas * (funds.baseFeePerGas + funds.fees.maxPriorityFeePerGas)
  const balance = ((CHECK_IN_RESERVE + allowance + ETH_STEP - 1n) / ETH_STEP) * ETH_STEP
  if (balance > MAX_ADVISED_BALANCE) return undefined

  const topUp = balance > funds.balance && { balance }
  const limits = findLimits(funds.limits, (candidate) => {
    const means = { ...funds, ...topUp, limits: candidate }
    return getRemainingBudget(means, plan.urgency) >= allowance && wouldStart(means)
  })
  return limits && { ...limits, ...topUp }
}

/** Returns the lowest sufficient values of the limits that are too low. Undefined if no values suffice. */
function findLimits(current: GasLimits, suffices: (limits: GasLimits) => boolean): GasNeeds | undefined {
  // Start from ample limits, and lower one at a time. So the final values suffice together.
  const limits = {
    ...current,
    maxGasPrice: MAX_STEPS * STEPS.maxGasPrice,
    dailyGasBudget: MAX_STEPS * STEPS.dailyGasBudget,
  }
  const raised: Partial<typeof STEPS> = {}

  for (const name of ['maxGasPrice', 'dailyGasBudget'] as const) {
    if (!suffices({ ...limits, [name]: current[name] })) {
      const steps = findLowest((count) => suffices({ ...limits, [name]: count * STEPS[name] }), MAX_STEPS)
      if (steps === undefined) return undefined
      raised[name] = steps * STEPS[name]
    }

    limits[name] = raised[name] ?? current[name]
  }

  return raised
}
