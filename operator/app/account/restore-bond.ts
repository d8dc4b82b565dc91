import { ethText } from '../../../client/amounts.ts'
import type { ProducerId, Root } from '../../../client/ids.ts'
import { type KeyFiles, openWallet } from '../../../ethereum/keys/wallet.ts'
import { IProducerRegistry__factory } from '../../../typechain-types/factories/contracts/interfaces/IProducerRegistry__factory.ts'
import { IStakingPool__factory } from '../../../typechain-types/factories/contracts/interfaces/IStakingPool__factory.ts'
import { type Approve, type Chain, onChain, type ProducerRequest, producersCall, sendApproved, type UnsentTransaction } from './producer.ts'

export type RestoredBond = {
  readonly producerId: ProducerId
  /** Wei that were missing. */
  readonly missing: bigint
  /** Null if nothing was missing. */
  readonly transaction: Root | null
}

/**
 * Pays into a producer's bond what charges have taken from it. Any wallet may pay. Throws
 * `AppError` NOT_REGISTERED or OTHER_PRODUCER, or the client's error (see `explain`).
 */
export function restoreBond(request: ProducerRequest, files: KeyFiles, approve: Approve): Promise<RestoredBond> {
  return onChain(request, async (chain, producerId) => {
    const missing = await missingBond(chain, producerId)
    if (missing === 0n) return { producerId, missing, transaction: null }
    const wallet = openWallet(files, chain.provider)
    const summary = [`Pay ${ethText(missing)} into the bond of producer ${producerId}. The bond belongs to its owner.`]
    return { producerId, missing, transaction: await sendApproved(wallet, transactionOf(chain, producerId, missing), { summary, approve }) }
  })
}

/** Returns the transaction that `restoreBond` would send. Undefined if nothing is missing. */
export function restoringTransaction(request: ProducerRequest): Promise<UnsentTransaction | undefined> {
  return onChain(request, async (chain, producerId) => {
    const missing = await missingBond(chain, producerId)
    return missing === 0n ? undefined : transactionOf(chain, producerId, missing)
  })
}

const transactionOf = (chain: Chain, producerId: ProducerId, missing: bigint): UnsentTransaction =>
  producersCall(chain, 'addBond', [producerId], missing)

/** Returns the wei that lack to a full bond. Rewards of the bond count for it. */
async function missingBond({ provider, deployment }: Chain, producerId: ProducerId): Promise<bigint> {
  const { addresses, parameters } = deployment
  const { shares } = await IProducerRegistry__factory.connect(addresses.producers, provider).producer(producerId)
  const bond = await IStakingPool__factory.connect(addresses.stakingPool, provider).getPooledEthByShares(shares)
  return bond < parameters.bond ? parameters.bond - bond : 0n
}
