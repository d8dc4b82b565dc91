import { raceAbort } from '#common/time.ts'
import type { Stream } from './types.ts'

/**
 * Reads records of a fixed length from a stream on which the two sides take turns. Aborts the stream if bytes arrive
 * that nobody waits for, so a peer cannot make it buffer anything.
 */
export class RecordReader {
  readonly stream: Stream
  readonly #length: number
  #pending: (PromiseWithResolvers<Buffer> & { readonly bytes: Buffer; filled: number }) | undefined

  /** Call `read` before the next `await`: the first record may have arrived already. */
  constructor(stream: Stream, length: number) {
    this.stream = stream
    this.#length = length
    stream.addEventListener('message', ({ data }) => {
      const pending = this.#pending
      if (pending === undefined || pending.filled + data.byteLength > length)
        return stream.abort(new Error(`expected ${length} bytes, got more`))
      pending.bytes.set(data.subarray(), pending.filled)
      pending.filled += data.byteLength
      if (pending.filled === length) pending.resolve(pending.bytes)
    })
    stream.addEventListener('close', () => this.#pending?.reject(new Error(`expected ${length} bytes, got fewer`)))
  }

  /**
   * Returns the next record.
   * @throws Error if the stream closes first, or if the signal aborts.
   */
  async read(signal?: AbortSignal): Promise<Buffer> {
    if (this.stream.readStatus === 'closed')
      throw new Error(`the stream closed before a record of ${this.#length} bytes had arrived`)
    this.#pending = { ...Promise.withResolvers<Buffer>(), bytes: Buffer.alloc(this.#length), filled: 0 }

    try {
      return await raceAbort(this.#pending.promise, signal)
    } finally {
      this.#pending = undefined
    }
  }
}
