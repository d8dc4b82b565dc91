import { once } from 'node:events'
import {
  isMainThread,
  MessageChannel,
  type MessagePort,
  receiveMessageOnPort,
  Worker,
  workerData,
} from 'node:worker_threads'

/** z3 gives up after this much work, which is the same on each machine. */
const MAX_WORK = 50_000_000
/** Some loops of z3 count no work. Milliseconds. */
const MAX_TIME = 300_000

type Link = { readonly port: MessagePort; readonly answered: Int32Array }
let solver: (Link & { readonly worker: Worker }) | undefined

function startSolver(): NonNullable<typeof solver> {
  const { port1, port2 } = new MessageChannel()
  const answered = new Int32Array(new SharedArrayBuffer(4))
  const worker = new Worker(new URL(import.meta.url), { workerData: { port: port2, answered }, transferList: [port2] })
  worker.unref()
  return { worker, port: port1, answered }
}

/**
 * Returns z3's answer to a query in SMT-LIB 2, or "unknown". z3 comes from npm, and runs in a
 * thread, because the compiler waits for the answer and a time limit must be able to end it.
 */
export function solve(query: string): string {
  solver ??= startSolver()
  Atomics.store(solver.answered, 0, 0)
  solver.port.postMessage(query)
  if (Atomics.wait(solver.answered, 0, 0, MAX_TIME) !== 'timed-out')
    return String(receiveMessageOnPort(solver.port)?.message)
  void solver.worker.terminate()
  solver = undefined
  return 'unknown'
}

async function serve({ port, answered }: Link): Promise<never> {
  const { Z3, em } = await (await import('z3-solver')).init()
  const module = em as {
    ccall(name: string, result: string, types: readonly string[], values: readonly unknown[]): string
  }

  for (;;) {
    const [query] = (await once(port, 'message')) as [string]
    const config = Z3.mk_config()
    Z3.set_param_value(config, 'rlimit', String(MAX_WORK))

    const context = Z3.mk_context(config)
    // The package's own function would start another thread.
    port.postMessage(module.ccall('Z3_eval_smtlib2_string', 'string', ['number', 'string'], [context, query]))
    Z3.del_context(context)
    Z3.del_config(config)
    Atomics.store(answered, 0, 1)
    Atomics.notify(answered, 0)
  }
}

if (!isMainThread) await serve(workerData as Link)
