// Connects two nodes that cannot dial each other, with libp2p's circuit relay v2 (docs/decisions/0066-peers-and-relays.md).
// A relay sees only encrypted bytes.

import {
  circuitRelayServer,
  circuitRelayTransport,
  RELAY_V2_HOP_CODEC,
  RELAY_V2_STOP_CODEC,
} from '@libp2p/circuit-relay-v2'
import { getErrorMessage } from '#common/errors.ts'
import { monotonicClock } from '#operator/adapters/clock.ts'
import { RELAY_LIMITS } from '../limits.ts'
import { TokenBucket } from '../token-bucket.ts'
import type { Components, Connection, PeerId, Stream } from '../types.ts'
import { override, withMembers } from './override.ts'

/** The timeout for establishing a circuit. */
const HOP_TIMEOUT_MS = 10_000
/** How many bytes a peer may send on a circuit's stream before the circuit is established. */
const MAX_REQUEST_BYTES = 1_024

export const isCircuit = ({ protocol }: Stream): boolean =>
  protocol === RELAY_V2_HOP_CODEC || protocol === RELAY_V2_STOP_CODEC

/** Returns whether a dial has failed at a relay that is connected to the target, but has refused the circuit. */
export const isRefusal = (error: unknown): boolean => getErrorMessage(error).endsWith('status PERMISSION_DENIED')

/** What a relay needs to know of a peer. */
export type RelayedPeer = {
  /** The best connection that is not relayed itself. */
  readonly direct: Connection | undefined
  readonly isMember: boolean
  readonly isWanted: boolean
}
/** Whom a relay serves: members of its own clusters, or other operators. It has less room for the others. */
export type RelayClients = 'members' | 'others'
type FindPeer = (peerId: string) => RelayedPeer | undefined
type Handler = Parameters<Components['registrar']['handle']>

/**
 * Returns the host's components as libp2p's relay server and transport should see them: they get a peer's best
 * connection instead of its oldest. `watch` sees each of their streams first. If it returns false, an inbound stream is
 * aborted.
 */
function wrapComponents(
  components: Components,
  find: FindPeer,
  watch: (stream: Stream, peer: PeerId) => boolean,
): Components {
  const watched = (connection: Connection): Connection =>
    withMembers(connection, {
      async newStream(...args: Parameters<Connection['newStream']>) {
        const stream = await connection.newStream(...args)
        watch(stream, connection.remotePeer)
        return stream
      },
    })
  const handle = (...[protocol, handler, options]: Handler) =>
    components.registrar.handle(
      protocol,
      (stream, from) =>
        from.direct && watch(stream, from.remotePeer)
          ? handler(stream, from)
          : stream.abort(new Error('no circuit here')),
      options,
    )
  return withMembers(components, {
    registrar: withMembers(components.registrar, { handle }),
    connectionManager: {
      getConnections: (id: PeerId) => [find(id.toString())?.direct ?? []].flat().map(watched),
      openConnection: () => Promise.reject(new Error('the relay is not connected')),
    },
    // Being connected to a relay counts as a reservation, so there is nothing to listen on.
    transportManager: { listen: () => Promise.resolve() },
  })
}

/** Creates the libp2p transport that dials and accepts connections through connected relays. */
export function createCircuitTransport(find: FindPeer) {
  const createTransport = circuitRelayTransport()

  const watch = (stream: Stream, id: PeerId): boolean => {
    const relay = find(id.toString())
    // Accept circuits only through wanted peers, which this node has chosen itself. Each circuit costs a handshake, and
    // if any other peer relayed it, it would draw on the small budget that all those peers share.
    if (relay === undefined || (stream.direction === 'inbound' && !relay.isWanted)) return false
    // The node at the far end of the circuit can provoke many responses. They pass through the relay, which would ban
    // this node for flooding it.
    limitSending(stream, relay)
    stream.addEventListener('remoteCloseWrite', () => stream.abort(new Error('the relay has ended the circuit')))
    // An inbound circuit is established by this node's first write, which accepts it. On an outbound circuit the first
    // write is only the request, and the second one follows once the circuit is established.
    limitRequest(stream, stream.direction === 'inbound' ? 1 : 2)
    return true
  }

  // Relays are known from the chain, so the transport's dependency on the identify service is removed.
  return (components: Components) =>
    Object.defineProperty(
      createTransport(wrapComponents(components, find, watch)),
      Symbol.for('@libp2p/service-dependencies'),
      {
        value: [],
      },
    )
}

/**
 * Aborts a stream that receives more than `MAX_REQUEST_BYTES` before this node has written to it `writes` times, which
 * is when the circuit is established.
 */
function limitRequest(stream: Stream, writes: number): void {
  let written = 0
  let read = 0
  override<Stream['send']>(stream, 'send', (send) => (data) => {
    written++
    return send(data)
  })
  override<(data: { readonly byteLength: number }) => void>(stream, 'onData', (pass) => (data) => {
    read += data.byteLength
    if (written < writes && read > MAX_REQUEST_BYTES)
      stream.abort(new Error(`the peer sent a request of more than ${MAX_REQUEST_BYTES} bytes`))
    pass(data)
  })
}

type Buckets = Readonly<Record<'bytes' | 'pieces', TokenBucket>>
const createBuckets = ({ bytes, pieces }: (typeof RELAY_LIMITS)['guaranteedPerCircuit']): Buckets => ({
  bytes: new TokenBucket(bytes, monotonicClock.now()),
  pieces: new TokenBucket(pieces, monotonicClock.now()),
})

/**
 * The rate limits for what this node sends to a peer through all circuits, both as its relay and as its relay's client.
 */
const sentTo = new WeakMap<RelayedPeer, Buckets>()

/**
 * Aborts a circuit on which this node would send more to `peer` than `RELAY_LIMITS` allow. A circuit within its
 * guaranteed rate stays open, whatever the others carry.
 */
export function limitSending(stream: Stream, peer: RelayedPeer): void {
  const guaranteed = createBuckets(RELAY_LIMITS.guaranteedPerCircuit)
  const shared = sentTo.get(peer) ?? createBuckets(RELAY_LIMITS.toPeer)
  sentTo.set(peer, shared)

  let isExceeded = false
  override<Stream['send']>(stream, 'send', (send) => (data) => {
    if (isExceeded) return true

    const fits = ({ bytes, pieces }: Buckets): boolean =>
      bytes.take(data.byteLength, monotonicClock.now()) && pieces.take(1, monotonicClock.now())
    if (fits(guaranteed) || fits(shared)) return send(data)
    isExceeded = true
    // Aborting in the middle of a write would throw into the layers above.
    setImmediate(() => stream.abort(new Error('the circuit carries too much')))
    return true
  })
}

/** The rate limits for circuit requests to one peer: in total, from inbound peers, and from each sender. */
type RequestLimits = {
  readonly requests: TokenBucket
  readonly inboundPeerRequests: TokenBucket
  readonly requestsBy: WeakMap<RelayedPeer, TokenBucket>
}

/** What a relay carries when it gets a request. `from` and `to` count the circuits of the request's two ends. */
type RelayLoad = Readonly<Record<'circuits' | 'from' | 'to', number>>
type Role = Pick<RelayedPeer, 'isMember'>

/** Returns whether a relay has room for one more circuit between two peers. */
export function hasRoomForCircuit(load: RelayLoad, from: Role, to: Role): boolean {
  const { circuits, circuitsForOthers, circuitsPerPeer } = RELAY_LIMITS
  // Only circuits between two members of this node's clusters may use the whole capacity. Other peers get a small part
  // of the total, and two thirds of the circuits to one peer, so that they cannot lock those members out.
  if (load.circuits >= (from.isMember && to.isMember ? circuits : circuitsForOthers)) return false
  if (load.to >= (from.isMember ? circuitsPerPeer : (circuitsPerPeer * 2) / 3)) return false
  // Limit the circuits of the requester too, so that five Byzantine members cannot hold all circuits that are reserved
  // for members.
  return load.from < circuitsPerPeer
}

/** Relays between the peers that are connected to this node, within `RELAY_LIMITS`. */
export class Relay {
  readonly #find: FindPeer
  readonly #requestLimits = new WeakMap<RelayedPeer, RequestLimits>()
  /** Both ends of all circuits. */
  readonly #ends = new Map<Stream, RelayedPeer>()
  /** The ends that may have buffered bytes. Each write to a slow peer sums these, which is cheaper than all ends. */
  readonly #backedUp = new Map<Stream, RelayedPeer>()
  readonly #onFull: (refused: RelayClients) => void

  /** `onFull` is called for each request that is refused for lack of room. */
  constructor(find: FindPeer, onFull: (refused: RelayClients) => void) {
    this.#find = find
    this.#onFull = onFull
  }

  /** The number of circuits that pass through this node. */
  get circuits(): number {
    return [...this.#ends.keys()].filter(({ direction }) => direction === 'outbound').length
  }

  /** Returns how many of the circuits end at this peer. */
  countCircuitsOf(peer: RelayedPeer): number {
    return [...this.#ends.values()].filter((end) => end === peer).length
  }

  /** Returns the relay service for libp2p. Each directly connected peer implicitly has a reservation. */
  service(components: Components): object {
    const streams = {
      maxInboundHopStreams: RELAY_LIMITS.circuitsPerPeer,
      maxOutboundStopStreams: RELAY_LIMITS.circuitsPerPeer,
    }
    const server = circuitRelayServer({ hopTimeout: HOP_TIMEOUT_MS, ...streams })(
      withMembers(
        wrapComponents(components, this.#find, (stream, id) => this.#watch(stream, id)),
        {
          connectionGater: {
            denyInboundRelayReservation: () => true,
            denyOutboundRelayedConnection: (from: PeerId, to: PeerId) =>
              !this.tryAdmit(this.#find(from.toString()), this.#find(to.toString())),
          },
        },
      ),
    )
    const reservation = (id: PeerId) => this.#find(id.toString())?.direct && { signal: new AbortController().signal }
    override(server.reservations, 'get', () => reservation)
    return server
  }

  /** Returns whether a circuit request is forwarded, and counts it if so. */
  tryAdmit(from: RelayedPeer | undefined, to: RelayedPeer | undefined): boolean {
    const now = monotonicClock.now()
    if (from === undefined || to === undefined || from === to) return false

    // `#ends` already includes the stream of this request.
    const load = { circuits: this.circuits, from: this.countCircuitsOf(from) - 1, to: this.countCircuitsOf(to) }

    if (!hasRoomForCircuit(load, from, to)) {
      this.#onFull(from.isMember && to.isMember ? 'members' : 'others')
      return false
    }

    const { requests, inboundPeerRequests, requestsBy } = this.#getRequestLimits(to)
    const pairRequests = requestsBy.get(from) ?? new TokenBucket(RELAY_LIMITS.requestsPerPair, now)
    requestsBy.set(from, pairRequests)
    return pairRequests.take(1, now) && (from.isMember || inboundPeerRequests.take(1, now)) && requests.take(1, now)
  }

  #getRequestLimits(peer: RelayedPeer): RequestLimits {
    const limits = this.#requestLimits.get(peer) ?? {
      requests: new TokenBucket(RELAY_LIMITS.toPeer.requests, monotonicClock.now()),
      inboundPeerRequests: new TokenBucket(RELAY_LIMITS.requestsFromInboundPeers, monotonicClock.now()),
      requestsBy: new WeakMap(),
    }
    this.#requestLimits.set(peer, limits)
    return limits
  }

  /** Limits the rate and the write buffer of one end of a circuit. */
  #watch(stream: Stream, id: PeerId): boolean {
    const peer = this.#find(id.toString())
    if (peer === undefined || stream.status !== 'open') return false
    this.#ends.set(stream, peer)
    stream.addEventListener('close', () => {
      this.#ends.delete(stream)
      this.#backedUp.delete(stream)
    })
    limitSending(stream, peer)
    stream.maxWriteBufferLength = RELAY_LIMITS.waiting.perCircuit
    override<Stream['send']>(stream, 'send', (send) => (data) => {
      send(data)
      if (stream.writeBufferLength > 0) this.#limitBuffers(stream, peer)
      // Never signal backpressure: the library would wait, and buffer without limit what arrives meanwhile.
      return true
    })
    limitRequest(stream, 2)
    return true
  }

  /**
   * Aborts the circuit with the largest buffer if the total is above its limit. Cluster members and other peers are
   * counted separately, so a slow inbound peer cannot end a member's circuit.
   */
  #limitBuffers(stream: Stream, receiver: RelayedPeer): void {
    if (this.#ends.has(stream)) this.#backedUp.set(stream, receiver)
    for (const end of this.#backedUp.keys()) if (end.writeBufferLength === 0) this.#backedUp.delete(end)

    const { isMember } = receiver
    const ends = [...this.#backedUp].flatMap(([end, peer]) => (peer.isMember === isMember ? [end] : []))
    const max = RELAY_LIMITS.waiting[isMember ? 'forMembers' : 'forOthers']
    if (ends.reduce((sum, { writeBufferLength }) => sum + writeBufferLength, 0) <= max) return

    const fullest = ends.reduce((a, b) => (a.writeBufferLength < b.writeBufferLength ? b : a))
    fullest.abort(new Error('too many bytes wait at this relay'))
  }
}
