/**
 * A map of at most `maxSize` entries. When it is full, a new key evicts the oldest one. Updating a key does not make it
 * newer.
 */
export class BoundedMap<K, V> extends Map<K, V> {
  readonly #maxSize: number

  constructor(maxSize: number) {
    super()
    this.#maxSize = maxSize
  }

  override set(key: K, value: V): this {
    super.set(key, value)

    for (const oldest of this.keys()) {
      if (this.size <= this.#maxSize) break
      this.delete(oldest)
    }

    return this
  }
}
