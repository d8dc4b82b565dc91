import { setTimeout as sleep } from 'node:timers/promises'

const POLL_MS = 300

/**
 * Polls `probe` until it returns a value other than undefined.
 * @throws The error of `probe`, or an error when the signal aborts.
 */
export async function until<T>(probe: () => Promise<T | undefined>, signal: AbortSignal, pollMs = POLL_MS): Promise<T> {
  for (;;) {
    signal.throwIfAborted()

    const value = await probe()
    if (value !== undefined) return value
    await sleep(pollMs, undefined, { signal })
  }
}

/** Maps items with limited concurrency, and keeps their order. Calls `onProgress` with 0, and again after each item. */
export async function mapWithProgress<Item, Result>(input: {
  readonly items: readonly Item[]
  readonly concurrency: number
  readonly work: (item: Item) => Promise<Result>
  readonly onProgress: (done: number) => void
}): Promise<readonly Result[]> {
  const results: Result[] = []
  const remaining = input.items.entries()
  let done = 0
  input.onProgress(done)

  const runWorker = async (): Promise<void> => {
    for (const [index, item] of remaining) {
      results[index] = await input.work(item)
      done += 1
      input.onProgress(done)
    }
  }

  await Promise.all(Array.from({ length: input.concurrency }, runWorker))
  return results
}
