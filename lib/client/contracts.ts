import type { Interface, Provider } from 'ethers'
import type { Hex } from '#common/ids.ts'
import { IAccounting__factory } from '#typechain/factories/contracts/interfaces/IAccounting__factory.ts'
import { ICdt__factory } from '#typechain/factories/contracts/interfaces/ICdt__factory.ts'
import { ICdtStaking__factory } from '#typechain/factories/contracts/interfaces/ICdtStaking__factory.ts'
import { IClock__factory } from '#typechain/factories/contracts/interfaces/IClock__factory.ts'
import { IClusters__factory } from '#typechain/factories/contracts/interfaces/IClusters__factory.ts'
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
import type { ContractName, Contracts, MethodArgs, MethodName, ReadContract } from './typed-calls.ts'

/** The generated ABIs of the contracts that the client calls. The others are left out, to keep the web page small. */
const FACTORIES = {
  registry: IRegistry__factory,
  clock: IClock__factory,
  stakingPool: IStakingPool__factory,
  withdrawalQueue: IWithdrawalQueue__factory,
  pools: IPools__factory,
  accounting: IAccounting__factory,
  poolWithdrawals: IPoolWithdrawals__factory,
  producers: IProducers__factory,
  clusters: IClusters__factory,
  payroll: IPayroll__factory,
  cdt: ICdt__factory,
  cdtStaking: ICdtStaking__factory,
  wrappedBondEther: IWrappedBondEther__factory,
  windDown: IWindDown__factory,
  rateAdapter: IRateAdapter__factory,
  views: INetworkViews__factory,
} satisfies Partial<Record<ContractName, unknown>>

export type ClientContractName = keyof typeof FACTORIES

/** The address of each contract of a deployment, with its checksum (EIP-55). */
export type Addresses = Readonly<Record<ContractName, Hex>>

const interfaces = new Map<ClientContractName, unknown>()

/** Returns the ethers `Interface` of a contract. Its ABI is parsed at the first use. */
export function getInterface<C extends ClientContractName>(contract: C): Contracts[C]['interface'] {
  if (!interfaces.has(contract)) interfaces.set(contract, FACTORIES[contract].createInterface())
  return interfaces.get(contract) as Contracts[C]['interface']
}

/** Returns the calldata of a call. */
export function encodeCall<C extends ClientContractName, M extends MethodName<C>>(
  contract: C,
  method: M,
  args: MethodArgs<C, M>,
): Hex {
  const abi: Interface = getInterface(contract)
  return abi.encodeFunctionData(method, args) as Hex
}

/** Returns the named fields of a decoded struct, without the positions that TypeChain's types also give it. */
export function toPlainObject<Struct extends readonly unknown[]>(
  struct: Struct,
): Omit<Struct, keyof unknown[] | `${number}`> {
  return Object.fromEntries(Object.entries(struct)) as unknown as Struct
}

/** Returns a function that calls the contracts at `addresses`, always at the same block. */
export function createContractReader<Name extends ClientContractName>(
  addresses: Readonly<Record<Name, string>>,
  runner: Pick<Provider, 'call'>,
  blockTag: number | 'latest',
): ReadContract<Name> {
  return async (contract, method, ...args) => {
    const result = await runner.call({ to: addresses[contract], data: encodeCall(contract, method, args), blockTag })
    // The ABI and the result type are generated from the same source.
    return decodeResult(getInterface(contract), method, result) as never
  }
}

/**
 * Calls a view whose only result is an array of numbers, or of structs of numbers, and returns the array's 32-byte
 * words. For long arrays this is about a hundred times faster than the general decoder of ethers.
 */
export type ReadWords = <C extends ClientContractName, M extends MethodName<C>>(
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

/** Returns a `ReadWords` for the contracts at `addresses`, always at the same block. */
export function createWordReader(
  addresses: Addresses,
  provider: Pick<Provider, 'call'>,
  blockTag: number | 'latest',
): ReadWords {
  return async (contract, method, ...args) => {
    const result = await provider.call({ to: addresses[contract], data: encodeCall(contract, method, args), blockTag })
    return splitWords(result).slice(HEADER_WORDS)
  }
}
