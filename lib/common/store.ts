/**
 * A key-value store, with keys grouped into spaces, for data that the operator can lose without harm. It holds no
 * secrets and no slashing protection records.
 */
export type Store = {
  get(space: string, key: string): string | undefined
  put(space: string, key: string, value: string): void
  delete(space: string, key: string): void
  /** Returns the first entries of a space, in ascending order of their keys. */
  list(space: string, limit?: number): readonly (readonly [key: string, value: string])[]
  /** Runs several changes as one transaction. */
  transaction<T>(change: () => T): T
}
