import { OpenPoolsError } from '#common/errors.ts'

const HEADER_BYTES = 4

/**
 * Says why the bytes of a peer are no frame.
 * - FRAME_TOO_LARGE: the frame is longer than the channel allows
 * - FRAME_EMPTY: the frame has no content
 */
export class FrameError extends OpenPoolsError<'FRAME_TOO_LARGE' | 'FRAME_EMPTY'> {}

/** Encodes the length prefix of a frame: a big-endian uint32. */
export function encodeFrameHeader(length: number): Uint8Array {
  const header = Buffer.alloc(HEADER_BYTES)
  header.writeUInt32BE(length)
  return header
}

/** Splits a byte stream into length-prefixed frames. Buffers at most one incomplete frame. */
export class FrameReader {
  readonly #limit: number
  #rest = new Uint8Array(0)

  constructor(limit: number) {
    this.#limit = limit
  }

  /**
   * Yields the frames that `chunk` completes, as views.
   * @throws FrameError for an invalid length, after which the reader is unusable.
   */
  *push(chunk: Uint8Array): Generator<Uint8Array> {
    const bytes = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk])
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
    let offset = 0

    while (offset + HEADER_BYTES <= bytes.length) {
      const end = offset + HEADER_BYTES + this.#checkLength(view.getUint32(offset))
      if (end > bytes.length) break
      yield bytes.subarray(offset + HEADER_BYTES, end)
      offset = end
    }

    this.#rest = new Uint8Array(bytes.subarray(offset))
  }

  #checkLength(length: number): number {
    if (length === 0) throw new FrameError('FRAME_EMPTY', 'the peer sent an empty frame')

    if (length > this.#limit) {
      throw new FrameError(
        'FRAME_TOO_LARGE',
        `expected a frame of at most ${this.#limit} bytes, got ${length} announced`,
        { length },
      )
    }

    return length
  }
}
