import { join } from 'node:path'
import { ethText } from '../../../client/amounts.ts'
import type { Address, Hex, PoolId, Root } from '../../../client/ids.ts'
import { readOperatorPassword } from '../../../ethereum/keys/password.ts'
import { openWallet } from '../../../ethereum/keys/wallet.ts'
import { INTERFACES } from '../../../upkeep/contracts/interfaces.ts'
import { FILES, FOLDER, openSigner } from '../../signer/open.ts'
import { AppError } from '../errors.ts'
import { type Approve, type Chain, onDeployment, sendApproved, type UnsentTransaction } from './producer.ts'

export type LostShare = {
  readonly dataDir: string
  readonly passwordFile: string
  readonly rpcUrl: string
  readonly directory: Address
  readonly pool: PoolId
}

/**
 * Reports on chain that this operator has lost its share of a pool's key. The producer pays for
 * that, and is replaced. Returns the transaction. Throws `AppError` SHARE_THERE if the share is in
 * the data folder, or `KeyFileError`, `WalletError` or `DeploymentError`.
 */
export function reportLostShare(request: LostShare, approve: Approve): Promise<Root> {
  const { dataDir, passwordFile, pool } = request
  return withReport(request, ({ provider, deployment }, transaction) => {
    const wallet = openWallet({ keyFile: join(dataDir, FOLDER, FILES.operatorKey), passwordFile }, provider)
    const charge = ethText(deployment.parameters.seatCharge / 10n)
    const summary = [`Give up the seat in pool ${pool}. This is final, and takes ${charge} from the bond.`]
    return sendApproved(wallet, transaction, { summary, approve })
  })
}

/** Returns the transaction that `reportLostShare` would send. Only the operator key can send it. */
export const lostShareTransaction = (request: LostShare): Promise<UnsentTransaction> =>
  withReport(request, async (_, transaction) => transaction)

async function withReport<T>(
  { dataDir, passwordFile, rpcUrl, directory, pool }: LostShare,
  work: (chain: Chain, transaction: UnsentTransaction) => Promise<T>,
): Promise<T> {
  // The keys stay locked until the end, because a running operator sends transactions with the same
  // key.
  const signer = await openSigner({ dataDir, password: readOperatorPassword(passwordFile) })
  try {
    if (signer.shares.pools().some(({ poolId }) => poolId === pool)) {
      throw new AppError('SHARE_THERE', `the share of pool ${pool} is in ${dataDir}: nothing is lost, run the operator`, { pool })
    }
    const data = INTERFACES.clusters.encodeFunctionData('reportLostShare', [pool]) as Hex
    return await onDeployment({ rpcUrl, directory }, (chain) =>
      work(chain, { chainId: chain.chainId, to: chain.deployment.addresses.clusters, data, value: 0n }),
    )
  } finally {
    signer.close()
  }
}
