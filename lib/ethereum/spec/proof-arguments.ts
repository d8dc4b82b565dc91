import type { Hex } from '#common/ids.ts'
import type { BeaconHeaderInfo } from '../ports/beacon.ts'

// The Merkle proofs of beacon state fields that the contracts take as arguments, as contracts/types/Proofs.sol declares
// them. An epoch that can be FAR_FUTURE_EPOCH is a bigint.
export type BeaconHeaderArgs = Omit<BeaconHeaderInfo, 'root'>
/**
 * Links a beacon state to its block root. `genesisBranch` proves `genesis_validators_root`, whose position tells the
 * contracts which fork's layout the state has.
 */
export type StateArgs = { readonly header: BeaconHeaderArgs; readonly genesisBranch: readonly Hex[] }
export type RandaoProofArgs = { readonly mix: Hex; readonly branch: readonly Hex[] }
export type ValidatorArgs = {
  readonly pubkeyRoot: Hex
  readonly withdrawalCredentials: Hex
  readonly effectiveBalance: bigint
  readonly slashed: boolean
  readonly activationEligibilityEpoch: bigint
  readonly activationEpoch: bigint
  readonly exitEpoch: bigint
  readonly withdrawableEpoch: bigint
}
export type ValidatorProofArgs = {
  readonly index: number
  readonly validator: ValidatorArgs
  readonly branch: readonly Hex[]
}
export type BalancesProofArgs = { readonly leaves: readonly Hex[]; readonly siblings: readonly Hex[] }
export type FinalityProofArgs = { readonly epoch: number; readonly branch: readonly Hex[] }
export type QueuedDepositArgs = { readonly position: number; readonly slot: number; readonly signatureRoot: Hex }
export type PendingDepositsProofArgs = {
  readonly deposits: readonly QueuedDepositArgs[]
  readonly leaves: readonly Hex[]
  readonly siblings: readonly Hex[]
}

/** The balance of one validator: `Balance` in contracts/interfaces/ITermPay.sol. */
export type ValidatorBalanceProof = {
  /** The timestamp of the block after the proven state, in seconds since 1970. */
  readonly timestamp: number
  readonly state: StateArgs
  readonly proof: BalancesProofArgs
}
