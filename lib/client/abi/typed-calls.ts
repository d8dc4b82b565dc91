// Types that let the compiler check a contract call whose method is named by a string. TypeChain's bindings decide
// the method's name, its arguments and its result. This file imports only types, so it costs nothing at run time.
import type { AddressLike, BigNumberish, BytesLike } from 'ethers'
import type { TypedContractEvent, TypedContractMethod } from '#typechain/common.ts'
import type {
  IAccounting,
  ICdt,
  ICdtStaking,
  ICeremonies,
  IClock,
  IClusters,
  IDkgDisputes,
  IFeeRecipient,
  INetworkViews,
  IPayroll,
  IPools,
  IPoolWithdrawals,
  IProducers,
  IRateAdapter,
  IRegistry,
  IStakingPool,
  IWindDown,
  IWithdrawalQueue,
  IWrappedBondEther,
} from '#typechain/contracts/interfaces/index.ts'

/** The binding of each contract, under the name that its address has in `Registry.deployment()`. */
export type Contracts = {
  readonly registry: IRegistry
  readonly clock: IClock
  readonly stakingPool: IStakingPool
  readonly feeRecipient: IFeeRecipient
  readonly withdrawalQueue: IWithdrawalQueue
  readonly pools: IPools
  readonly accounting: IAccounting
  readonly poolWithdrawals: IPoolWithdrawals
  readonly producers: IProducers
  readonly clusters: IClusters
  readonly ceremonies: ICeremonies
  readonly dkgDisputes: IDkgDisputes
  readonly payroll: IPayroll
  readonly cdt: ICdt
  readonly cdtStaking: ICdtStaking
  readonly wrappedBondEther: IWrappedBondEther
  readonly windDown: IWindDown
  readonly rateAdapter: IRateAdapter
  readonly views: INetworkViews
}

export type ContractName = keyof Contracts

type Callable = { staticCall: (...args: never) => unknown }

/** The names of a contract's functions. An overloaded function is named by its full signature. */
export type MethodName<C extends ContractName> = {
  [M in keyof Contracts[C]]: Contracts[C][M] extends Callable ? M : never
}[keyof Contracts[C]] &
  string

/** TypeChain declares arrays as mutable, although ethers only reads them. This accepts `readonly` ones too. */
type DeepReadonly<T> = T extends AddressLike | BigNumberish | BytesLike | boolean
  ? T
  : { readonly [K in keyof T]: DeepReadonly<T[K]> }

/** The arguments of a function as a tuple, without ethers' overrides. */
export type MethodArgs<C extends ContractName, M extends MethodName<C>> =
  Contracts[C][M] extends TypedContractMethod<infer Args, infer _Result, infer _Mutability>
    ? { readonly [I in keyof Args]: DeepReadonly<Args[I]> }
    : never

/** What `eth_call` of a function decodes to: its only return value, or a tuple with names if it has several. */
export type MethodResult<C extends ContractName, M extends MethodName<C>> = Awaited<
  ReturnType<Extract<Contracts[C][M], Callable>['staticCall']>
>

/**
 * Calls a function with `eth_call` and decodes its result.
 * @example
 * const shares = await read('stakingPool', 'sharesOf', owner) // bigint
 */
export type ReadContract<Name extends ContractName = ContractName> = <C extends Name, M extends MethodName<C>>(
  contract: C,
  method: M,
  ...args: MethodArgs<C, M>
) => Promise<MethodResult<C, M>>

/** The names of a contract's events. TypeChain also lists each under its full signature. */
export type EventName<C extends ContractName> = Exclude<keyof Contracts[C]['filters'] & string, `${string}(${string}`>

/** The decoded values of an event, by name. */
export type EventValues<C extends ContractName, E extends EventName<C>> =
  Contracts[C]['filters'][E] extends TypedContractEvent<infer _Inputs, infer _Outputs, infer Values> ? Values : never
