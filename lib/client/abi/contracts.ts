import type { Interface, Provider } from 'ethers'
import type { Address, Hex } from '#common/ids.ts'
import { ChainError } from '#rpc/errors.ts'
import { IAccounting__factory } from '#typechain/factories/contracts/interfaces/IAccounting__factory.ts'
import { ICdt__factory } from '#typechain/factories/contracts/interfaces/ICdt__factory.ts'
import { ICdtStaking__factory } from '#typechain/factories/contracts/interfaces/ICdtStaking__factory.ts'
import { ICeremonies__factory } from '#typechain/factories/contracts/interfaces/ICeremonies__factory.ts'
import { IClock__factory } from '#typechain/factories/contracts/interfaces/IClock__factory.ts'
import { IClusters__factory } from '#typechain/factories/contracts/interfaces/IClusters__factory.ts'
import { IDkgDisputes__factory } from '#typechain/factories/contracts/interfaces/IDkgDisputes__factory.ts'
import { IFeeRecipient__factory } from '#typechain/factories/contracts/interfaces/IFeeRecipient__factory.ts'
import { INetworkViews__factory } from '#typechain/factories/contracts/interfaces/INetworkViews__factory.ts'
import { IPayroll__factory } from '#typechain/factories/contracts/interfaces/IPayroll__factory.ts'
import { IPools__factory } from '#typechain/factories/contracts/interfaces/IPools__factory.ts'
import { IPoolWithdrawals__factory } from '#typechain/factories/contracts/interfaces/IPoolWithdrawals__factory.ts'
import { IProducers__factory } from '#typechain/factories/contracts/interfaces/IProducers__factory.ts'
import { IRateAdapter__factory } from '#typechain/factories/contracts/interfaces/IRateAdapter__factory.ts'
import { IRegistry__factory } from '#typechain/factories/contracts/interfaces/IRegistry__factory.ts'
import { IStakingPool__factory } from '#typechain/factories/contracts/interfaces/IStakingPool__factory.ts'
import { IWindDown__factory } from '#typechain/factories/contracts/interfaces/IWindDown__factory.ts'
import { IWithdrawalQueue__factory } from '#typechain/factories/contracts/interfaces/IWithdrawalQueue__factory.ts'
import { IWrappedBondEther__factory } from '#typechain/factories/contracts/interfaces/IWrappedBondEther__factory.ts'
import { decodeResult } from './decode.ts'
import type { ContractName, MethodArgs, MethodName, ReadContract } from './typed-calls.ts'

/**
 * The generated ABIs, named and ordered as in contracts/types/Parameters.sol. They are imported one by one, because
 * TypeChain's index would load all bytecode.
 */
const FACTORIES = {
  registry: IRegistry__factory,
  clock: IClock__factory,
  stakingPool: IStakingPool__factory,
  feeRecipient: IFeeRecipient__factory,
  withdrawalQueue: IWithdrawalQueue__factory,
  pools: IPools__factory,
  accounting: IAccounting__factory,
  poolWithdrawals: IPoolWithdrawals__factory,
  producers: IProducers__factory,
  clusters: IClusters__factory,
  ceremonies: ICeremonies__factory,
  dkgDisputes: IDkgDisputes__factory,
  payroll: IPayroll__factory,
  cdt: ICdt__factory,
  cdtStaking: ICdtStaking__factory,
  wrappedBondEther: IWrappedBondEther__factory,
  windDown: IWindDown__factory,
  rateAdapter: IRateAdapter__factory,
  views: INetworkViews__factory,
} satisfies Record<ContractName, unknown>

/** The contracts of a deployment. */
export const CONTRACTS = Object.keys(FACTORIES) as readonly ContractName[]

/** `DEAD` in BondEther.sol. */
export const DEAD_ADDRESS = '0x000000000000000000000000000000000000dEaD'

/** The ABI of any custom error of these contracts. */
export type ErrorAbi = Extract<(typeof FACTORIES)[ContractName]['abi'][number], { type: 'error' }>

/** The address of each contract of a deployment, with its checksum (EIP-55). */
export type Addresses = Readonly<Record<ContractName, Hex>>

const interfaces = new Map<ContractName, Interface>()

/** Returns the ethers `Interface` of a contract. Its ABI is parsed at the first use. */
export function getInterface(contract: ContractName): Interface {
  const abi = interfaces.get(contract) ?? FACTORIES[contract].createInterface()
  interfaces.set(contract, abi)
  return abi
}

/** Returns the calldata of a call. */
export function encodeCall<C extends ContractName, M extends MethodName<C>>(
  contract: C,
  method: M,
  args: MethodArgs<C, M>,
): Hex {
  return getInterface(contract).encodeFunctionData(method, args) as Hex
}

/** Returns the named fields of a decoded struct, without the positions that TypeChain's types also give it. */
export function toPlainObject<Struct extends readonly unknown[]>(
  struct: Struct,
): Omit<Struct, keyof unknown[] | `${number}`> {
  return Object.fromEntries(Object.entries(struct)) as unknown as Struct
}

/** Runs `eth_call` at some block, and returns the raw return data. */
export type EthCall = (to: Address, data: Hex) => Promise<Hex>

/** Returns an `EthCall` that goes through a provider of ethers, always at the same block. */
export const createProviderCall =
  (provider: Pick<Provider, 'call'>, blockTag: number | 'latest' = 'latest'): EthCall =>
  (to, data) =>
    provider.call({ to, data, blockTag }) as Promise<Hex>

/**
 * Returns a function that reads the contracts at `addresses`. The page, the commands and the operator all read
 * through it, each with its own `call`. The function throws what `call` throws, or `ChainError` MALFORMED if a result
 * does not match the ABI. `data.hasNoCode` is then true if the result is empty.
 */
export function createContractReader<Name extends ContractName>(
  addresses: Readonly<Record<Name, string>>,
  call: EthCall,
): ReadContract<Name> {
  return async (contract, method, ...args) => {
    const result = await call(addresses[contract] as Address, encodeCall(contract, method, args))

    try {
      // The ABI and the result type are generated from the same source.
      return decodeResult(getInterface(contract), method, result) as never
    } catch (cause) {
      const message = `${contract}.${method}: expected its return values, got ${result.slice(0, 80)}`
      throw new ChainError('MALFORMED', message, { hasNoCode: result === '0x' }, { cause })
    }
  }
}

/**
 * Calls a view whose only result is an array of numbers, or of structs of numbers, and returns the array's 32-byte
 * words. For long arrays this is about a hundred times faster than the general decoder of ethers.
 */
export type ReadWords = <C extends ContractName, M extends MethodName<C>>(
  contract: C,
  method: M,
  ...args: MethodArgs<C, M>
) => Promise<readonly bigint[]>

const HEX_DIGITS_PER_WORD = 64
/** The ABI puts two words before the elements of an array: its offset and its length. */
const HEADER_WORDS = 2

/** Returns the 32-byte words of ABI-encoded data. */
export function splitWords(data: string): readonly bigint[] {
  const digits = data.slice('0x'.length)
  return Array.from({ length: digits.length / HEX_DIGITS_PER_WORD }, (_, index) =>
    BigInt(`0x${digits.slice(index * HEX_DIGITS_PER_WORD, (index + 1) * HEX_DIGITS_PER_WORD)}`),
  )
}

/** Returns a `ReadWords` for the contracts at `addresses`. */
export function createWordReader(addresses: Addresses, call: EthCall): ReadWords {
  return async (contract, method, ...args) =>
    splitWords(await call(addresses[contract] as Address, encodeCall(contract, method, args))).slice(HEADER_WORDS)
}
