import { OpenPoolsError } from '#common/errors.ts'
import { monotonicClock } from '../clock.ts'
import { HEADER_BYTES } from './envelopes.ts'
import { FrameReader } from './frames.ts'
import { type ChannelLimits, DROPPED_MESSAGE_RATE } from './limits.ts'
import { FloodError } from './peer-budget.ts'
import { TokenBucket } from './token-bucket.ts'
import type { Connection, Stream } from './types.ts'

type Receiver = {
  /**
   * Called with a copy of each frame.
   * @throws OpenPoolsError if the frame is an offence.
   */
  readonly onFrame: (frame: Uint8Array) => void
  readonly onOffence: (reason: Error) => void
}

/**
 * Receives one peer's messages on one channel. Messages beyond the channel's limits are dropped, which is safe because
 * senders repeat them. Exceeding `DROPPED_MESSAGE_RATE` is an offence.
 */
export class Inbox {
  readonly #limits: ChannelLimits
  readonly #receiver: Receiver
  readonly #bytes: TokenBucket
  readonly #messages: TokenBucket
  readonly #drops = new TokenBucket(DROPPED_MESSAGE_RATE, monotonicClock.now())
  /** The stream that is read on each connection. All share the same limits. */
  #streams = new WeakMap<Connection, Stream>()
  received = 0
  dropped = 0

  constructor(limits: ChannelLimits, receiver: Receiver) {
    this.#limits = limits
    this.#receiver = receiver
    this.#bytes = new TokenBucket(limits.bytes, monotonicClock.now())
    this.#messages = new TokenBucket(limits.messages, monotonicClock.now())
  }

  /**
   * Reads this stream from now on, and closes an earlier one of the same connection. The streams of other connections
   * stay open. Otherwise a slow relay could end the stream of a fast one, by delivering an older stream late.
   */
  attach(stream: Stream, connection: Connection): void {
    const reader = new FrameReader(this.#limits.message + HEADER_BYTES)
    this.#streams.get(connection)?.abort(new Error('replaced by a newer stream'))
    this.#streams.set(connection, stream)
    stream.addEventListener('message', ({ data }) => {
      if (this.#streams.get(connection) === stream) this.#read(reader, data.subarray())
    })
  }

  #read(reader: FrameReader, chunk: Uint8Array): void {
    const now = monotonicClock.now()

    try {
      for (const frame of reader.push(chunk)) {
        if (this.#messages.take(1, now) && this.#bytes.take(frame.byteLength, now)) {
          this.received++
          this.#receiver.onFrame(new Uint8Array(frame))
        } else this.#drop(now)
      }
    } catch (error) {
      if (!(error instanceof OpenPoolsError)) throw error
      this.#streams = new WeakMap()
      this.#receiver.onOffence(error)
    }
  }

  #drop(now: number): void {
    this.dropped++
    if (this.#drops.take(1, now)) return

    const { burst, perSecond } = DROPPED_MESSAGE_RATE
    throw new FloodError(
      'TOO_MANY_FRAMES',
      `the peer exceeded a channel's limits by more than ${burst} messages at once, or ${perSecond} a second`,
    )
  }
}
