/**
 * Buffers up to `maxPerSender` messages of each sender until `listen` is called. Later messages go straight to the
 * handler.
 */
export class EarlyMessages<From, Message> {
  readonly #maxPerSender: number
  readonly #buffered = new Map<From, Message[]>()
  #handler: ((from: From, message: Message) => void) | undefined

  constructor(maxPerSender: number) {
    this.#maxPerSender = maxPerSender
  }

  receive(from: From, message: Message): void {
    if (this.#handler !== undefined) {
      this.#handler(from, message)
      return
    }

    const buffered = this.#buffered.get(from) ?? []
    if (buffered.length < this.#maxPerSender) this.#buffered.set(from, [...buffered, message])
  }

  /** Delivers the buffered messages in each sender's order, and then all new ones. There is only one handler. */
  listen(handler: (from: From, message: Message) => void): void {
    this.#handler = handler

    const buffered = [...this.#buffered]
    this.#buffered.clear()
    for (const [from, messages] of buffered) for (const message of messages) handler(from, message)
  }
}
