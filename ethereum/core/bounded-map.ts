/** A map with a limit. A new entry replaces the oldest one. A changed entry keeps its age. */
export class BoundedMap<K, V> extends Map<K, V> {
  readonly #most: number

  /** @param most entries that are kept */
  constructor(most: number) {
    super()
    this.#most = most
  }

  override set(key: K, value: V): this {
    super.set(key, value)
    for (const oldest of this.keys()) {
      if (this.size <= this.#most) break
      this.delete(oldest)
    }
    return this
  }
}
