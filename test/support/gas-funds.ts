import type { GasFunds, GasLimits } from '#contracts/ports.ts'
import { DEFAULT_OPERATOR_FUNDING } from '#contracts/transactions/funds.ts'
import { computeFees } from '#ethereum/transactions/fees.ts'
import { DEFAULT_GAS_LIMITS } from '#operator/app/config.ts'

/** Amounts are wei, and prices are wei per gas. */
export type GasSituation = {
  readonly balance?: bigint
  readonly baseFee?: bigint
  /** The priority fee that the execution client suggests. */
  readonly tip?: bigint
  readonly spent?: bigint
  readonly limits?: Partial<GasLimits>
}

/** Returns the funds of a key. By default it is newly registered and has the default limits, and gas costs 1 gwei. */
export function createGasFunds(situation: GasSituation = {}): GasFunds {
  const { balance = DEFAULT_OPERATOR_FUNDING, baseFee = 10n ** 9n, tip = 0n, spent = 0n, limits } = situation
  return {
    balance,
    spent,
    limits: { ...DEFAULT_GAS_LIMITS, ...limits },
    baseFeePerGas: baseFee,
    fees: computeFees(baseFee, tip),
  }
}
