/** Runs `use` on `localStorage`. Returns null if the browser blocks storage, or if the storage is full. */
export function withStorage<T>(use: (storage: Storage) => T): T | null {
  try {
    return use(localStorage)
  } catch {
    return null
  }
}
