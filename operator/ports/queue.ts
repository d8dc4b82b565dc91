/** The outcome of an attempt: the job is done, or the queue retries it after a delay. */
export type JobOutcome =
  | { readonly done: true }
  | { readonly done: false; readonly retryInMs: number; readonly reason: string }

/** `attempt` counts from 1. A restart may lower it. */
export type Job = {
  readonly id: string
  readonly data: Readonly<Record<string, string | number>>
  readonly attempt: number
}

export type JobHandler = (job: Job, signal: AbortSignal) => Promise<JobOutcome>

/**
 * Jobs that survive a restart. Jobs are deduplicated by id, so a repeated event creates only one job.
 * An interrupted job runs again. If a handler throws, the queue retries with backoff.
 * A restart may forget which jobs are done, so jobs must be idempotent.
 */
export type JobQueue = {
  add(queue: string, id: string, data: Job['data']): Promise<void>
  /**
   * Sets the only handler of a queue. It runs up to `concurrency` jobs in parallel. Jobs that are waiting for a
   * retry do not count.
   */
  process(queue: string, concurrency: number, handler: JobHandler): void
  close(): Promise<void>
}
