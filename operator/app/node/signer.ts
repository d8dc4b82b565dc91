import { join } from 'node:path'
import { reasonOf } from '../../../client/errors.ts'
import { bindTo, type FolderOwner } from '../../adapters/chain/network-store.ts'
import { serveKeys } from '../../adapters/remote-signer/serve.ts'
import { openDerivedStore } from '../../adapters/store/sqlite.ts'
import { SQLITE_FULL, sqliteCodeOf } from '../../core/sqlite-errors.ts'
import { ProtectionLostError } from '../../signer/errors.ts'
import { ACCESS_KEY, openAccessKey } from '../../signer/keys/access-key.ts'
import { type LogLevel, type OwnPassword, STATE_FILE } from '../config.ts'
import { versionText } from '../version.ts'
import { openFolder } from './keys.ts'
import { live } from './lifecycle.ts'

export type SignerConfig = OwnPassword & {
  readonly dataDir: string
  readonly signerHost: string
  readonly signerPort: number
  readonly logLevel: LogLevel
}

/**
 * Signs for work processes until a signal ends this process. Throws like `live`.
 */
export const runSigner = ({ dataDir, passwordFile, signerHost: host, signerPort, logLevel }: SignerConfig): Promise<void> =>
  live(logLevel, async ({ log, lifecycle }) => {
    const { signers, lost, seed } = await openFolder({ dataDir, passwordFile }, lifecycle.onStop)
    // Work processes know the producers by their order.
    if (lost[0] !== undefined) throw new ProtectionLostError('PROTECTION_LOST', lost[0])
    const accessKey = await openAccessKey(dataDir)
    const onError = (error: unknown): void => {
      log.debug('a call failed', { reason: reasonOf(error) })
      // With room on the disk it goes on.
      const isFull = error instanceof Error && sqliteCodeOf(error.cause) === SQLITE_FULL
      if (error instanceof ProtectionLostError && !isFull) lifecycle.end(error.message)
    }
    const store = openDerivedStore({ path: join(dataDir, STATE_FILE), log })
    lifecycle.onStop('store', () => store.close())
    const bind = (network: FolderOwner): void => bindTo(store, network)
    const port = await serveKeys({ host, port: signerPort, accessKey, seed, producers: [...signers.values()], log, bind, onError })
    log.info('signer runs', { version: versionText(), producers: signers.size, host, port, accessKey: join(dataDir, ACCESS_KEY) })
  })
