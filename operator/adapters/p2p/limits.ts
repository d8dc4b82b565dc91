import type { Channel } from '../../core/ports/network.ts'

const KIB = 1 << 10
const MIB = 1 << 20

export type ChannelLimits = {
  /** Bytes of the largest frame. */
  readonly frame: number
  /** Bytes that may wait for one peer. The oldest message is dropped first. */
  readonly queuedBytes: number
  readonly queuedFrames: number
  /** Bytes a second that one peer may send, and bytes at once. */
  readonly bytesPerSecond: number
  readonly burstBytes: number
  readonly framesPerSecond: number
  readonly burstFrames: number
}

/**
 * The limits of each channel, for each peer.
 * - duty: a block (`MAX_VALUE_BYTES`) with the signatures that justify it
 * - ceremony: the transcript of 24 dealings
 * - pay: what 24 members say about each other
 * - deposit: one partial signature in a slot, for each pair of producers
 */
export const CHANNEL_LIMITS: Readonly<Record<Channel, ChannelLimits>> = {
  duty: {
    frame: 16 * MIB,
    queuedBytes: 20 * MIB,
    queuedFrames: 2048,
    bytesPerSecond: 8 * MIB,
    burstBytes: 64 * MIB,
    framesPerSecond: 1000,
    burstFrames: 5000,
  },
  ceremony: {
    frame: 2 * MIB,
    queuedBytes: 6 * MIB,
    queuedFrames: 512,
    bytesPerSecond: 2 * MIB,
    burstBytes: 16 * MIB,
    framesPerSecond: 200,
    burstFrames: 2000,
  },
  pay: {
    frame: 8 * KIB,
    queuedBytes: 256 * KIB,
    queuedFrames: 512,
    bytesPerSecond: 64 * KIB,
    burstBytes: 512 * KIB,
    framesPerSecond: 20,
    burstFrames: 500,
  },
  deposit: {
    frame: KIB,
    queuedBytes: 64 * KIB,
    queuedFrames: 256,
    bytesPerSecond: 16 * KIB,
    burstBytes: 128 * KIB,
    framesPerSecond: 40,
    burstFrames: 500,
  },
}

/**
 * The limits of each peer below the channels, for all its connections together. They are above what
 * the channels let through. Each kind of piece costs time, however few bytes it has.
 * - packets: small reads from the socket
 * - records: messages of Noise
 * - frames: frames of yamux, of any type
 * - requests: what this node has to answer: new streams, such as heartbeats and circuits
 */
export const CONNECTION_LIMITS = {
  bytes: { code: 'TOO_MANY_BYTES', name: 'bytes', burst: 96 * MIB, perSecond: 12 * MIB },
  packets: { code: 'TOO_MANY_FRAMES', name: 'small packets', burst: 12_000, perSecond: 2_000 },
  records: { code: 'TOO_MANY_FRAMES', name: 'encrypted messages', burst: 12_000, perSecond: 2_000 },
  frames: { code: 'TOO_MANY_FRAMES', name: 'yamux frames', burst: 12_000, perSecond: 2_000 },
  requests: { code: 'TOO_MANY_STREAMS', name: 'connections, streams and pings', burst: 256, perSecond: 8 },
} as const

/** The limits of a node of which the chain has not said yet whose it is. */
export const STRANGER_LIMITS = {
  bytes: { ...CONNECTION_LIMITS.bytes, burst: 8 * KIB, perSecond: 0 },
  packets: { ...CONNECTION_LIMITS.packets, burst: 64, perSecond: 0 },
  records: { ...CONNECTION_LIMITS.records, burst: 64, perSecond: 0 },
  frames: { ...CONNECTION_LIMITS.frames, burst: 64, perSecond: 0 },
  requests: { ...CONNECTION_LIMITS.requests, burst: 8, perSecond: 0 },
}

/** Bytes below which a packet counts as small. Large messages fill their packets. */
export const SMALL_PACKET = 512

/**
 * The limits of circuits. What they carry on a connection stays below `CONNECTION_LIMITS`. So
 * nobody can make a peer refuse its relay, or a relay its peer.
 */
export const RELAY_LIMITS = {
  /** Circuits in all. Half of them are only for members of the relay's own clusters. */
  circuits: 256,
  /** Circuits of one peer. A third of them are only for members. */
  circuitsOfPeer: 24,
  /** Requests for a circuit: that a node sends to one relay, and from one peer to another. */
  ownRequests: { burst: 32, perSecond: 2 },
  requestsOfPair: { burst: 4, perSecond: 0.05 },
  /** The part of `toPeer.requests` that guests may use. */
  requestsOfGuests: { burst: 32, perSecond: 2 },
  /** What goes one way through a circuit, and to one peer through all. Only small pieces count. */
  smallPiece: 4 * KIB,
  ofCircuit: { bytes: { burst: 20 * MIB, perSecond: 2 * MIB }, pieces: { burst: 2_000, perSecond: 300 } },
  /** What a circuit may carry beside `toPeer`, which liars can use up. All pieces count. */
  alwaysOfCircuit: { bytes: { burst: 256 * KIB, perSecond: 16 * KIB }, pieces: { burst: 48, perSecond: 16 } },
  toPeer: {
    bytes: { burst: 24 * MIB, perSecond: 3 * MIB },
    pieces: { burst: 2_500, perSecond: 500 },
    requests: { burst: 64, perSecond: 3 },
  },
  /** Bytes that wait for a slow receiver: in one circuit, and in all. */
  waitingOfCircuit: 4 * MIB,
  waiting: 64 * MIB,
}
