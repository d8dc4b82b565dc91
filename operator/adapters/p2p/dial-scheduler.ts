import { hash } from 'node:crypto'
import { getBackoff, getNextBackoff } from '#common/backoff.ts'
import { monotonicClock } from '../clock.ts'
import type { PeerNode } from './address-book.ts'
import { RELAY_LIMITS } from './limits.ts'
import { getRelayId } from './link.ts'
import { isRefusal } from './patches/relay.ts'
import type { Peer } from './peer.ts'
import { TokenBucket } from './token-bucket.ts'
import type { Connection } from './types.ts'

/**
 * The bounds of the exponential backoff between direct dials. While a circuit (a connection through a relaying node)
 * works, a direct connection is less urgent.
 */
const MIN_REDIAL_MS = 250
const MAX_REDIAL_MS = { disconnected: 15_000, relayed: 60_000 }
/**
 * The node with the greater peer id waits this long before it dials, so that two nodes do not dial each other at once.
 */
const SECOND_DIALER_MS = 1_000
/** The head start of a direct connection, before relays are tried. */
const DIRECT_FIRST_MS = 1_500
/**
 * How many circuits are kept to a cluster member without a direct connection. One carries all messages. The other is
 * a spare, and carries the urgent ones too.
 */
export const CIRCUITS_PER_MEMBER = 2
/** If a relay has not established the circuit within this time, the next relay is tried in parallel. */
const NEXT_RELAY_MS = 2_000
/**
 * The limit for concurrent circuit requests for one peer. It is above the five Byzantine members that a cluster of 16
 * tolerates, so relays that never answer cannot occupy all requests.
 */
const MAX_PENDING = 6
/**
 * The exponential backoff before a relay is asked for the same peer again. If the relay has reconnected, the wait is
 * capped at `reconnected` but not skipped. The peer charges each new circuit to this node's rate limit, so a relay that
 * keeps reconnecting could otherwise get this node banned.
 */
const RELAY_BACKOFF_MS = { first: 2_000, max: 60_000, reconnected: 8_000 }

export type Dialer = {
  readonly peerId: string
  /** Returns whether this node has registered an endpoint. */
  readonly hasEndpoint: () => boolean
  /** Both dial functions settle when the dial has ended. The connection itself arrives through `Peer.addConnection`. */
  readonly dial: (node: PeerNode) => Promise<unknown>
  readonly dialViaRelay: (relay: Peer, node: PeerNode) => Promise<unknown>
}

/** The rate limit for this node's circuit requests, by connection to a relay. */
const requests = new WeakMap<Connection, TokenBucket>()

/**
 * Decides when and how one peer is dialed: directly if it has an endpoint, and through relays while that does not work.
 */
export class DialScheduler {
  readonly #peer: Peer
  readonly #dialer: Dialer
  /** Since when there has been no direct connection. Undefined while there is one. */
  #indirectSince: number | undefined
  /** Since when there has been no healthy connection, direct or relayed. Undefined while there is one. */
  disconnectedSince: number | undefined
  #isDialing = false
  #dialAt = 0
  /** Dials since the last direct connection that worked. */
  #dials = 0
  /** For each relay: when it was last asked, on which connection, and the backoff since. */
  readonly #relayRequests = new WeakMap<
    Peer,
    { readonly at: number; readonly backoffMs: number; readonly connection: string }
  >()
  /** The start times of the pending dials, by relay. */
  readonly #pending = new Map<Peer, number>()

  constructor(peer: Peer, dialer: Dialer) {
    this.#peer = peer
    this.#dialer = dialer
  }

  /** Whether a dial has failed, and there is no direct connection since. */
  get hasFailed(): boolean {
    return this.#peer.isBanned || (this.#peer.direct === undefined && this.#dials > (this.#isDialing ? 1 : 0))
  }

  /** Whether the peer has a healthy direct connection, and `advance` has noted that. */
  get isIdle(): boolean {
    return this.#indirectSince === undefined && this.disconnectedSince === undefined && this.#peer.isDirectlyConnected
  }

  /**
   * Returns whether the peer has been without a direct connection long enough to try relays. If neither side has an
   * open port, no direct connection is possible, and there is no wait.
   */
  needsRelay(now: number): boolean {
    const waitMs = this.#peer.node.endpoints.length > 0 || this.#dialer.hasEndpoint() ? DIRECT_FIRST_MS : 0
    return this.#indirectSince !== undefined && now - this.#indirectSince >= waitMs
  }

  /** Makes the next dial due at once, for example because the peer has a new address. */
  resetBackoff(): void {
    this.#dialAt = 0
    this.#dials = 0
  }

  /** Starts a direct or relayed dial if one is due. Returns whether it did. */
  advance(now: number, relays: () => readonly Peer[]): boolean {
    const peer = this.#peer
    const { direct, links } = peer
    this.#indirectSince = direct === undefined ? (this.#indirectSince ?? now) : undefined
    this.disconnectedSince = links.some(({ isHealthy }) => isHealthy) ? undefined : (this.disconnectedSince ?? now)
    if (direct !== undefined) this.resetBackoff()
    if (direct !== undefined || peer.isBanned) return false
    return this.#dial(now) || (peer.isMember && this.needsRelay(now) && this.#dialViaRelay(now, relays))
  }

  #dial(now: number): boolean {
    const { node, links, isMember } = this.#peer
    const { peerId, hasEndpoint, dial } = this.#dialer
    if (
      node.endpoints.length === 0 ||
      this.#isDialing ||
      now < this.#dialAt ||
      links.some(({ connection }) => connection.direct)
    )
      return false
    // Cluster members dial each other. If both have an open port, the one with the smaller peer id goes first.
    if (isMember && hasEndpoint() && peerId > node.peerId && now - (this.#indirectSince ?? now) < SECOND_DIALER_MS)
      return false
    this.#isDialing = true

    const waitMs = getBackoff(this.#dials++, {
      first: MIN_REDIAL_MS,
      max: MAX_REDIAL_MS[links.length > 0 ? 'relayed' : 'disconnected'],
    })

    const onSettled = (): void => {
      this.#isDialing = false
      // The jitter keeps many nodes from redialing at the same moment.
      this.#dialAt = monotonicClock.now() + waitMs * (0.75 + Math.random() / 2)
    }

    dial(node).then(onSettled, onSettled)
    return true
  }

  #dialViaRelay(now: number, relays: () => readonly Peer[]): boolean {
    const { node, links } = this.#peer
    const { peerId, dialViaRelay } = this.#dialer
    const hasSmallerId = peerId < node.peerId
    // The node with the smaller peer id builds the circuits. The other one steps in only while there is no connection
    // at all, because the first may be in a long backoff.
    if (!hasSmallerId && now - (this.disconnectedSince ?? now) < DIRECT_FIRST_MS + SECOND_DIALER_MS) return false

    const usableLinks = links.filter(({ isHealthy, readyMs }) => isHealthy || readyMs === undefined).length
    const recentDials = [...this.#pending.values()].filter((at) => now - at < NEXT_RELAY_MS).length
    // Stop if there are enough circuits, counting those that were just requested. An unhealthy circuit may recover, so
    // it counts too, unless no connection is left that is healthy or still waiting for its first pong.
    if ((usableLinks === 0 ? 0 : this.#peer.relays.length) + recentDials >= (hasSmallerId ? CIRCUITS_PER_MEMBER : 1))
      return false
    // A new direct connection may be about to send its first pong. More dials would only slow a busy machine down.
    if (this.#pending.size >= MAX_PENDING || links.some(({ connection }) => connection.direct)) return false

    const relay = this.#chooseRelay(now, relays())
    if (relay === undefined) return false
    this.#pending.set(relay, now)

    const onSettled = () => this.#pending.delete(relay)
    dialViaRelay(relay, node).then(onSettled, (error: unknown) => {
      if (isRefusal(error)) this.#peer.refusedAt = monotonicClock.now()
      onSettled()
    })
    return true
  }

  /**
   * Chooses the next relay, and records the request. The least recently asked relay comes first, so Byzantine relays
   * cannot starve an honest one. Ties are broken by a hash of the three peer ids, which spreads circuits over relays.
   */
  #chooseRelay(now: number, relays: readonly Peer[]): Peer | undefined {
    const { node, links } = this.#peer
    const candidates = relays.flatMap((relay) => {
      const { direct, node: via } = relay
      if (
        direct === undefined ||
        this.#pending.has(relay) ||
        links.some(({ connection }) => getRelayId(connection) === via.peerId)
      )
        return []

      const { at = 0, backoffMs = 0, connection } = this.#relayRequests.get(relay) ?? {}
      const waitMs = connection === direct.id ? backoffMs : Math.min(backoffMs, RELAY_BACKOFF_MS.reconnected)
      return now < at + waitMs
        ? []
        : [{ relay, direct, at, waitMs, rank: hash('sha256', this.#dialer.peerId + node.peerId + via.peerId) }]
    })

    for (const { relay, direct, waitMs } of candidates.sort((a, b) => a.at - b.at || (a.rank < b.rank ? -1 : 1))) {
      const rateLimit = requests.get(direct) ?? new TokenBucket(RELAY_LIMITS.ownRequests, now)
      requests.set(direct, rateLimit)
      if (!rateLimit.take(1, now)) continue

      const backoffMs = getNextBackoff(waitMs, RELAY_BACKOFF_MS)
      this.#relayRequests.set(relay, { at: now, backoffMs, connection: direct.id })
      return relay
    }

    return undefined
  }
}
