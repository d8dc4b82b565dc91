import { type Interface, keccak256 } from 'ethers'
import { keccakBytes } from '#ethereum/spec/keccak.ts'
import type { IDepositContract } from '#typechain/contracts/interfaces/IDepositContract.ts'
// Imported one by one, because the index would load all bytecode.
import { IAccounting__factory } from '#typechain/factories/contracts/interfaces/IAccounting__factory.ts'
import { ICdt__factory } from '#typechain/factories/contracts/interfaces/ICdt__factory.ts'
import { ICdtStaking__factory } from '#typechain/factories/contracts/interfaces/ICdtStaking__factory.ts'
import { ICeremonies__factory } from '#typechain/factories/contracts/interfaces/ICeremonies__factory.ts'
import { IClock__factory } from '#typechain/factories/contracts/interfaces/IClock__factory.ts'
import { IClusters__factory } from '#typechain/factories/contracts/interfaces/IClusters__factory.ts'
import { IDepositContract__factory } from '#typechain/factories/contracts/interfaces/IDepositContract__factory.ts'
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
import type { ContractName } from '../ports/chain.ts'

// ethers hashes a signature for every call and event, so give it the faster WebAssembly hasher.
keccak256.register(keccakBytes)

/** The ABI of each contract. */
export const INTERFACES: Readonly<Record<ContractName, Interface>> = {
  registry: IRegistry__factory.createInterface(),
  clock: IClock__factory.createInterface(),
  stakingPool: IStakingPool__factory.createInterface(),
  feeRecipient: IFeeRecipient__factory.createInterface(),
  withdrawalQueue: IWithdrawalQueue__factory.createInterface(),
  pools: IPools__factory.createInterface(),
  accounting: IAccounting__factory.createInterface(),
  poolWithdrawals: IPoolWithdrawals__factory.createInterface(),
  producers: IProducers__factory.createInterface(),
  clusters: IClusters__factory.createInterface(),
  ceremonies: ICeremonies__factory.createInterface(),
  dkgDisputes: IDkgDisputes__factory.createInterface(),
  payroll: IPayroll__factory.createInterface(),
  cdt: ICdt__factory.createInterface(),
  cdtStaking: ICdtStaking__factory.createInterface(),
  wrappedBondEther: IWrappedBondEther__factory.createInterface(),
  windDown: IWindDown__factory.createInterface(),
  rateAdapter: IRateAdapter__factory.createInterface(),
  views: INetworkViews__factory.createInterface(),
}

/** The ABI of Ethereum's deposit contract. */
export const DEPOSIT_CONTRACT: Interface = IDepositContract__factory.createInterface()

/** The binding of the deposit contract, for the types of its methods. */
export type { IDepositContract }
