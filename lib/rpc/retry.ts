import { ChainError } from './errors.ts'
import { TIMEOUT_MS } from './json-rpc.ts'
import { sleep } from './sleep.ts'

/** The delay before each retry. */
const DELAYS_MS = [100, 300, 900]
/** How a proxy says that it has lost the request on its way to the node. */
const GATEWAY_STATUSES: readonly unknown[] = [502, 504]
/** Methods that are safe to repeat. `broadcast` has its own rules for a transaction. */
const READ_METHODS = /^eth_(?!send|sign)/

type Client = { request(method: string, params: readonly unknown[], signal?: AbortSignal): Promise<unknown> }

const isLostInTransit = (error: unknown): boolean =>
  error instanceof ChainError &&
  error.code === 'UNREACHABLE' &&
  (error.data.status === undefined || GATEWAY_STATUSES.includes(error.data.status))

/**
 * Returns a client that retries a read that failed in transit, until the timeout of its first attempt is over. It is for
 * programs with a single node. An operator switches to its fallback node instead.
 * @throws The last error of the client, or the signal's reason.
 */
export const withReadRetries = (client: Client): Client => ({
  async request(method, params, signal) {
    const deadline = AbortSignal.timeout(TIMEOUT_MS)
    const retrySignal = signal === undefined ? deadline : AbortSignal.any([signal, deadline])
    let lastError: unknown

    for (const delayMs of [0, ...DELAYS_MS]) {
      try {
        if (delayMs === 0) return await client.request(method, params, signal)
        await sleep(delayMs, retrySignal)
        return await client.request(method, params, retrySignal)
      } catch (error) {
        if (error === deadline.reason) break
        if (!READ_METHODS.test(method) || !isLostInTransit(error)) throw error
        lastError = error
      }
    }

    throw lastError
  },
})
