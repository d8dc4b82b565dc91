import { createHmac, timingSafeEqual } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { DelayedError, Queue, UnrecoverableError, Worker } from 'bullmq'
import { Redis } from 'ioredis'
import { BoundedMap } from '#common/bounded-map.ts'
import { getErrorMessage } from '#common/errors.ts'
import type { Log } from '#common/log.ts'
import { trackTask } from '#ethereum/background.ts'
import type { Job, JobQueue } from '#operator/ports/queue.ts'
import { RECONNECT_OPTIONS } from '../redis.ts'
import { createJobRunner, type JobRunner, MAX_COMPLETED_JOBS } from './jobs.ts'

/** How long a new job waits for Redis. After that it runs anyway, and is stored later. */
const STORE_TIMEOUT_MS = 1_000
/** An unfinished job is stored again at this interval, in case Redis has lost it. */
const STORE_INTERVAL_MS = 5_000
/** How long the jobs of a dead process stay locked. It is shorter than the lease, so the next holder can take them. */
const LOCK_MS = 6_000
/** How often a job may be interrupted by the death of its process. In practice there is no limit. */
const MAX_INTERRUPTIONS = 1_000_000
/** How many jobs are taken from Redis at once. `createJobRunner` limits how many of them run. */
const MAX_FETCHED_JOBS = 10_000

/**
 * Returns BullMQ's options for a job. The id is escaped, because BullMQ rejects ids that are numbers or contain colons.
 */
const toJobOptions = (id: string) => ({
  jobId: `job-${id.replaceAll('%', '%25').replaceAll(':', '%3A')}`,
  removeOnComplete: { count: MAX_COMPLETED_JOBS },
})

/** A job as JSON, and its HMAC in hex. */
type StoredJob = { readonly text: string; readonly mac: string }

type Options = {
  readonly url: string
  /** The HMAC key. All processes of the operator have it, and Redis does not. */
  readonly secret: Uint8Array
  /** Identifies the chain and the deployment. */
  readonly network: string
  readonly log: Log
  /** For tests: overrides `LOCK_MS` and `STORE_INTERVAL_MS`. */
  readonly paceMs?: number
}

/**
 * Opens the job queue that several processes share: BullMQ on Redis. A process that takes over finishes the jobs of its
 * predecessor, and jobs also run while Redis is down. A job can make the operator send a transaction, so each carries
 * an HMAC, and forged ones are dropped.
 */
export function openRedisQueue({ url, secret, network, log, paceMs }: Options): JobQueue {
  const computeMac = (...parts: readonly string[]): string =>
    createHmac('sha256', secret)
      .update(JSON.stringify(['Open Pools job', network, ...parts]))
      .digest('hex')
  // Commands wait until Redis is back.
  const connection = new Redis(url, { ...RECONNECT_OPTIONS, maxRetriesPerRequest: null }).setMaxListeners(0)
  const queueOptions = { connection, prefix: `openpools:jobs:${computeMac().slice(0, 16)}` }
  let hasWarned = false

  const onError = (error: unknown): void => {
    if (!hasWarned && !stop.signal.aborted)
      log.warn('jobs not stored in Redis: they run only in this process', { reason: getErrorMessage(error) })
    hasWarned = true
  }

  connection.on('error', onError).on('ready', () => {
    hasWarned = false
  })

  const stop = new AbortController()
  const queues = new Map<string, Queue<StoredJob>>()
  const workers = new Map<string, { readonly worker: Worker<StoredJob>; readonly finish: JobRunner }>()
  /** The jobs that this process has started. Redis can deliver a job twice, and it must still run only once. */
  const started = new BoundedMap<string, Promise<boolean>>(MAX_COMPLETED_JOBS)

  /** Stores a job. Returns whether it is done already. */
  async function store(name: string, { id, data }: Omit<Job, 'attempt'>): Promise<boolean> {
    const queue = queues.get(name) ?? new Queue<StoredJob>(name, queueOptions).on('error', onError)
    queues.set(name, queue)

    const text = JSON.stringify({ id, data })
    const options = toJobOptions(id)

    try {
      return await trackTask({ log, name: 'storing jobs in Redis', isOptional: true }, async () => {
        await queue.add(name, { text, mac: computeMac(name, text) }, options)
        return (await queue.getJobState(options.jobId)) === 'completed'
      })
    } catch (error) {
      onError(error)
      return false
    }
  }

  function run(name: string, job: Job, runner: JobRunner): Promise<boolean> {
    const key = `${name}/${job.id}`
    const known = started.get(key)
    if (known !== undefined) return known

    let isOpen = true
    const finished = runner(job).finally(() => {
      isOpen = false
    })
    started.set(key, finished)

    const keepStored = async (): Promise<void> => {
      for (;;) {
        await sleep(paceMs ?? STORE_INTERVAL_MS, undefined, { ref: false })
        if (!isOpen) return
        await store(name, job)
      }
    }

    keepStored().catch(onError)
    return finished
  }

  /**
   * Parses a stored job.
   * @throws UnrecoverableError unless its HMAC shows that one of the operator's processes created it for this queue.
   */
  function parseJob(name: string, stored: StoredJob | null): Omit<Job, 'attempt'> {
    const mac = Buffer.from(String(stored?.mac))
    const expected = Buffer.from(computeMac(name, String(stored?.text)))
    if (mac.length === expected.length && timingSafeEqual(mac, expected)) return JSON.parse(String(stored?.text))
    log.error('dropped a forged job: someone else can write to Redis, so change its password', { queue: name })
    throw new UnrecoverableError('forged job')
  }

  return {
    async add(name, id, data) {
      const isDone = await Promise.race([store(name, { id, data }), sleep(STORE_TIMEOUT_MS, false, { ref: false })])
      const runner = workers.get(name)?.finish
      if (!isDone && runner !== undefined) run(name, { id, data, attempt: 1 }, runner).catch(onError)
    },

    process(name, concurrency, handler) {
      if (workers.has(name)) throw new Error(`queue ${name} already has a handler`)

      const runner = createJobRunner({ queue: name, concurrency, handler }, log, stop.signal)
      const lockDuration = paceMs ?? LOCK_MS
      const worker = new Worker<StoredJob>(
        name,
        async ({ data, attemptsStarted }) => {
          // An unfinished job stays in Redis. The next process takes it when its lock has expired.
          if (!(await run(name, { ...parseJob(name, data), attempt: attemptsStarted }, runner)))
            throw new DelayedError()
        },
        {
          ...queueOptions,
          concurrency: MAX_FETCHED_JOBS,
          lockDuration,
          stalledInterval: lockDuration / 2,
          maxStalledCount: MAX_INTERRUPTIONS,
          removeOnFail: { count: 0 },
        },
      )
      workers.set(name, { worker: worker.on('error', onError), finish: runner })
    },

    async close() {
      stop.abort(new Error('the job queue is closing'))
      await Promise.allSettled([
        ...[...workers.values()].map(({ worker }) => worker.close(true)),
        ...[...queues.values()].map((queue) => queue.close()),
      ])
      connection.disconnect()
    },
  }
}
