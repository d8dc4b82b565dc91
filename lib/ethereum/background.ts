import { ChainError } from '#client/rpc/errors.ts'
import { getErrorMessage } from '#common/errors.ts'
import type { Log } from '#common/log.ts'

/** Returns whether a transaction was not sent because of the gas limits. The gas budget has logged that already. */
export const isHeldBack = (error: unknown): boolean => error instanceof ChainError && error.code === 'HELD_BACK'

/**
 * Returns a `catch` handler for background work that nobody awaits. It logs a warning, unless the signal has aborted or
 * a transaction was held back.
 */
export function logFailure(log: Log, description: string, signal?: AbortSignal): (error: unknown) => void {
  return (error) => {
    if (!signal?.aborted && !isHeldBack(error)) log.warn(`${description} failed`, { reason: getErrorMessage(error) })
  }
}
