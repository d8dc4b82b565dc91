import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import type { Libp2pOptions } from 'libp2p'
import { monotonicClock } from '../clock.ts'
import { isRelayed, limitBytes } from './patches/noise.ts'
import { TokenBucket } from './token-bucket.ts'

/** A connection from an unknown IP address must finish its handshake within this time. */
export const HANDSHAKE_MS = 2_000
/**
 * The rate of handshakes from all IP addresses of one wanted peer, which is a peer that this node needs, such as a
 * cluster member. The peer's usual budget cannot cover them: it could make handshakes with throwaway keys, which cannot
 * be attributed to its peer id and so would never get it banned.
 */
export const PEER_HANDSHAKE_RATE = { burst: 16, perSecond: 1 }
/** The limits for handshakes within `HANDSHAKE_MS` from one unknown IP address, and from all of them together. */
const MAX_HANDSHAKES_PER_UNKNOWN_SOURCE = 8
const MAX_UNKNOWN_HANDSHAKES = 128
/** How many IP addresses are remembered for each peer. */
const MAX_SOURCES_PER_PEER = 4

/** What is known of a connection before its handshake. */
type RawConnection = { readonly remoteAddr: Multiaddr }
/** The IP addresses of a peer, the oldest first, and their shared rate limit. */
type KnownPeer = { readonly sources: Set<string>; readonly handshakes: TokenBucket }

/**
 * Decides which inbound connections may start a handshake. The limits are kept by source address, so an attacker who
 * holds connections open cannot lock out cluster members.
 */
export class InboundLimiter {
  readonly #known = new Map<string, KnownPeer>()
  /** Anybody can open a connection, so finding its peers must not take longer the more peers there are. */
  readonly #peerIdsBySource = new Map<string, Set<string>>()
  /**
   * Recent handshakes from unknown addresses, the oldest first. Each counts for `HANDSHAKE_MS`, even if it ends sooner.
   */
  readonly #unknownHandshakes: { readonly source: string; readonly at: number }[] = []
  readonly #isWanted: (peerId: string) => boolean

  /** Only wanted peers get their own limit. Otherwise anybody could buy more handshakes by registering producers. */
  constructor(isWanted: (peerId: string) => boolean) {
    this.#isWanted = isWanted
  }

  /** Remembers IP addresses of a registered peer. */
  addSources(peerId: string, addresses: readonly Multiaddr[]): void {
    const known = this.#known.get(peerId) ?? {
      sources: new Set<string>(),
      handshakes: new TokenBucket(PEER_HANDSHAKE_RATE, 0),
    }
    this.#known.set(peerId, known)

    const { sources } = known

    for (const source of addresses.flatMap((address) => getSourceKey(address) ?? [])) {
      sources.delete(source)
      sources.add(source)
      this.#peerIdsBySource.set(source, (this.#peerIdsBySource.get(source) ?? new Set<string>()).add(peerId))
    }

    for (const oldest of sources) {
      if (sources.size <= MAX_SOURCES_PER_PEER) break
      sources.delete(oldest)
      this.#unindex(oldest, peerId)
    }
  }

  /** Forgets the IP addresses of a peer. */
  forget(peerId: string): void {
    for (const source of this.#known.get(peerId)?.sources ?? []) this.#unindex(source, peerId)
    this.#known.delete(peerId)
  }

  #unindex(source: string, peerId: string): void {
    const peerIds = this.#peerIdsBySource.get(source)
    peerIds?.delete(peerId)
    if (peerIds?.size === 0) this.#peerIdsBySource.delete(source)
  }

  /** Returns whether a connection comes from the address of a wanted peer. */
  isFromWantedPeer(connection: RawConnection): boolean {
    return this.#findWantedPeers(connection).length > 0
  }

  /** Returns whether a connection may start its handshake, and counts it if so. */
  tryAdmit(connection: RawConnection, now: number): boolean {
    return (
      this.#findWantedPeers(connection).some(({ handshakes }) => handshakes.take(1, now)) ||
      this.tryAdmitUnknown(connection, now)
    )
  }

  #findWantedPeers({ remoteAddr }: RawConnection): readonly KnownPeer[] {
    const peerIds = this.#peerIdsBySource.get(getSourceKey(remoteAddr) ?? '') ?? []
    return [...peerIds].filter((peerId) => this.#isWanted(peerId)).flatMap((peerId) => this.#known.get(peerId) ?? [])
  }

  /** Like `tryAdmit`, but by the limits for unknown addresses. */
  tryAdmitUnknown({ remoteAddr }: RawConnection, now: number): boolean {
    const source = getSourceKey(remoteAddr) ?? ''
    while (this.#unknownHandshakes[0] !== undefined && this.#unknownHandshakes[0].at <= now - HANDSHAKE_MS)
      this.#unknownHandshakes.shift()
    const fromSource = this.#unknownHandshakes.filter((handshake) => handshake.source === source).length
    if (fromSource >= MAX_HANDSHAKES_PER_UNKNOWN_SOURCE || this.#unknownHandshakes.length >= MAX_UNKNOWN_HANDSHAKES)
      return false
    this.#unknownHandshakes.push({ source, at: now })
    return true
  }
}

/** Whether a peer may connect now. `unknown`: its peer id has not been matched with a producer. */
export type Admission = 'allowed' | 'denied' | 'unknown'

/**
 * Creates libp2p's connection gater. An unknown peer may connect directly, and then waits in `PendingPeers`. It is
 * never dialed, and may not connect through a relay.
 */
export function createConnectionGater(
  limiter: InboundLimiter,
  getAdmission: (peerId: string) => Admission,
): NonNullable<Libp2pOptions['connectionGater']> {
  const timeouts = new WeakMap<object, NodeJS.Timeout>()
  return {
    denyOutboundEncryptedConnection: (id) => getAdmission(id.toString()) !== 'allowed',
    denyInboundRelayedConnection: (_, id) => getAdmission(id.toString()) !== 'allowed',
    denyInboundConnection(connection) {
      limitBytes(connection)
      // Relayed connections are limited by the relay's own budget. They must not use up the limit of the relay's IP
      // address.
      if (isRelayed(connection)) return false
      if (!limiter.tryAdmit(connection, monotonicClock.now())) return true
      // Only unknown sources get the short timeout. A wanted peer may be far away and lose a packet.
      if (!limiter.isFromWantedPeer(connection))
        timeouts.set(
          connection,
          setTimeout(() => connection.abort(new Error('no handshake in time')), HANDSHAKE_MS).unref(),
        )
      return false
    },
    denyInboundEncryptedConnection(id, connection) {
      clearTimeout(timeouts.get(connection))

      const admission = getAdmission(id.toString())
      return admission === 'unknown' ? isRelayed(connection) : admission === 'denied'
    },
  }
}

const IP4_BYTES = 4
/** IPv6 sources are grouped by /64, because one customer controls all addresses in it. */
const IP6_NETWORK_BYTES = 8
/** The prefix of an IPv4-mapped IPv6 address. */
const IP4_MAPPED_PREFIX = '00000000000000000000ffff'

/** Returns the IPv4 address or the IPv6 /64, in hex. Undefined if the multiaddress has no IP address. */
function getSourceKey(address: Multiaddr): string | undefined {
  const ip = address.getComponents().find(({ name }) => name === 'ip4' || name === 'ip6')
  if (ip === undefined) return undefined

  // The first byte is the code of the protocol.
  const hex = Buffer.from(multiaddr(`/${ip.name}/${ip.value}`).bytes.subarray(1)).toString('hex')
  if (hex.startsWith(IP4_MAPPED_PREFIX)) return hex.slice(-2 * IP4_BYTES)
  return ip.name === 'ip4' ? hex : hex.slice(0, 2 * IP6_NETWORK_BYTES)
}
