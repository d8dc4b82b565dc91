import type { Address } from '#common/ids.ts'
import type { GasCeiling } from '#ethereum/transactions/quote.ts'
import type { Holdings } from './holdings.ts'

export type CollectRequest = GasCeiling & {
  /** The recipient of the keys' bETH, and with `includeEth` of their ETH. */
  readonly to: Address
  readonly includeEth?: true
  /** The saved owner. It decides nothing: pay always goes to the owner that the contract has. */
  readonly owner?: Address
  readonly dataDir: string
  readonly passwordFile: string
  readonly rpcUrl: string
  readonly registry: Address
  readonly testChain?: bigint | undefined
}

/** The wei that a key should get, so that it can pay for the steps that were left out at `gasPrice` (wei per gas). */
export type TopUp = { readonly operator: Address; readonly amount: bigint; readonly gasPrice: bigint }

export type CollectOutcome = {
  /** The hashes of the transactions, all of which have succeeded. */
  readonly transactions: readonly string[]
  /** What each key holds and can claim afterwards. */
  readonly remaining: readonly Holdings[]
  readonly topUps: readonly TopUp[]
}
