import { setMaxListeners } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { getErrorMessage, OpenPoolsError } from '#common/errors.ts'
import { ProtectionLostError } from '#operator/signer/errors.ts'
import type { ProcessLog } from '../log.ts'
import { hasTerminal } from '../unix-process.ts'

/** The stories of `npm start` fail if an operator logs this. */
export const UNHANDLED_ERROR = 'unhandled error: the operator keeps running, but please report this bug'

/** Milliseconds in which everything has to stop after a signal. */
const STOP_TIMEOUT_MS = 1_500

export type Lifecycle = {
  /** Aborts when the process is to end. */
  readonly signal: AbortSignal
  /** Registers a cleanup. Cleanups run in the reverse order of their registration. */
  onStop(name: string, close: () => unknown): void
  /** Closes everything. Resolves when that is done, or took too long. */
  stop(reason: string): Promise<void>
  /** Closes everything, and ends the process with status 1. */
  fail(reason: string): void
}

/**
 * Installs the signal and error handlers of a service.
 * - SIGTERM, SIGINT, SIGQUIT and the closing of its terminal stop it within `STOP_TIMEOUT_MS`, with status 0.
 * - SIGUSR2 toggles the log level `debug`.
 * - An unhandled error is logged, and the process continues. Otherwise one unexpected response from a client or a peer
 * could stop all operators at once. Only the loss of the slashing protection records ends it, with status 1.
 */
export function startLifecycle(log: ProcessLog): Lifecycle {
  const controller = new AbortController()
  // Every duty and every request listens to this signal.
  setMaxListeners(0, controller.signal)

  const closers: { readonly name: string; readonly close: () => unknown }[] = []
  let stopping: Promise<void> | undefined

  const closeAll = async (): Promise<void> => {
    for (const { name, close } of closers.reverse()) {
      try {
        await close()
      } catch (error) {
        log.warn('a component failed to close: continuing the shutdown', {
          name,
          reason: getErrorMessage(error),
        })
      }
    }
  }

  const stop = (reason: string): Promise<void> => {
    stopping ??= (async () => {
      log.info('stopping', { reason })
      controller.abort(new Error(`the operator is stopping: ${reason}`))
      await Promise.race([closeAll(), sleep(STOP_TIMEOUT_MS, undefined, { ref: false })])
    })()
    return stopping
  }

  const stopAndExit = (reason: string, status: number): void => {
    stop(reason)
      .then(log.flush)
      .finally(() => process.exit(status))
      .catch(() => undefined)
  }

  const onUnhandled = (error: unknown): void => {
    const data = { reason: getErrorMessage(error), stack: error instanceof Error ? error.stack : undefined }

    // Interrupted work may fail in any way.
    if (controller.signal.aborted) log.debug('interrupted', data)
    else if (!(error instanceof ProtectionLostError)) log.error(UNHANDLED_ERROR, data)
    else {
      log.fatal('exiting: nothing can be signed without the slashing protection records', data)
      stopAndExit('slashing protection records lost', 1)
    }
  }

  const onSignal = (name: NodeJS.Signals): void => stopAndExit(name, 0)

  process.on('SIGUSR2', () => log.info('log level changed by SIGUSR2', { to: log.toggleDebug() }))
  process.on('SIGTERM', onSignal)
  process.on('SIGINT', onSignal)
  // By default, SIGQUIT writes the memory to a core file. The signer's has all shares.
  process.on('SIGQUIT', onSignal)
  if (hasTerminal) process.on('SIGHUP', onSignal)
  process.on('uncaughtException', onUnhandled)
  process.on('unhandledRejection', onUnhandled)

  const fail = (reason: string): void => {
    if (controller.signal.aborted) return
    log.fatal('exiting: restart to resume', { reason })
    stopAndExit(reason, 1)
  }

  return { signal: controller.signal, onStop: (name, close) => void closers.push({ name, close }), stop, fail }
}

type Start = (process: { readonly log: ProcessLog; readonly lifecycle: Lifecycle }) => Promise<void>

/**
 * Starts a service that runs until a signal ends the process. If `start` fails, logs the error, cleans up and rethrows
 * it.
 */
export async function runService(log: ProcessLog, start: Start): Promise<void> {
  const lifecycle = startLifecycle(log)

  try {
    await start({ log, lifecycle })
  } catch (error) {
    // A signal has interrupted the start.
    if (lifecycle.signal.aborted) return
    log.fatal('cannot start', {
      code: error instanceof OpenPoolsError ? error.code : undefined,
      reason: getErrorMessage(error),
    })
    await lifecycle.stop('cannot start')
    await log.flush()
    throw error
  }
}
