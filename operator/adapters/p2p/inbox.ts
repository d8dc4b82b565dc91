import { OpenPoolsError } from '../../../client/errors.ts'
import { TokenBucket } from '../../core/token-bucket.ts'
import { HEADER_BYTES } from './envelopes.ts'
import type { FrameMemory } from './frame-memory.ts'
import { FrameReader } from './frames.ts'
import type { ChannelLimits } from './limits.ts'
import type { Stream } from './types.ts'

/** Milliseconds in which a frame must be complete. */
const FRAME_MS = 30_000

/**
 * Says how a peer sent more than a channel or a connection allows. The peer is refused for a while.
 * - TOO_MANY_BYTES: more bytes a second than the limit
 * - TOO_MANY_FRAMES: more messages a second than the limit
 * - TOO_MANY_STREAMS: more connections, streams and pings than the limit
 * - FRAME_TOO_SLOW: a message was not complete in time
 * - BAD_FRAME: a frame of the connection is too large, or of no known type
 * - NOT_READING: the peer goes on sending, and does not read
 */
export class FloodError extends OpenPoolsError<
  'TOO_MANY_BYTES' | 'TOO_MANY_FRAMES' | 'TOO_MANY_STREAMS' | 'FRAME_TOO_SLOW' | 'BAD_FRAME' | 'NOT_READING'
> {}

type Receiver = {
  /** Throws `OpenPoolsError` if the frame itself is an offence. */
  readonly onFrame: (frame: Uint8Array) => void
  readonly onOffence: (reason: Error) => void
  readonly memory: FrameMemory
}

/** Reads what one peer sends on one channel, and enforces the limits. */
export class Inbox {
  readonly #limits: ChannelLimits
  readonly #receiver: Receiver
  readonly #bytes: TokenBucket
  readonly #frames: TokenBucket
  readonly #excess: TokenBucket
  #stream: Stream | undefined
  #reader: FrameReader | undefined
  received = 0
  dropped = 0

  constructor(limits: ChannelLimits, receiver: Receiver) {
    const now = Date.now()
    this.#limits = limits
    this.#receiver = receiver
    this.#bytes = new TokenBucket({ burst: limits.burstBytes, perSecond: limits.bytesPerSecond }, now)
    this.#frames = new TokenBucket({ burst: limits.burstFrames, perSecond: limits.framesPerSecond }, now)
    // If many frames arrive together, only the frames are lost. A peer that goes on is flooding.
    this.#excess = new TokenBucket({ burst: limits.burstFrames, perSecond: limits.framesPerSecond / 10 }, now)
  }

  /** Reads this stream from now on. Closes an earlier one. */
  attach(stream: Stream): void {
    const reader = new FrameReader(this.#limits.frame + HEADER_BYTES)
    this.#stream?.abort(new Error('replaced by a newer stream'))
    this.#stream = stream
    this.#reader = reader
    stream.addEventListener('message', ({ data }) => {
      if (this.#stream === stream) this.#read(reader, data.subarray())
    })
    stream.addEventListener('close', () => {
      if (this.#stream !== stream) return
      this.drop()
    })
  }

  detach(): void {
    this.drop('peer dropped')
  }

  get unfinishedSince(): number | undefined {
    return this.#reader?.unfinishedSince
  }

  /** Ends the stream. The peer may open another one. */
  drop(reason = 'no memory is left for this message'): void {
    this.#stream?.abort(new Error(reason))
    this.#stream = undefined
    this.#reader = undefined
    this.#receiver.memory.note(this, 0)
  }

  /** Ends a frame that takes too long. Called regularly. */
  checkProgress(now: number): void {
    const since = this.unfinishedSince
    if (since !== undefined && now - since > FRAME_MS) {
      this.#receiver.onOffence(new FloodError('FRAME_TOO_SLOW', `expected a whole frame within ${FRAME_MS} ms`))
    }
  }

  #read(reader: FrameReader, chunk: Uint8Array): void {
    const now = Date.now()
    if (!this.#bytes.take(chunk.byteLength, now)) {
      this.#receiver.onOffence(new FloodError('TOO_MANY_BYTES', `expected at most ${this.#limits.bytesPerSecond} bytes a second`))
      return
    }
    try {
      for (const frame of reader.push(chunk, now)) if (this.#isWithinRate(now)) this.#receiver.onFrame(frame)
      if (this.#reader === reader) this.#receiver.memory.note(this, reader.held)
    } catch (error) {
      if (!(error instanceof OpenPoolsError)) throw error
      this.#receiver.onOffence(error)
    }
  }

  /** Throws `FloodError` if the peer goes on beyond the limit. */
  #isWithinRate(now: number): boolean {
    if (this.#frames.take(1, now)) {
      this.received++
      return true
    }
    this.dropped++
    if (!this.#excess.take(1, now)) {
      throw new FloodError('TOO_MANY_FRAMES', `expected at most ${this.#limits.framesPerSecond} frames a second`)
    }
    return false
  }
}
