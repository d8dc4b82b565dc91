// Rate limits for peers, derived from honest traffic (docs/decisions/0021-bounded-work.md). There are three classes:
// - Wanted peers are those that this node needs and dials, mainly the members of its clusters.
// - Inbound peers are other registered nodes, which need this node, for example as a relay.
// - Unknown peers have not yet been matched with a registered producer.
import type { Channel } from '#operator/ports/peers.ts'

const KIB = 1 << 10
const MIB = 1 << 20

export type Rate = { readonly burst: number; readonly perSecond: number }
export type ChannelLimits = {
  /** Bytes of the largest message. */
  readonly message: number
  /** What one peer may send. The excess is dropped. `burst` also bounds the queue of outgoing messages to a peer. */
  readonly bytes: Rate
  readonly messages: Rate
}

/**
 * The limits of each channel, per peer. A burst covers the busiest slot between two nodes that each sit in 200
 * clusters. The largest messages, in a cluster of 32, are:
 * - duty: an aggregate, with the signatures that justify it in a later QBFT round
 * - ceremony: one member's commitments and encrypted shares in a key resharing
 * - pay: all members' reports about how many duties each of them has signed in time
 * - deposit: a partial signature
 * - fork: a fork's version and epoch
 * - bids: the hosts of a producer's builders
 */
export const CHANNEL_LIMITS: Readonly<Record<Channel, ChannelLimits>> = {
  duty: {
    message: 8 * KIB,
    bytes: { burst: 6 * MIB, perSecond: 512 * KIB },
    messages: { burst: 12_000, perSecond: 1_000 },
  },
  ceremony: {
    message: 16 * KIB,
    bytes: { burst: 6 * MIB, perSecond: 512 * KIB },
    messages: { burst: 6_000, perSecond: 200 },
  },
  pay: { message: 8 * KIB, bytes: { burst: 512 * KIB, perSecond: 32 * KIB }, messages: { burst: 500, perSecond: 20 } },
  deposit: { message: 256, bytes: { burst: 128 * KIB, perSecond: 16 * KIB }, messages: { burst: 500, perSecond: 40 } },
  fork: { message: 16, bytes: { burst: 8 * KIB, perSecond: 128 }, messages: { burst: 256, perSecond: 4 } },
  bids: { message: 3 * KIB, bytes: { burst: 128 * KIB, perSecond: 8 * KIB }, messages: { burst: 128, perSecond: 4 } },
}

/**
 * The signed copies that a node sends to one peer: a quarter of the duty channel. Other members decide how much a node
 * forwards. Without this limit, they could make the peer drop the node's own votes, or ban the node.
 */
export const COPY_LIMITS: Pick<ChannelLimits, 'bytes' | 'messages'> = {
  bytes: { burst: 1.5 * MIB, perSecond: 128 * KIB },
  messages: { burst: 3_000, perSecond: 250 },
}

/**
 * How many of a peer's messages one channel may drop. Dropping costs CPU time too, so a peer above this rate is banned
 * for a while.
 */
export const DROPPED_MESSAGE_RATE: Rate = { burst: 100_000, perSecond: 10_000 }

/** The yamux window of a stream. It bounds how much ceremony data can be queued ahead of a vote. */
export const STREAM_WINDOW = 256 * KIB

/**
 * Limits at the transport level. Each unit costs CPU time, however small it is.
 * - pieces: small socket reads, Noise messages and yamux frames, each kind counted separately
 * - requests: what this node has to respond to, such as new streams for heartbeats and circuits
 */
export type ConnectionLimits = Readonly<Record<'bytes' | 'pieces' | 'requests', Rate>>

/**
 * The limits of a wanted peer, shared by all its connections. They are above the sum of its channels and of the
 * circuits and copies that it may pass on. A peer that exceeds them is banned for a while.
 */
export const CONNECTION_LIMITS: ConnectionLimits = {
  bytes: { burst: 36 * MIB, perSecond: 4 * MIB },
  pieces: { burst: 15_000, perSecond: 2_000 },
  requests: { burst: 256, perSecond: 8 },
}

/** The limit for inbound peers: registered nodes that have connected to this one, and that it does not need itself. */
export const MAX_INBOUND_PEERS = 128

/** The rate limits of inbound peers (docs/decisions/0021-bounded-work.md). */
export const INBOUND_PEER_LIMITS = {
  /** The upper limit for one inbound peer. */
  each: {
    bytes: { burst: 2 * MIB, perSecond: 128 * KIB },
    pieces: { burst: 2_000, perSecond: 200 },
    requests: { burst: 64, perSecond: 4 },
  },
  /** What each inbound peer may send whatever the others do. It is enough for heartbeats, pings and votes. */
  guaranteed: {
    bytes: { burst: 32 * KIB, perSecond: 2 * KIB },
    pieces: { burst: 100, perSecond: 5 },
    requests: { burst: 8, perSecond: 0.25 },
  },
  /** What all inbound peers together may send on top of that, for example for relayed ceremonies. */
  shared: {
    bytes: { burst: 4 * MIB, perSecond: 512 * KIB },
    pieces: { burst: 6_000, perSecond: 750 },
    requests: { burst: 256, perSecond: 16 },
  },
} satisfies Record<string, ConnectionLimits>

/** The limits of a peer that has not yet been matched with a registered producer. */
export const UNKNOWN_PEER_LIMITS: ConnectionLimits = {
  bytes: { burst: 8 * KIB, perSecond: 0 },
  pieces: { burst: 64, perSecond: 0 },
  requests: { burst: 8, perSecond: 0 },
}

/** Only packets below this size count as pieces. Large messages fill their packets, and are limited by bytes. */
export const SMALL_PACKET_BYTES = 512

/** How long a refusal by a full relay counts as current. A refused node asks again about once a minute. */
export const REFUSAL_TTL_MS = 120_000

/**
 * The limits of circuits, which are connections that one node relays between two others. Circuit traffic counts against
 * the `CONNECTION_LIMITS` of the connection that carries it, and these limits keep it below them. Otherwise an attacker
 * could flood through an honest relay, and the recipient would ban the relay.
 */
export const RELAY_LIMITS = {
  /** Circuits in total. A full network needs several hundred of each relay (docs/decisions/0066-peers-and-relays.md). */
  circuits: 1_024,
  /**
   * Circuits for peers outside the relay's own clusters. Their traffic draws on `INBOUND_PEER_LIMITS`, so with more of
   * them the relay would disconnect honest peers.
   */
  circuitsForOthers: 128,
  /** Circuits to one peer. A third of them are reserved for cluster members. */
  circuitsPerPeer: 24,
  /**
   * The rate of circuit requests that a node sends to one relay, and that a relay forwards from one peer to another.
   */
  ownRequests: { burst: 32, perSecond: 2 },
  requestsPerPair: { burst: 4, perSecond: 0.05 },
  /** The part of `toPeer.requests` that inbound peers may use. */
  requestsFromInboundPeers: { burst: 32, perSecond: 2 },
  /** What is sent to one peer through all circuits together. A piece can be as small as one packet. */
  toPeer: {
    bytes: { burst: 14 * MIB, perSecond: 1.5 * MIB },
    pieces: { burst: 8_000, perSecond: 1_000 },
    requests: { burst: 64, perSecond: 3 },
  },
  /** What each circuit may carry on top of `toPeer`, which Byzantine members can exhaust. */
  guaranteedPerCircuit: { bytes: { burst: 128 * KIB, perSecond: 16 * KIB }, pieces: { burst: 48, perSecond: 16 } },
  /**
   * Bytes that are buffered for slow receivers: in one circuit, for all cluster members, and for all other peers. An
   * honest sender has no more in flight than the windows of four channels, and a few small messages.
   */
  waiting: { perCircuit: 5 * STREAM_WINDOW, forMembers: 16 * MIB, forOthers: 8 * MIB },
}
