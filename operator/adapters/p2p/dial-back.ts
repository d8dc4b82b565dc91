import { once } from 'node:events'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { DialBackCount } from '#operator/ports/peers.ts'
import { monotonicClock } from '../clock.ts'
import type { PeerNode } from './address-book.ts'
import type { Peer } from './peer.ts'
import { probePeer } from './probe.ts'
import { DialFilter, MAX_TARGETS } from './reachability.ts'
import type { Connection, Stream } from './types.ts'

/** Opening a stream of this protocol requests a dial-back. The response is one byte: 1 if the dial reached the node. */
export const DIAL_BACK = '/open-pools/dial-back/1'
/** How many peers are asked in each round. One is not enough, because it may lie. */
const PEERS_PER_ROUND = 3
/** The delay of the first round. By then more peers are connected, and the load of the start is over. */
const FIRST_ROUND_DELAY_MS = 3_000
const ROUND_INTERVAL_MS = 180_000
const DIAL_TIMEOUT_MS = 5_000
const RESPONSE_TIMEOUT_MS = 10_000
/** Within this window, the node dials back each peer at most once, and at most `MAX_PEERS` in all. */
const RATE_WINDOW_MS = 120_000
const MAX_PEERS = 20

/** Finds out whether this node's port is reachable, by asking peers to dial it back. Does the same for them. */
export class DialBack {
  /** The last answers, by peer id. */
  #results: ReadonlyMap<string, boolean> = new Map()
  #nextRoundAt: number | undefined
  /** When this node last dialed back each peer. */
  readonly #dialed = new Map<string, number>()
  /** What this node has found at the ports of peers, by their direct connection. */
  readonly #probes = new WeakMap<Connection, { readonly at: number; isOpen: boolean }>()

  /**
   * Returns how many peers have reached the port, out of how many tried. A peer with a direct inbound connection has
   * reached it, whatever it reports. Undefined if there is no evidence yet.
   */
  reached(connections: readonly Connection[]): DialBackCount | undefined {
    const dialers = connections.filter(({ direct, direction }) => direct && direction === 'inbound')
    const all = [
      ...new Map([
        ...this.#results,
        ...dialers.map(({ remotePeer }) => [remotePeer.toString(), true] as const),
      ]).values(),
    ]
    return all.length === 0 ? undefined : { by: all.filter(Boolean).length, of: all.length }
  }

  /** Requests a dial-back from some of the directly connected peers, if a round is due. */
  async poll(peers: readonly Pick<Peer, 'direct'>[], now: number): Promise<void> {
    if (!peers.some(({ direct }) => direct !== undefined)) {
      this.#results = new Map()
      return
    }

    this.#nextRoundAt ??= now + FIRST_ROUND_DELAY_MS
    if (now < this.#nextRoundAt) return
    this.#nextRoundAt = now + ROUND_INTERVAL_MS

    const connections = peers.flatMap(({ direct }) => direct ?? [])
    const byPeerId = new Map(connections.map((connection) => [connection.remotePeer.toString(), connection]))
    const chosen = [...byPeerId].toSorted(() => Math.random() - 0.5).slice(0, PEERS_PER_ROUND)
    const settled = await Promise.allSettled(
      chosen.map(async ([id, connection]) => [id, await requestDialBack(connection)] as const),
    )
    this.#results = new Map(settled.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : [])))
  }

  /**
   * Dials the requesting peer and sends it the result. Only its registered endpoints are dialed, so it cannot direct
   * this node at a third party.
   */
  async serve(stream: Stream, node: PeerNode, localAddresses: readonly Multiaddr[]): Promise<void> {
    if (!this.tryAdmit(node.peerId, monotonicClock.now())) throw new Error('asked too often')
    stream.addEventListener('message', () =>
      stream.abort(new Error('the peer sent bytes on a stream that carries none')),
    )

    stream.send(Uint8Array.of((await probeNode(node, localAddresses)) ? 1 : 0))
    await stream.close()
  }

  /**
   * Returns whether this node has reached a connected peer at its registered port. A connection that the peer has dialed
   * does not show that: many producers register an address, and then do not forward the port.
   */
  hasReached({ direct, node }: Pick<Peer, 'direct' | 'node'>): boolean {
    if (direct === undefined || node.endpoints.length === 0) return false
    return this.#probes.get(direct)?.isOpen ?? direct.direction === 'outbound'
  }

  /**
   * Probes the port of the wanted peer that has gone unchecked for longest, if one is due. Ports that were open are
   * probed again, because a connection can outlive the port forwarding through which it was made.
   */
  async probeNext(peers: readonly Peer[], localAddresses: readonly Multiaddr[], now: number): Promise<void> {
    const candidates = peers.flatMap((peer) => {
      const { direct, isWanted, node } = peer
      if (direct === undefined || !isWanted || node.endpoints.length === 0) return []

      // Dialing the peer was as good as a first probe.
      if (direct.direction === 'outbound' && !this.#probes.has(direct))
        this.#probes.set(direct, { at: now, isOpen: true })
      return { peer, direct, checkedAt: this.#probes.get(direct)?.at ?? now - ROUND_INTERVAL_MS }
    })
    const [next] = candidates.sort((a, b) => a.checkedAt - b.checkedAt)
    if (next === undefined || now - next.checkedAt < ROUND_INTERVAL_MS) return

    const probe = { at: now, isOpen: this.hasReached(next.peer) }
    this.#probes.set(next.direct, probe)
    probe.isOpen = await probeNode(next.peer.node, localAddresses)
  }

  /** Returns whether the rate limit allows a dial-back for this peer, and records it if so. */
  tryAdmit(peerId: string, now: number): boolean {
    for (const [id, at] of this.#dialed) if (at <= now - RATE_WINDOW_MS) this.#dialed.delete(id)
    if (this.#dialed.has(peerId) || this.#dialed.size >= MAX_PEERS) return false
    this.#dialed.set(peerId, now)
    return true
  }
}

/**
 * Returns whether a node answers at one of its endpoints.
 * @throws Error if `DialFilter` forbids all of them, because that does not show that the port is closed.
 */
async function probeNode({ peerId, endpoints }: PeerNode, localAddresses: readonly Multiaddr[]): Promise<boolean> {
  const targets = (
    await Promise.all(endpoints.map((endpoint) => new DialFilter().targets(endpoint, localAddresses)))
  ).flat()
  if (targets.length === 0) throw new Error('nothing to dial')

  const results = await Promise.all(
    targets.slice(0, MAX_TARGETS).map((address) => probePeer({ peerId, address }, DIAL_TIMEOUT_MS, localAddresses)),
  )
  return results.includes(true)
}

async function requestDialBack(connection: Connection): Promise<boolean> {
  const signal = AbortSignal.timeout(RESPONSE_TIMEOUT_MS)
  const stream = await connection.newStream(DIAL_BACK, { signal })

  try {
    const [{ data }] = await once(stream, 'message', { signal })
    return data.subarray()[0] === 1
  } finally {
    stream.abort(new Error('answered, or too late'))
  }
}
