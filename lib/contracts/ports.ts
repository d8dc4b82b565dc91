import type { ContractName, MethodArgs, MethodName, MethodResult } from '#client/abi/typed-calls.ts'
import type { ChainFacts, ContractAddresses, DeploymentParameters } from '#client/deployment/deployment.ts'
import type { ErrorName } from '#client/messages/reverts.ts'
import type { PackedPool } from '#client/reads/pool-lifecycle.ts'
import type { LastIds, NetworkState, Pool, Producer } from '#client/rules/network-state.ts'
import type { Address, Hex, Milliseconds, PoolId, ProducerId, Root } from '#common/ids.ts'
import type { BlockId } from '#ethereum/spec/block-id.ts'

/**
 * Reads producers and pools on demand. Results are in the order of the given ids.
 * @throws ChainError
 */
export type NetworkReader = {
  readonly lastIds: LastIds
  getProducers(ids: readonly ProducerId[]): Promise<readonly Producer[]>
  getPools(ids: readonly PoolId[]): Promise<readonly Pool[]>
  /**
   * Returns all pools in their packed form: one storage word each, without keys and clusters. That is far cheaper than
   * `getPools`.
   */
  getPackedPools(): Promise<readonly PackedPool[]>
}

/**
 * The state of the contracts at the head and at the last finalized block. It has only the producers and pools that are
 * relevant to this operator (operator/adapters/chain/operator-scope.ts).
 */
export type ChainView = {
  readonly head: NetworkState
  readonly finalized: NetworkState
  /** The number of the block that `head` describes. */
  readonly headBlock: number
  /** That block's timestamp in Unix seconds. Undefined while the view is still the one stored by an earlier run. */
  readonly headTimestamp?: number
  /** The number of the block that `finalized` describes. 0 before the first one. */
  readonly finalizedBlock: number
  /** The timestamp of that block, in seconds since 1970. */
  readonly finalizedTimestamp: number
}

export type ChainFollower = {
  view(): ChainView
  /** Calls the listener after each new head. Returns a function that stops it. */
  onChange(listener: (view: ChainView) => void): () => void
}

/** The name of a contract's custom error, or `Reverted` for any other revert. */
export type RevertName = ErrorName | 'Reverted'

/**
 * How a transaction ended. `refused` without a `hash` means that the simulation reverted, so nothing was sent or paid.
 * With a `hash`, the transaction reverted in a block.
 */
export type TransactionOutcome =
  | { readonly status: 'included'; readonly hash: Root; readonly blockNumber: number; readonly gasUsed: bigint }
  | {
      readonly status: 'refused'
      readonly error: RevertName
      readonly args: Readonly<Record<string, unknown>>
      readonly hash?: Root
    }

/** A call of one method. The generated bindings decide which methods exist, and which arguments each takes. */
export type MethodCall<C extends ContractName, M extends MethodName<C>> = {
  readonly contract: C
  readonly method: M
  readonly args: MethodArgs<C, M>
}

/** A call of any method of these contracts. Comparing `method` narrows `args`. */
export type Call<Names extends ContractName = ContractName> = CallOptions &
  { [C in Names]: { [M in MethodName<C>]: MethodCall<C, M> }[MethodName<C>] }[Names]

/** What `Contracts.read` returns for a method: the result in the bindings, with each struct as a plain object. */
export type CallResult<C extends ContractName, M extends MethodName<C>> = Plain<MethodResult<C, M>>

/** The bindings type a struct as a tuple that also has named fields. This keeps only the fields. */
type Plain<T> = T extends readonly unknown[]
  ? number extends T['length']
    ? readonly Plain<T[number]>[]
    : { readonly [K in keyof T as FieldName<K, T[K]>]: Plain<T[K]> }
  : T

/** Leaves out a tuple's indices, its length and its methods. A field may have the name of a method, such as `keys`. */
type FieldName<Key, Value> = Key extends number | symbol | `${number}`
  ? never
  : Value extends bigint | boolean | string | readonly unknown[]
    ? Key
    : never

type CallOptions = {
  /** The calldata, if the prover thread has encoded it already. */
  readonly data?: Hex
  readonly value?: bigint
  /** The factor by which this call may exceed the operator's `GasLimits`. Only calls with a deadline set it. */
  readonly urgency?: number
}

/** The `urgency` of a call that would miss its deadline if it waited some hours for cheaper gas. */
export const DEADLINE_URGENCY = 10
/** The `urgency` of a balance proof just before the network would wind down for lack of one. */
export const MAX_URGENCY = 256

/** The limits on what an operator pays for gas (docs/decisions/0040-gas-ceiling.md). */
export type GasLimits = {
  /** Wei for a unit of gas. */
  readonly maxGasPrice: bigint
  /** Wei in any 24 hours. */
  readonly dailyGasBudget: bigint
  /** Caps the `urgency` of all calls. With 1, no call may exceed the two limits. */
  readonly maxUrgency: number
}

/** What an operator key can spend on gas now, and what gas costs. Amounts are wei. */
export type GasFunds = {
  /** The key's balance, less the maximum cost of its pending transactions. */
  readonly balance: bigint
  readonly limits: GasLimits
  /** What counts against `dailyGasBudget`. */
  readonly spent: bigint
  readonly baseFeePerGas: bigint
  /** The fees that the sender offers, unless the limits cap them. */
  readonly fees: { readonly maxFeePerGas: bigint; readonly maxPriorityFeePerGas: bigint }
}

/** What an operator has paid for gas, and which calls it holds back. Amounts are wei, as decimal strings. */
export type GasStatus = {
  readonly maxGasPrice: string
  readonly dailyGasBudget: string
  /** The fees of the last 24 hours, plus the maximum cost of pending transactions. */
  readonly spent: string
  /** The calls that were held back in the last 24 hours and not sent since, each with its latest attempt. */
  readonly heldBack: readonly { readonly label: string; readonly at: Milliseconds; readonly reason: string }[]
  /** Since when unsent calls have been held back at least every three hours. Null if none was for that long. */
  readonly heldBackSince: Milliseconds | null
}

export type Contracts = {
  readonly chainId: bigint
  readonly addresses: ContractAddresses
  readonly chain: ChainFacts
  readonly parameters: DeploymentParameters
  /**
   * Runs a call with `eth_call` and decodes its result. `block` defaults to the latest.
   * @throws ChainError
   */
  read<C extends ContractName, M extends MethodName<C>>(
    call: MethodCall<C, M>,
    block?: BlockId,
  ): Promise<CallResult<C, M>>
  /** Returns the length of a call's calldata, in bytes. */
  getCalldataSize(call: Call): number
  /**
   * Estimates the gas of a call sent by `from`. Returns undefined if the call reverts or runs out of gas.
   * @throws ChainError
   */
  estimate(call: Call, from: Address): Promise<bigint | undefined>
  /** Returns the balance of an address in wei. */
  getBalance(address: Address, block?: BlockId): Promise<bigint>
  /** Returns the fee in wei that one withdrawal request to the beacon chain costs in the next block (EIP-7002). */
  getRequestFee(): Promise<bigint>
  /**
   * Simulates a call. Returns the name of the contract's error, or undefined if the call would
   * succeed.
   */
  simulate(call: Call): Promise<RevertName | undefined>
  /**
   * Simulates and sends a call, and waits until a block includes it. Raises the fee if that takes long.
   * @throws ChainError, with HELD_BACK if gas costs too much now.
   */
  send(call: Call, signal?: AbortSignal): Promise<TransactionOutcome>
}
