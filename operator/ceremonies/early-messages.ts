/**
 * Keeps messages that come before anybody listens, up to a number for each sender. Later messages
 * go straight through.
 */
export class EarlyMessages<From, Message> {
  readonly #most: number
  readonly #kept = new Map<From, Message[]>()
  #handler: ((from: From, message: Message) => void) | undefined

  constructor(most: number) {
    this.#most = most
  }

  receive(from: From, message: Message): void {
    if (this.#handler !== undefined) {
      this.#handler(from, message)
      return
    }
    const kept = this.#kept.get(from) ?? []
    if (kept.length < this.#most) this.#kept.set(from, [...kept, message])
  }

  /**
   * Passes on the early messages in each sender's order, and then all that come. Takes one
   * listener.
   */
  listen(handler: (from: From, message: Message) => void): void {
    this.#handler = handler
    const kept = [...this.#kept]
    this.#kept.clear()
    for (const [from, messages] of kept) for (const message of messages) handler(from, message)
  }
}
