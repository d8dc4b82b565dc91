import type { ValidatorIndex } from '#common/ids.ts'
import type { BeaconHeaderArgs, StateArgs, ValidatorBalanceProof } from '../spec/proof-arguments.ts'
import type { ProvableState } from './provable-state.ts'

/** What the contracts need to look up a beacon state through EIP-4788. */
export type Anchor = {
  /** The header of the state's block. */
  readonly header: BeaconHeaderArgs
  /** The timestamp of the next block, in Unix seconds. EIP-4788 stores the root of the state's block under it. */
  readonly timestamp: number
}

/** A beacon state that the contracts can look up. */
export type AnchoredState = Anchor & { readonly state: ProvableState }

/** The value in a beacon state for an epoch that is not set. */
export const FAR_FUTURE_EPOCH = 2n ** 64n - 1n

/** Returns the argument that links the state to its block root. */
export const toStateArgs = ({ header, state }: AnchoredState): StateArgs => ({
  header,
  genesisBranch: state.genesisBranch,
})

/** Returns the state's epoch as a bigint, for comparison with the epochs in validator records. */
export const getStateEpoch = ({ state }: AnchoredState): bigint => BigInt(Math.floor(state.slot / state.slotsPerEpoch))

/** Proves the balance of one validator, in the form that `Ceremonies.endTerm` takes. */
export const proveValidatorBalance = (from: AnchoredState, validator: ValidatorIndex): ValidatorBalanceProof => ({
  timestamp: from.timestamp,
  state: toStateArgs(from),
  proof: from.state.proveBalances([validator]),
})
