import { setImmediate as nextTurn } from 'node:timers/promises'

/** Maps a list, and yields to the event loop after every `sliceSize` entries. */
export async function mapInSlices<T, U>(
  entries: readonly T[],
  sliceSize: number,
  transform: (entry: T) => U,
): Promise<readonly U[]> {
  const results: U[] = []

  for (let start = 0; start < entries.length; start += sliceSize) {
    if (start > 0) await nextTurn()
    results.push(...entries.slice(start, start + sliceSize).map(transform))
  }

  return results
}
