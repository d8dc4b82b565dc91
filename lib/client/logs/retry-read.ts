import { ChainError } from '#rpc/errors.ts'
import { lacksLogs } from '#rpc/missing-logs.ts'
import { isTransient } from '#rpc/revert.ts'
import { sleep } from '#rpc/sleep.ts'

/** The delay before each retry. A provider of ethers repeats its answer to the same request for 250 ms. */
const DELAYS_MS = [300, 600, 1_200]

function mayPass(error: unknown): boolean {
  // A timeout has taken long enough, and our own provider has already retried what it knows to be transient.
  if (error instanceof ChainError && (error.code === 'TIMEOUT' || isTransient(error))) return false
  return !lacksLogs(error)
}

/**
 * Repeats a read for two seconds while it fails in a way that may pass, as any unknown error may. A history takes so
 * many requests that a node which fails now and then would otherwise never complete one.
 * @param isHandled Selects the errors that the caller deals with.
 * @throws The last error of `read`.
 */
export async function retryRead<T>(read: () => Promise<T>, isHandled?: (error: unknown) => boolean): Promise<T> {
  for (const delayMs of DELAYS_MS) {
    try {
      return await read()
    } catch (error) {
      if (isHandled?.(error) || !mayPass(error)) throw error
    }

    await sleep(delayMs)
  }

  return read()
}
