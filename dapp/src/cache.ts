import type { Network } from '#client/network.ts'

/** Returns the cached result if it has this key, and otherwise the result of `read`. */
type ReadCached<T> = (network: Network, key: string | bigint, read: () => Promise<T>) => Promise<T>

/**
 * Creates a cache for the latest result of one kind of read. A read that fails is not kept.
 *
 * Each network has its own entry, so that the public node's answer is never taken for the wallet's.
 */
export function createReadCache<T>(): ReadCached<T> {
  const entries = new WeakMap<Network, { readonly key: string | bigint; readonly result: Promise<T> }>()

  return (network, key, read) => {
    const cached = entries.get(network)
    if (cached?.key === key) return cached.result

    const result = read()
    entries.set(network, { key, result })
    result.catch(() => entries.delete(network))
    return result
  }
}
