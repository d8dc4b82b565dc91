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
 * - requests: what this node has to answer. An honest peer keeps one stream for each channel open
 */
export const CONNECTION_LIMITS = {
  bytes: { code: 'TOO_MANY_BYTES', name: 'bytes', burst: 96 * MIB, perSecond: 12 * MIB },
  packets: { code: 'TOO_MANY_FRAMES', name: 'small packets', burst: 12_000, perSecond: 2_000 },
  records: { code: 'TOO_MANY_FRAMES', name: 'encrypted messages', burst: 12_000, perSecond: 2_000 },
  frames: { code: 'TOO_MANY_FRAMES', name: 'yamux frames', burst: 12_000, perSecond: 2_000 },
  requests: { code: 'TOO_MANY_STREAMS', name: 'connections, streams and pings', burst: 128, perSecond: 2 },
} as const
