import { Worker } from 'node:worker_threads'
import PQueue from 'p-queue'
import { getErrorMessage, OpenPoolsError } from '#common/errors.ts'

/**
 * Says why a worker thread gave no answer.
 * - THREAD_ENDED: the thread ended, mostly for lack of memory
 * - THREAD_TOO_SLOW: the thread took longer than a request may
 */
class ThreadError extends OpenPoolsError<'THREAD_ENDED' | 'THREAD_TOO_SLOW'> {}

export type ThreadOptions = {
  /** What the thread does, for errors: "cannot …". */
  readonly task: string
  /** The module of the thread. It posts one message when it is ready, and one answer for each request. */
  readonly module: URL
  readonly data: unknown
  readonly heapMb: number
  /**
   * Milliseconds without requests after which the thread ends. A thread stays at least as long as its slowest request
   * took, because it may hold what that request has downloaded.
   */
  readonly idleMs: number
  /** Milliseconds that a request may take. */
  readonly timeoutMs?: number
}

type Running = { readonly worker: Worker; readonly ready: Promise<unknown>; readonly ended: Promise<never> }

/**
 * Creates a handle to a worker thread, for work that would block duties on the main thread. The thread starts on
 * demand, and ends when it is idle.
 */
export function openThread<Request, Answer, Notice = never>(options: ThreadOptions) {
  const queue = new PQueue({ concurrency: 1 })
  let running: Running | undefined
  let idle: NodeJS.Timeout | undefined
  let idleMs = options.idleMs
  let isClosed = false

  const end = (): void => {
    clearTimeout(idle)
    running?.worker.terminate().catch(() => undefined)
    running = undefined
    idleMs = options.idleMs
  }

  const ensureStarted = (): Running => {
    clearTimeout(idle)
    idle = setTimeout(end, idleMs).unref()
    if (running !== undefined) return running

    const thread = start(options)
    running = thread
    thread.ended.catch(() => {
      if (running === thread) running = undefined
    })
    return thread
  }

  async function handleRequest(request: Request, onNotice?: (notice: Notice) => void): Promise<Answer> {
    if (isClosed) throw new ThreadError('THREAD_ENDED', `cannot ${options.task}: the operator is shutting down`)

    const { worker, ready, ended } = ensureStarted()
    clearTimeout(idle)
    // The process may end while the thread is idle, but not while it works.
    worker.ref()

    const startedAt = performance.now()
    const answered = Promise.withResolvers<Answer>()

    const onMessage = (message: unknown): void => {
      if (typeof message === 'object' && message !== null && 'notice' in message) onNotice?.(message.notice as Notice)
      else answered.resolve(message as Answer)
    }

    try {
      await Promise.race([ready, ended])
      worker.on('message', onMessage)
      worker.postMessage(request)
      return await withTimeout(options, Promise.race([answered.promise, ended]))
    } catch (error) {
      if (running?.worker === worker) end()
      throw error
    } finally {
      worker.off('message', onMessage).unref()
      idleMs = Math.max(idleMs, performance.now() - startedAt)
      if (running !== undefined) ensureStarted()
    }
  }

  return {
    /**
     * Sends a request to the thread. Requests run one at a time.
     * @param onNotice Gets what the thread posts as `{ notice }` before its answer.
     * @throws ThreadError, after which the next request starts a new thread.
     */
    request: (request: Request, onNotice?: (notice: Notice) => void): Promise<Answer> =>
      queue.add(() => handleRequest(request, onNotice)),
    /** Starts the thread before it is needed. */
    prepare: (): void => void ensureStarted(),
    /** Ends the thread for good. */
    close(): void {
      isClosed = true
      end()
    },
  }
}

async function withTimeout<T>({ task, timeoutMs }: ThreadOptions, answer: Promise<T>): Promise<T> {
  if (timeoutMs === undefined) return answer

  let timer: NodeJS.Timeout | undefined
  const timeout = new Promise<never>((_, reject) => {
    const error = new ThreadError('THREAD_TOO_SLOW', `cannot ${task} within ${timeoutMs} ms`, { timeoutMs })
    timer = setTimeout(() => reject(error), timeoutMs)
  })
  return Promise.race([answer, timeout]).finally(() => clearTimeout(timer))
}

function start({ task, module, data, heapMb }: ThreadOptions): Running {
  const worker = new Worker(module, { workerData: data, resourceLimits: { maxOldGenerationSizeMb: heapMb } })
  worker.unref()

  const ready = new Promise((resolve) => worker.once('message', resolve))
  const ended = new Promise<never>((_, reject) => {
    const fail = (reason: unknown): void =>
      reject(new ThreadError('THREAD_ENDED', `cannot ${task}: ${getErrorMessage(reason)}`, {}, { cause: reason }))
    worker.on('error', fail)
    worker.on('exit', (code) => fail(`the thread exited with code ${code}`))
  })
  return { worker, ready, ended }
}
