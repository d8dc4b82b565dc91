import { join } from 'node:path'
import { toAddress } from '../../../ethereum/core/parse.ts'
import type { Log } from '../../../ethereum/core/ports/log.ts'
import { readOperatorPassword } from '../../../ethereum/keys/password.ts'
import { lockFolder } from '../../adapters/store/lock.ts'
import { openDerivedStore } from '../../adapters/store/sqlite.ts'
import type { ProducerKeys } from '../../core/ports/keys.ts'
import { ProtectionLostError } from '../../signer/errors.ts'
import { makePrivateFolder } from '../../signer/files.ts'
import { openPeerIdentity } from '../../signer/keys/peer-identity.ts'
import { openSigner, type Signer } from '../../signer/open.ts'
import { type OperatorConfig, type OwnPassword, STATE_FILE } from '../config.ts'
import { producerFolder, producerFolders } from '../folders.ts'
import type { Lifecycle } from './lifecycle.ts'
import type { OwnKeys } from './producers.ts'
import { openSharedKeys, type Work } from './shared-keys.ts'

/** The keys of a node, in its own data folder or in a signer process. */
export type KeySource = {
  readonly keys: readonly [OwnKeys, ...OwnKeys[]]
  /** Why producers of the folder are left out, and what to do: a sentence for each. */
  readonly lost: readonly string[]
  /** The 32-byte seed of the peer id. */
  readonly seed: Uint8Array
  /** Resolves once this process is the one that works with these keys. */
  takeOver(work: Work): Promise<void>
}

type Shell = { readonly config: Pick<OperatorConfig, 'dataDir' | 'keys'>; readonly lifecycle: Lifecycle; readonly log: Log }
type Folder = OwnPassword & Pick<OperatorConfig, 'dataDir'>

/**
 * Opens the keys of all producers in a data folder. That locks their folders, so that nothing runs
 * twice. Leaves out a producer whose signing records are lost: the others can go on. Throws
 * `KeyFileError`, or `ProtectionLostError` if no producer is left.
 */
export async function openFolder({ dataDir, passwordFile }: Folder, onStop: Lifecycle['onStop']) {
  const password = readOperatorPassword(passwordFile)
  const signers = new Map<string, Signer>()
  const lost: string[] = []
  for (const folder of producerFolders(dataDir)) {
    try {
      const signer = await openSigner({ dataDir: folder, password })
      onStop('signer', () => signer.close())
      signers.set(folder, signer)
    } catch (error) {
      if (!(error instanceof ProtectionLostError) || error.code !== 'PROTECTION_LOST') throw error
      lost.push(`${error.message}. Stop this operator, run "openpools restore", and start it again`)
    }
  }
  // One command mends all.
  if (signers.size === 0) throw new ProtectionLostError('PROTECTION_LOST', lost[0] ?? '')
  return { signers, lost, seed: openPeerIdentity({ dataDir, password }) }
}

/** Opens the keys that the settings name. Throws what `openFolder` and `connectSigner` throw. */
export async function openKeys(shell: Shell): Promise<KeySource> {
  const { dataDir, keys } = shell.config
  if (!('passwordFile' in keys)) {
    // This folder has no signing records that would lock it.
    shell.lifecycle.onStop('lock', lockFolder(dataDir).release)
    const { producers, seed, takeOver } = await openSharedKeys(keys, shell)
    const folders = producers.map((_, at) => producerFolder(dataDir, at + 1))
    for (const folder of folders) makePrivateFolder(folder)
    return { keys: withStores(producers, folders, shell), lost: [], seed, takeOver }
  }
  const { signers, ...rest } = await openFolder({ dataDir, ...keys }, shell.lifecycle.onStop)
  return { keys: withStores([...signers.values()], [...signers.keys()], shell), ...rest, takeOver: async () => {} }
}

/** Opens what this node has noted for each producer. Throws `StoreError`. */
function withStores(keys: readonly ProducerKeys[], folders: readonly string[], { lifecycle, log }: Shell): KeySource['keys'] {
  const opened = keys.map((signer, at) => {
    const store = openDerivedStore({ path: join(folders[at] ?? '', STATE_FILE), log })
    lifecycle.onStop('store', () => store.close())
    return { operator: toAddress(signer.operatorKey.address), signer, store }
  })
  return opened as unknown as KeySource['keys']
}
