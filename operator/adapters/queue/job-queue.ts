import { existsSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { createPostgresBackend, DelayedError, runMigrations, withBackend } from 'bullmq'
import { reasonOf } from '../../core/errors.ts'
import type { Log } from '../../core/ports/log.ts'
import type { Job, JobHandler, JobQueue } from '../../core/ports/queue.ts'
import { lockFolder } from '../store/lock.ts'
import { EmbeddedDatabase } from './database.ts'
import { finishing, HELD, jobOptions, MOST_INTERRUPTIONS } from './jobs.ts'

const { Queue, Worker } = withBackend(createPostgresBackend)
const SCHEMA = 'bullmq'
/** Only this process works on these jobs. So an expired lock only means that it was busy. */
const LOCK_MS = 600_000
/** Seconds between two looks for jobs, in case a notification was lost. */
const IDLE_POLL_SECONDS = 60
const CLOSE_MS = 10_000
const DATABASE = 'postgres'

type Stored = { readonly id: string; readonly data: Job['data'] }

/** Makes the empty database before its first use. So the first start is as fast as any other. */
export async function prepareJobQueue(folder: string): Promise<void> {
  const lock = lockFolder(folder)
  try {
    await EmbeddedDatabase.make(join(folder, DATABASE))
  } finally {
    lock.release()
  }
}

/**
 * Opens the job queue of a folder: BullMQ on an embedded Postgres. Locks the folder. Unfinished
 * jobs of a killed process run again. Throws `FolderLockError` or `DatabaseError`.
 */
export async function openJobQueue({ folder, log }: { readonly folder: string; readonly log: Log }): Promise<JobQueue> {
  const lock = lockFolder(folder)
  try {
    const database = await openDatabase(join(folder, DATABASE), log)
    await prepare(database)
    return new BullJobQueue({ database, log, onClosed: lock.release })
  } catch (error) {
    lock.release()
    throw error
  }
}

// A power cut may damage the database, because it does not sync. Its jobs follow from the chain, so
// an empty one takes its place.
async function openDatabase(folder: string, log: Log): Promise<EmbeddedDatabase> {
  try {
    return await EmbeddedDatabase.open(folder)
  } catch (error) {
    if (!existsSync(folder)) throw error
    log.warn('job database is broken: setting it aside and making a new one', { folder, reason: reasonOf(error) })
    rmSync(`${folder}.broken`, { recursive: true, force: true })
    renameSync(folder, `${folder}.broken`)
    return EmbeddedDatabase.open(folder)
  }
}

async function prepare(database: EmbeddedDatabase): Promise<void> {
  await runMigrations(await database.connect(), SCHEMA)
  await database.query(`SET search_path TO ${SCHEMA}`)
  // The folder is locked, so the process that worked on these jobs is dead. BullMQ takes marked
  // jobs back at its first look.
  await database.query(`UPDATE job SET stalled_marked = true, locked_until_ms = 0 WHERE state = 'active'`)
  await database.query(`DELETE FROM meta WHERE field = 'stalled-check'`)
}

class BullJobQueue implements JobQueue {
  readonly #database: EmbeddedDatabase
  readonly #log: Log
  readonly #onClosed: () => void
  readonly #queues = new Map<string, InstanceType<typeof Queue<Stored>>>()
  readonly #workers = new Map<string, InstanceType<typeof Worker<Stored>>>()
  readonly #stop = new AbortController()

  constructor({ database, log, onClosed }: { readonly database: EmbeddedDatabase; readonly log: Log; readonly onClosed: () => void }) {
    this.#database = database
    this.#log = log
    this.#onClosed = onClosed
  }

  async add(queue: string, id: string, data: Job['data']): Promise<void> {
    await this.#queue(queue).add(queue, { id, data }, jobOptions(id))
  }

  process(queue: string, concurrency: number, handler: JobHandler): void {
    if (this.#workers.has(queue)) throw new Error(`queue ${queue} has a handler already`)
    const finish = finishing({ queue, concurrency, handler }, this.#log, this.#stop.signal)
    const worker = new Worker<Stored>(
      queue,
      async (job, token) => {
        if (await finish({ ...job.data, attempt: job.attemptsStarted })) return
        await job.moveToDelayed(Date.now(), token)
        throw new DelayedError()
      },
      {
        connection: this.#database,
        concurrency: HELD,
        drainDelay: IDLE_POLL_SECONDS,
        lockDuration: LOCK_MS,
        stalledInterval: LOCK_MS,
        maxStalledCount: MOST_INTERRUPTIONS,
      },
    )
    worker.on('error', (error) => this.#log.error('job worker', { queue, reason: reasonOf(error) }))
    this.#workers.set(queue, worker)
  }

  /**
   * Interrupts all jobs, waits for them, and closes the database. Unfinished jobs run again after
   * the next start.
   */
  async close(): Promise<void> {
    this.#stop.abort(new Error('the job queue is closing'))
    const workers = [...this.#workers.values()]
    await withTimeout(Promise.all(workers.map((worker) => worker.close())))
    await withTimeout(Promise.all([...this.#queues.values()].map((queue) => queue.close())))
    await this.#database.end()
    this.#onClosed()
  }

  #queue(name: string): InstanceType<typeof Queue<Stored>> {
    const known = this.#queues.get(name)
    if (known !== undefined) return known
    const queue = new Queue<Stored>(name, { connection: this.#database })
    queue.on('error', (error) => this.#log.error('job queue', { queue: name, reason: reasonOf(error) }))
    this.#queues.set(name, queue)
    return queue
  }
}

async function withTimeout(work: Promise<unknown>): Promise<void> {
  let timer: NodeJS.Timeout | undefined
  const timeout = new Promise<void>((resolve) => {
    timer = setTimeout(resolve, CLOSE_MS)
  })
  await Promise.race([work.catch(() => undefined), timeout])
  clearTimeout(timer)
}
