// What the operator key can pay for. The functions apply the sender's own rules for the gas limit, the fees and the
// budget, so that a call that fits here is one that the sender offers and the execution client accepts.

import { MAX_CALL_GAS } from '#client/rules/batch.ts'
import { max, min } from '#common/amounts.ts'
import { capFirstFees, getMinFeePerGas } from '#ethereum/transactions/fees.ts'
import { computeGasLimit } from '#rpc/gas-limit.ts'
import type { GasFunds } from '../ports.ts'
import { computePriceCeiling } from './gas-budget.ts'

/** Wei that upkeep leaves in an operator's account: six check-ins at the default ceiling of 30 gwei. */
export const CHECK_IN_RESERVE = 10n ** 16n
/** Wei that `register` sends by default to an operator key whose balance is low. */
export const DEFAULT_OPERATOR_FUNDING = 10n ** 17n
/** A batch is not cut below this gas for lack of funds, because too much of each call would be overhead. */
export const MIN_BATCH_GAS = 600_000n

/** A call's gas estimate, and the factor by which it may exceed the gas limits. */
export type PlannedCall = { readonly gas: bigint; readonly urgency: number }

/** Returns the gas limit and the fees that the sender would offer, and whether the gas limits would hold it back. */
function quoteCall(funds: GasFunds, { gas, urgency }: PlannedCall) {
  const gasLimit = computeGasLimit({ estimate: gas, blockGasLimit: undefined })
  const { ceiling } = computePriceCeiling(funds, { gasLimit, urgency })
  const capped = capFirstFees(funds.fees, ceiling)
  const isHeldBack = ceiling === 0n || getMinFeePerGas(funds, capped) > ceiling
  return { gasLimit, fees: isHeldBack ? funds.fees : capped, isHeldBack }
}

/** Returns whether the gas limits (`--max-gas-price` and `--daily-gas-budget`) allow a call. */
export const isWithinLimits = (funds: GasFunds, call: PlannedCall): boolean => !quoteCall(funds, call).isHeldBack

/** Returns the wei that `--daily-gas-budget` still allows for calls of this urgency. Negative if it is exceeded. */
export const getRemainingBudget = (funds: GasFunds, urgency: number): bigint =>
  computePriceCeiling(funds, { gasLimit: 1n, urgency }).budget - funds.spent

/** Returns whether the balance covers a call, and keeps `CHECK_IN_RESERVE` even if the call pays its maximum fee. */
export function isWithinBalance(funds: GasFunds, call: PlannedCall): boolean {
  const { gasLimit, fees } = quoteCall(funds, call)
  // A client demands the ETH for the whole gas limit, although the call pays only for the gas that it uses.
  return (
    gasLimit * fees.maxFeePerGas <= funds.balance && call.gas * fees.maxFeePerGas <= funds.balance - CHECK_IN_RESERVE
  )
}

/** Returns the highest gas estimate that both the balance and the gas limits allow, at most `MAX_CALL_GAS`. */
export function computeAffordableGas(funds: GasFunds, urgency: number): bigint {
  const isTooMuch = (gas: bigint): boolean =>
    !isWithinLimits(funds, { gas, urgency }) || !isWithinBalance(funds, { gas, urgency })
  return (findLowest(isTooMuch, MAX_CALL_GAS) ?? MAX_CALL_GAS + 1n) - 1n
}

/**
 * Returns the gas at which to cut a batch, at least `MIN_BATCH_GAS`. Where the funds are the limit, it leaves room for
 * the base fee to rise by an eighth, as it can in one block.
 */
export const getBatchGas = (affordableGas: bigint): bigint =>
  affordableGas < MAX_CALL_GAS ? max((affordableGas * 8n) / 9n, MIN_BATCH_GAS) : MAX_CALL_GAS

/** Returns the funds that remain after a call, if prices stay as they are. */
export function deductCall(funds: GasFunds, call: PlannedCall): GasFunds {
  const { fees } = quoteCall(funds, call)
  const cost = call.gas * min(fees.maxFeePerGas, funds.baseFeePerGas + fees.maxPriorityFeePerGas)
  return { ...funds, balance: funds.balance - cost, spent: funds.spent + cost }
}

/**
 * Returns the lowest number from 1 to `highest` that passes a test, by bisection. Undefined if none does. All numbers
 * above one that passes must pass too.
 */
export function findLowest(passes: (value: bigint) => boolean, highest: bigint): bigint | undefined {
  if (!passes(highest)) return undefined

  let [failing, passing] = [0n, highest]

  while (passing - failing > 1n) {
    const middle = (failing + passing) / 2n
    if (passes(middle)) passing = middle
    else failing = middle
  }

  return passing
}
