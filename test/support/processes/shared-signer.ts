import { existsSync, mkdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { type Endpoints, type Operator, startOperator } from '#devnet/scenario/operators.ts'
import { reserveFreePorts } from '#ethereum/endpoints/free-ports.ts'
import type { RunningCluster } from './running-cluster.ts'

type Options = { readonly operator: Operator; readonly network: Endpoints; readonly redisUrl: string }

/**
 * Starts `openpools signer` on an operator's keys. Returns a function that starts an operator process for that signer,
 * or starts it again.
 */
export async function startSharedSigner(cluster: RunningCluster, { operator, network, redisUrl }: Options) {
  const [port = 0] = await reserveFreePorts({ host: '127.0.0.1', count: 1 })
  const folder = dirname(operator.dataDir)
  const signerFlags = [
    ...['--data-dir', operator.dataDir, '--password-file', operator.owner.passwordFile],
    ...['--signer-port', String(port), '--rpc-url', network.executionUrl, '--registry', network.registry],
  ]
  cluster.watchers.processes.start('signer', 'cli/main.ts', ['signer', ...signerFlags], join(folder, 'signer.log'))

  const accessKeyFile = join(operator.dataDir, 'signer-access.key')
  await cluster.eventually(async () => existsSync(accessKeyFile) || undefined)

  const flags = ['--signer', `127.0.0.1:${port}`, '--signer-key-file', accessKeyFile, '--redis-url', redisUrl]

  return async (name: string, beaconUrl = network.beaconUrl): Promise<Operator> => {
    const [p2pPort = 0, httpPort = 0] = await reserveFreePorts({ host: '127.0.0.1', count: 2 })
    const worker = { ...operator, name, p2pPort, httpPort, dataDir: join(folder, name) }
    mkdirSync(worker.dataDir, { recursive: true })
    startOperator(worker, { ...network, beaconUrl }, cluster.watchers, { flags })
    return worker
  }
}
