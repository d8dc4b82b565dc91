import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { isatty } from 'node:tty'
import { fileURLToPath } from 'node:url'
import type { Log } from '#common/log.ts'
import { toAddress } from '#common/parse.ts'
import { isPublicChain } from '#common/public-chains.ts'
import { KeyFileError } from '#ethereum/keys/errors.ts'
import { findDescriptor } from '#ethereum/keys/input-file.ts'
import { connectSigner } from '#operator/adapters/remote-signer/connect.ts'
import { lockDataDir } from '#operator/adapters/store/lock.ts'
import { openDerivedStore } from '#operator/adapters/store/sqlite.ts'
import { createPrivateDirectory } from '#operator/signer/files.ts'
import { LOG_LEVELS, type LocalSignerConfig, type OperatorConfig, STATE_FILE } from '../config.ts'
import { AppError } from '../errors.ts'
import { getProducerDir, protectDataDir } from '../producer-dirs.ts'
import type { Lifecycle } from './lifecycle.ts'
import type { OwnKeys } from './producers.ts'
import { openSharedKeys, type SharedKeys } from './shared-keys.ts'

/** The keys of a node, as proxies for the signer process. */
export type KeySource = Omit<SharedKeys, 'producers'> & { readonly keys: readonly [OwnKeys, ...OwnKeys[]] }

type Host = {
  readonly config: Pick<OperatorConfig, 'dataDir' | 'keys' | 'rpcUrls' | 'registry'>
  readonly lifecycle: Lifecycle
  readonly log: Log
}

const SIGNER_SCRIPT = fileURLToPath(new URL('../signer/main.ts', import.meta.url))

/**
 * Returns the descriptor that a password file names, such as the pipe of `<(…)`. The signer could not open that path,
 * so it gets the descriptor, and this process never reads the password. Undefined for any other file.
 * @throws KeyFileError BAD_PASSWORD for a terminal, which the signer cannot use in its own session.
 */
function findPasswordInput(path: string): number | undefined {
  const descriptor = existsSync(path) ? findDescriptor(path) : undefined
  const isTerminal = descriptor === undefined ? path === '/dev/tty' : isatty(descriptor)
  if (!isTerminal) return descriptor

  const message = `the signer cannot read its password from ${path}, because that is a terminal: pass a file or a pipe as --password-file`
  throw new KeyFileError('BAD_PASSWORD', message, { path })
}

/**
 * Spawns a signer for the keys in the data directory. Each of the two processes ends with the other.
 * @throws Like `findPasswordInput`.
 * @throws RemoteSignerError with the signer's error code if it cannot open the keys.
 */
async function startSigner({ passwordFile }: LocalSignerConfig, { config, lifecycle, log }: Host): Promise<SharedKeys> {
  const args = [
    '--disable-warning=ExperimentalWarning',
    SIGNER_SCRIPT,
    '--child',
    '--log-level',
    'debug',
    '--log-format',
    'json',
  ]
  const input = findPasswordInput(passwordFile)
  // Settings go through the environment: a URL may contain an API key, and every user can read a command line.
  const env = {
    OPENPOOLS_DATA_DIR: config.dataDir,
    OPENPOOLS_PASSWORD_FILE: input === undefined ? passwordFile : '/dev/stdin',
    OPENPOOLS_RPC_URL: config.rpcUrls.join(','),
    OPENPOOLS_REGISTRY: config.registry,
    // NODE_OPTIONS could preload code into the signer, or make a signal dump its heap to a file.
    NODE_OPTIONS: '',
  }
  const signerLog = log.child({ process: 'signer' })

  const onLogLine = (line: string): void => {
    const { level, time: _, msg, ...data } = JSON.parse(line) as Record<string, unknown>
    signerLog[LOG_LEVELS.find((known) => known === level) ?? 'error'](String(msg), data)
  }

  const { close, claim, ...signer } = await connectSigner(
    { args, env, input },
    { onLost: lifecycle.fail, onLogLine, log },
  )
  lifecycle.onStop('signer process', close)
  return { ...signer, takeOver: ({ network }) => claim(0, network) }
}

/**
 * Connects to the configured signer or spawns one, locks the data directory, and opens each producer's store.
 * @throws RemoteSignerError, KeyFileError, DataDirLockError or StoreError
 */
export async function openKeys(host: Host): Promise<KeySource> {
  const { config, lifecycle, log } = host
  const { dataDir, keys: signerConfig } = config
  const { producers, ...rest } =
    'passwordFile' in signerConfig ? await startSigner(signerConfig, host) : await openSharedKeys(signerConfig, host)
  protectDataDir(dataDir, log)
  lifecycle.onStop('lock', lockDataDir(dataDir).release)

  const keys = producers.map((signer) => {
    const dir = getProducerDir(dataDir, signer.number)
    createPrivateDirectory(dir)

    const store = openDerivedStore({ path: join(dir, STATE_FILE), log })
    lifecycle.onStop('store', () => store.close())
    return { operator: toAddress(signer.operatorKey.address), signer, store }
  })
  return { keys: keys as unknown as KeySource['keys'], ...rest }
}

/**
 * @throws AppError SINGLE_USER on a public chain if this process could read the keys, unless `singleUser` allows it.
 *   The process loads hundreds of packages, and a single compromised one could steal all shares.
 */
export function assertTwoUsers(
  { dataDir, keys, singleUser }: Pick<OperatorConfig, 'dataDir' | 'keys' | 'singleUser'>,
  chainId: bigint,
): void {
  if (singleUser || !isPublicChain(chainId)) return

  const canReadKeys =
    'passwordFile' in keys || [dataDir, dirname(keys.accessKeyFile)].some((dir) => existsSync(join(dir, 'signer')))
  if (!canReadKeys) return

  const message = `chain ${chainId} is public, and the operator’s user could read the keys: run "openpools install" as root to give the signer its own user, or add --single-user`
  throw new AppError('SINGLE_USER', message, { chainId })
}
