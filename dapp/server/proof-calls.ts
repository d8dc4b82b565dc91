import type { OnProgress } from '#ethereum/beacon/api/download.ts'
import { openThread } from '#ethereum/worker-thread.ts'
import type { Clients } from '#upkeep/clients.ts'

/** Returns the next call of a balance proof that covers a withdrawal request. Undefined when the proof is complete. */
export type BuildProofCall = (requestId: bigint, onProgress: OnProgress) => Promise<ProofCall | undefined>
export type ProofCall = { readonly to: string; readonly data: string }

/** The call, or why there is none. */
export type ProofResponse = { readonly call: ProofCall | undefined } | { readonly reason: string }

const HEAP_MB = 1_024
/** The idle time after which the thread ends. It is longer than most users need to sign a transaction. */
const IDLE_MS = 120_000

/**
 * Returns a function that builds balance proof calls for an external wallet. It works in a worker thread, which starts
 * on demand, because Lodestar can load only one preset per thread. `signal` ends the thread.
 */
export function createProofCallBuilder(
  { rpcUrls, beaconUrls, addresses }: Clients,
  signal: AbortSignal,
): BuildProofCall {
  const thread = openThread<bigint, ProofResponse, string>({
    task: 'build a balance proof',
    module: new URL('./proof-thread.ts', import.meta.url),
    data: { rpcUrls, beaconUrls, addresses } satisfies Clients,
    heapMb: HEAP_MB,
    idleMs: IDLE_MS,
  })
  signal.addEventListener('abort', () => thread.close(), { once: true })

  return async (requestId, onProgress) => {
    const response = await thread.request(requestId, onProgress)
    if ('reason' in response) throw new Error(response.reason)
    return response.call
  }
}
