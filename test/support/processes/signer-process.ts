import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { PublicKey } from '#common/ids.ts'
import { createCleanEnv } from '#devnet/scenario/processes.ts'
import { reserveFreePorts } from '#ethereum/endpoints/free-ports.ts'
import { createPeerIdentity } from '#operator/signer/keys/peer-identity.ts'
import { createSigner, openSigner } from '#operator/signer/open.ts'
import { depositedPool, password, scryptCost, withShare } from '../operator/signer.ts'
import { DEPLOYMENT, FakeSignerChain } from '../signer-chain.ts'

const MAIN = fileURLToPath(new URL('../../../cli/main.ts', import.meta.url))

/** The network that its keys belong to. */
export const NETWORK = { chainId: '1', genesis: `0x${'00'.repeat(32)}`, registry: DEPLOYMENT.addresses.registry }

/** A running `openpools signer` that holds one share: that of pool 1, in a cluster of one. */
export type SignerProcess = {
  readonly child: ChildProcess
  readonly host: string
  readonly port: number
  readonly accessKeyFile: string
  readonly groupKey: PublicKey
}

/** Makes keys and a share in an empty folder, and starts `openpools signer` on it. It has read the pool's deposit before. */
export async function startSigner(
  dataDir: string,
  rpcUrl = 'http://127.0.0.1:9',
  more: readonly string[] = [],
): Promise<SignerProcess> {
  await createSigner({ dataDir, password, scryptCost })
  await createPeerIdentity({ dataDir, password, scryptCost })

  const groupKey = await withShare(dataDir)
  const earlier = await openSigner({ dataDir, password, chain: new FakeSignerChain({ finalized: [depositedPool()] }) })
  await earlier.shares.sync()
  earlier.close()

  const passwordFile = join(dataDir, 'password')
  writeFileSync(passwordFile, password)

  const [port = 0] = await reserveFreePorts({ host: '127.0.0.1', count: 1 })
  const flags = ['--data-dir', dataDir, '--password-file', passwordFile, '--signer-port', String(port)]
  const network = ['--registry', NETWORK.registry, '--rpc-url', rpcUrl]
  const child = spawn(
    process.execPath,
    ['--disable-warning=ExperimentalWarning', MAIN, 'signer', ...flags, ...network, ...more],
    {
      env: createCleanEnv(),
      stdio: ['ignore', 'pipe', 'inherit'],
    },
  )
  let output = ''
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    output += text
  })

  while (!output.includes('"signer runs"')) {
    await Promise.race([once(child.stdout, 'data'), once(child, 'close')])
    if (child.exitCode !== null) throw new Error(`the signer process ended: ${output}`)
  }

  return { child, host: '127.0.0.1', port, accessKeyFile: join(dataDir, 'signer-access.key'), groupKey }
}
