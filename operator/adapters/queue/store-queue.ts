import { setTimeout as sleep } from 'node:timers/promises'
import { BoundedMap } from '#common/bounded-map.ts'
import { getErrorMessage } from '#common/errors.ts'
import type { Log } from '#common/log.ts'
import type { Store } from '#common/store.ts'
import { logFailure } from '#ethereum/background.ts'
import type { Job, JobQueue } from '#operator/ports/queue.ts'
import { createJobRunner, type JobRunner, MAX_COMPLETED_JOBS } from './jobs.ts'

/** How long `close` waits for interrupted jobs. */
const CLOSE_TIMEOUT_MS = 10_000

const getNamespace = (queue: string): string => `jobs/${queue}`

/**
 * Opens the job queue of a single process. A job stays in the store until it is done. Jobs also run while the store
 * cannot be written.
 */
export function openStoreQueue({ store, log }: { readonly store: Store; readonly log: Log }): JobQueue {
  const stop = new AbortController()
  const runners = new Map<string, JobRunner>()
  const running = new Map<string, Promise<void>>()
  const done = new BoundedMap<string, true>(MAX_COMPLETED_JOBS)

  /** Runs a stored job, once its queue has a handler. */
  function run(queue: string, id: string, text: string): void {
    const key = `${queue}/${id}`
    const runner = runners.get(queue)
    if (runner === undefined) return

    const work = async (): Promise<void> => {
      if (!(await runner({ id, data: JSON.parse(text) as Job['data'], attempt: 1 }))) return
      done.set(key, true)
      store.delete(getNamespace(queue), id)
    }

    const ended = work().catch(logFailure(log, `job ${key}`, stop.signal))
    running.set(
      key,
      ended.finally(() => running.delete(key)),
    )
  }

  return {
    async add(queue, id, data) {
      if (running.has(`${queue}/${id}`) || done.has(`${queue}/${id}`)) return

      const text = JSON.stringify(data)

      try {
        if (store.get(getNamespace(queue), id) === undefined) store.put(getNamespace(queue), id, text)
      } catch (error) {
        if (!runners.has(queue)) throw error
        log.warn('job not stored: it runs, but a restart would lose it', { queue, id, reason: getErrorMessage(error) })
      }

      run(queue, id, text)
    },

    process(queue, concurrency, handler) {
      if (runners.has(queue)) throw new Error(`queue ${queue} already has a handler`)
      runners.set(queue, createJobRunner({ queue, concurrency, handler }, log, stop.signal))
      for (const [id, text] of store.list(getNamespace(queue))) run(queue, id, text)
    },

    async close() {
      stop.abort(new Error('the job queue is closing'))
      await Promise.race([Promise.all(running.values()), sleep(CLOSE_TIMEOUT_MS, undefined, { ref: false })])
    },
  }
}
