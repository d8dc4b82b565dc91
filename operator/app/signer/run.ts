import { Socket } from 'node:net'
import { dirname } from 'node:path'
import { getErrorMessage, OpenPoolsError } from '#common/errors.ts'
import { GREETING_ID } from '#operator/adapters/remote-signer/calls.ts'
import { PARENT_CHANNEL } from '#operator/adapters/remote-signer/channel.ts'
import { encodeLine } from '#operator/adapters/remote-signer/codec.ts'
import { serveKeys, toFailure } from '#operator/adapters/remote-signer/serve.ts'
import { ProtectionLostError } from '#operator/signer/errors.ts'
import { openAccessKey } from '#operator/signer/keys/access-key.ts'
import { getSqliteErrorCode, SQLITE_FULL } from '#operator/sqlite/errors.ts'
import { createLog, type ProcessLog } from '../log.ts'
import { type Lifecycle, runService, startLifecycle } from '../node/lifecycle.ts'
import { startBackups } from './backups.ts'
import { openSigners } from './open-signers.ts'
import type { SignerSettings } from './settings.ts'

/**
 * Opens the keys. Returns a function that serves a connection.
 * @throws Like `openSigners`.
 */
async function createConnectionHandler(settings: SignerSettings, log: ProcessLog, lifecycle: Lifecycle) {
  const opened = await openSigners({ ...settings, log }, lifecycle.onStop, (): void => backups.update())

  const onError = (error: unknown): void => {
    if (error instanceof OpenPoolsError) log.debug('call refused', { reason: error.message })
    else log.warn('the signer could not complete an operator request', { reason: getErrorMessage(error) })

    // A full disk is no reason to exit: signing resumes once there is space.
    const isFull = error instanceof Error && getSqliteErrorCode(error.cause) === SQLITE_FULL
    if (error instanceof ProtectionLostError && !isFull) lifecycle.fail(error.message)
  }

  const backups = startBackups({ ...settings, producers: opened.producers, log })
  lifecycle.onStop('backups', backups.stop)
  return serveKeys({
    ...opened,
    backups: backups.status,
    listTasks: () => log.tasks.list(),
    onSharesChanged: backups.update,
    log,
    onError,
  })
}

/**
 * Runs the signer as a service of its own. It serves the operator processes that have its access key, until a signal
 * stops it.
 * @throws Like `runService`.
 */
export const runStandalone = (settings: SignerSettings): Promise<void> =>
  runService(createLog(settings.logLevel, settings.logFormat), async ({ log, lifecycle }) => {
    const { host, accessKeyFile } = settings
    const serve = await createConnectionHandler(settings, log, lifecycle)
    // Imported here, so that a child signer, which opens no port, does not load it.
    const { listen } = await import('#operator/adapters/remote-signer/listen.ts')
    const port = await listen({ ...settings, accessKey: await openAccessKey(dirname(accessKeyFile)), log }, serve)
    log.info('signer runs', { host, port, accessKeyFile })
  })

/** Runs the signer as a child of an operator process. It serves only its parent, and exits when the parent is gone. */
export async function runChild(settings: SignerSettings): Promise<void> {
  const log = createLog(settings.logLevel, settings.logFormat)
  const lifecycle = startLifecycle(log)
  const socket = new Socket({ fd: PARENT_CHANNEL }).on('error', () => undefined)
  const exit = (): void => process.exit(0)
  socket.once('close', () => void lifecycle.stop('the operator has exited').then(exit, exit))

  try {
    const serve = await createConnectionHandler(settings, log, lifecycle)
    serve(socket)
  } catch (error) {
    // The operator shows typed errors to the user. Others are logged here, because their messages are not passed on.
    if (!(error instanceof OpenPoolsError)) log.error('cannot start', { reason: getErrorMessage(error) })
    socket.end(`${encodeLine({ id: GREETING_ID, failure: toFailure(error) })}\n`)
  }
}
