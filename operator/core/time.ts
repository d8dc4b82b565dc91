import type { Milliseconds } from './ids.ts'
import type { BeaconNode } from './ports/beacon.ts'
import type { ChainFollower } from './ports/chain.ts'
import type { Clock } from './ports/clock.ts'

/** Resolves after `afterMs` milliseconds. Rejects with the signal's reason when it aborts. */
export function sleep(clock: Clock, afterMs: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal.aborted) {
      reject(signal.reason)
      return
    }
    const abort = (): void => {
      cancel()
      reject(signal.reason)
    }
    const cancel = clock.at((clock.now() + afterMs) as Milliseconds, () => {
      signal.removeEventListener('abort', abort)
      resolve()
    })
    signal.addEventListener('abort', abort, { once: true })
  })
}

/** Settles like the promise, or rejects with `failure()` or the reason when the signal aborts. */
export function orAbort<T>(promise: Promise<T>, signal: AbortSignal | undefined, failure = (): Error => signal?.reason): Promise<T> {
  if (signal === undefined) return promise
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(failure())
    if (signal.aborted) {
      // Nobody waits for the promise any more, so its failure is ignored.
      promise.catch(() => undefined)
      return onAbort()
    }
    signal.addEventListener('abort', onAbort, { once: true })
    void promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort))
  })
}

type Chains = { readonly clock: Clock; readonly chain: ChainFollower; readonly beacon: BeaconNode }

/**
 * Resolves after `count` blocks of the execution chain. Rejects with the signal's reason when it
 * aborts. Turns at sending are counted in blocks. While the chain makes none, nobody sees what the
 * others have sent.
 */
export async function passBlocks({ clock, chain, beacon }: Chains, count: number, signal: AbortSignal): Promise<void> {
  const last = chain.view().headBlock + count
  while (chain.view().headBlock < last) await sleep(clock, beacon.spec.slotDurationMs, signal)
}
