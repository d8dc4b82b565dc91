import { join } from 'node:path'
import type { Address, PoolId, Root } from '../../../client/ids.ts'
import { toRoot } from '../../../ethereum/core/parse.ts'
import { readOperatorPassword } from '../../../ethereum/keys/password.ts'
import { openWallet } from '../../../ethereum/keys/wallet.ts'
import { transact } from '../../../ethereum/transactions/transact.ts'
import { INTERFACES } from '../../../upkeep/contracts/interfaces.ts'
import { FILES, FOLDER, openSigner } from '../../signer/open.ts'
import { AppError } from '../errors.ts'
import { onDeployment } from './producer.ts'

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
export async function reportLostShare({ dataDir, passwordFile, rpcUrl, directory, pool }: LostShare): Promise<Root> {
  // The keys stay locked until the end, because a running operator sends transactions with the same
  // key.
  const signer = await openSigner({ dataDir, password: readOperatorPassword(passwordFile) })
  try {
    if (signer.shares.pools().some(({ poolId }) => poolId === pool)) {
      throw new AppError('SHARE_THERE', `the share of pool ${pool} is in ${dataDir}: nothing is lost, run the operator`, { pool })
    }
    return await onDeployment({ rpcUrl, directory }, async ({ provider, deployment: { addresses } }) => {
      const wallet = openWallet({ keyFile: join(dataDir, FOLDER, FILES.operatorKey), passwordFile }, provider)
      const data = INTERFACES.clusters.encodeFunctionData('reportLostShare', [pool])
      return toRoot((await transact(wallet, { to: addresses.clusters, data })).hash)
    })
  } finally {
    signer.close()
  }
}
