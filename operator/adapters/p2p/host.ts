import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { tcp } from '@libp2p/tcp'
import type { Multiaddr } from '@multiformats/multiaddr'
import { BlackHoleDatastore } from 'datastore-core/black-hole'
import { createLibp2p, type Libp2pOptions } from 'libp2p'
import { createMeteredNoise } from './patches/noise.ts'
import { createBoundedYamux } from './patches/yamux.ts'
import type { PeerBudget } from './peer-budget.ts'
import { MAX_TARGETS } from './reachability.ts'
import type { Components, Connection } from './types.ts'

/** The head start of each address over the next one, unless it fails sooner ("Happy Eyeballs", RFC 8305). */
const DIAL_STAGGER_MS = 500
/** The timeout for establishing a connection. Through a relay that takes five round trips. */
export const CONNECT_MS = 12_000

export type Host = Awaited<ReturnType<typeof createHost>>

/**
 * Starts a libp2p host with TCP, Noise and yamux. It does not listen yet. `findBudget` returns the rate limits of a
 * peer.
 */
export async function createHost(options: Libp2pOptions, findBudget?: (peerId: string) => PeerBudget | undefined) {
  let hostComponents: Components | undefined

  const capturingTcp = (components: Components) => {
    hostComponents = components
    return tcp()(components)
  }

  const node = await createLibp2p({
    ...options,
    transports: [capturingTcp, ...(options.transports ?? [])],
    connectionEncrypters: [createMeteredNoise(findBudget), ...(options.connectionEncrypters ?? [])],
    streamMuxers: [createBoundedYamux()],
    // All addresses come from the chain. The default peer store would keep a record of each unknown peer forever.
    datastore: new BlackHoleDatastore(),
    // `Link` detects dead connections instead.
    connectionMonitor: { enabled: false },
  })
  const { transportManager } = hostComponents as Components

  // Bypass libp2p's dial queue, which merges dials to the same peer and tries its addresses one after the other.
  const dial = (address: Multiaddr, signal: AbortSignal): Promise<Connection> =>
    transportManager.dial(address, { signal })

  return {
    node,
    dial,
    listen: (address: Multiaddr): Promise<void> => transportManager.listen([address]),

    /**
     * Dials a node's addresses, staggered by `DIAL_STAGGER_MS`. Returns the first connection.
     * @throws Error if all fail.
     */
    async dialFirst(targets: readonly Multiaddr[], signal: AbortSignal): Promise<Connection> {
      const attempts: { readonly stop: AbortController; readonly connection: Promise<Connection> }[] = []
      const aborted = once(signal, 'abort').then(() => undefined)
      let first: Connection | undefined

      for (const address of targets.slice(0, MAX_TARGETS)) {
        if (first !== undefined || signal.aborted) break

        const stop = new AbortController()
        const connection = dial(address, stop.signal).then((opened) => {
          first ??= opened
          for (const attempt of attempts) if (attempt.stop !== stop) attempt.stop.abort()
          return opened
        })
        attempts.push({ stop, connection })
        await Promise.race([connection.catch(() => undefined), sleep(DIAL_STAGGER_MS, undefined, { ref: false })])
      }

      if (!signal.aborted)
        await Promise.race([Promise.any(attempts.map(({ connection }) => connection)).catch(() => undefined), aborted])
      if (first !== undefined) return first
      for (const { stop } of attempts) stop.abort()
      throw new Error('the node is not responding')
    },
  }
}
