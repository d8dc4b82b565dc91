import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { createCleanEnv } from '#devnet/scenario/processes.ts'
import { listChildPids } from '#devnet/scenario/watch/machine.ts'
import type { OperatorStatus } from '#operator/app/status.ts'
import type { Order } from './command-runner.ts'

const MAIN = fileURLToPath(new URL('../../../cli/main.ts', import.meta.url))
const RUNNER = fileURLToPath(new URL('./command-runner.ts', import.meta.url))
const NODE_FLAGS = ['--disable-warning=ExperimentalWarning']

export type Ended = { readonly status: number | null; readonly stdout: string; readonly stderr: string }

// No OPENPOOLS_ variable but those given reaches the process, and no settings file of the real home folder.
function start(args: readonly string[], env: Readonly<Record<string, string>>, program = MAIN): ChildProcess {
  return spawn(process.execPath, [...NODE_FLAGS, program, ...args], {
    env: { ...createCleanEnv(), ...env },
    stdio: ['ignore', 'pipe', 'pipe'],
  })
}

/** Runs `openpools` to its end, as a user does. */
export async function openpools(args: readonly string[], env: Readonly<Record<string, string>> = {}): Promise<Ended> {
  const child = start(args, env)
  const output = { stdout: '', stderr: '' }

  for (const name of ['stdout', 'stderr'] as const) {
    child[name]?.setEncoding('utf8').on('data', (text: string) => {
      output[name] += text
    })
  }

  const [status] = (await once(child, 'close')) as [number | null]
  return { status, ...output }
}

let runner: ChildProcess | undefined
let lastTurn: Promise<unknown> = Promise.resolve()

/**
 * Runs `openpools` in a process that is reused for the next command, because loading the libraries is most of a
 * command's cost. Commands that open an operator's keys or follow a beacon node leave locks and threads behind, so use
 * `openpools` for those, or give `stopAt`, which always ends the process.
 * @param options stop the command when its output matches, or when the signal aborts. Its status is then null.
 */
export function openpoolsShared(
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
  { stopAt, signal }: { readonly stopAt?: RegExp | undefined; readonly signal?: AbortSignal } = {},
): Promise<Ended> {
  const turn = lastTurn.then(async () => {
    if (runner?.connected !== true)
      runner = spawn(process.execPath, [...NODE_FLAGS, RUNNER], { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] })

    const child = runner
    const exited = new AbortController()
    const onExit = () => exited.abort(new Error(`"openpools ${args.join(' ')}" has crashed`))
    child.once('exit', onExit).ref()
    child.channel?.ref()
    child.send({ args, env: { ...createCleanEnv(), ...env }, stopAt: stopAt?.source } satisfies Order)

    const stop = () => child.send('stop', () => {})
    signal?.addEventListener('abort', stop)

    const [ended] = await once(child, 'message', { signal: exited.signal })
    signal?.removeEventListener('abort', stop)

    if (ended.status === null || stopAt !== undefined) {
      runner = undefined
      child.kill('SIGKILL')
    }

    // It ends with this process.
    child.off('exit', onExit).unref()
    child.channel?.unref()
    return ended as Ended
  })
  lastTurn = turn.catch(() => undefined)
  return turn
}

/** A running `openpools run`, or another program with the same flags. */
export class OperatorProcess {
  readonly #child: ChildProcess
  readonly #url: string
  readonly #ended: Promise<number | null>
  #output = ''

  constructor({
    args,
    httpPort,
    program,
    env = {},
  }: {
    readonly args: readonly string[]
    readonly httpPort: number
    readonly program?: string
    readonly env?: Readonly<Record<string, string>>
  }) {
    this.#url = `http://127.0.0.1:${httpPort}`
    this.#child = start(['run', ...args, '--http-port', String(httpPort)], env, program)
    this.#ended = once(this.#child, 'close').then(([status]) => status as number | null)

    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream?.setEncoding('utf8').on('data', (text: string) => {
        this.#output += text
      })
    }
  }

  /** The URL of its HTTP port. */
  get url(): string {
    return this.#url
  }

  get pid(): number {
    return this.#child.pid ?? 0
  }

  /** All it has written. */
  get output(): string {
    return this.#output
  }

  get ended(): Promise<number | null> {
    return this.#ended
  }

  /** Undefined while it does not answer. */
  async status(): Promise<OperatorStatus | undefined> {
    try {
      const response = await fetch(`${this.#url}/status`, { signal: AbortSignal.timeout(2_000) })
      return response.ok ? ((await response.json()) as OperatorStatus) : undefined
    } catch {
      return undefined
    }
  }

  async metrics(): Promise<string> {
    return (await fetch(`${this.#url}/metrics`)).text()
  }

  /**
   * The first status that fits.
   * @throws Error with the end of its log if it ends before, or if none fits in time.
   */
  async until(what: string, fits: (status: OperatorStatus) => boolean, seconds = 300): Promise<OperatorStatus> {
    const deadline = Date.now() + seconds * 1_000
    let last: OperatorStatus | undefined

    while (Date.now() < deadline && this.#child.exitCode === null) {
      last = await this.status()
      if (last !== undefined && fits(last)) return last
      await sleep(400)
    }

    const why =
      this.#child.exitCode === null ? `not within ${seconds} s` : `it ended with status ${this.#child.exitCode}`
    throw new Error(`${what}: ${why}; last ${JSON.stringify(last)}; its output:\n${this.#output.slice(-4_000)}`)
  }

  /** The files of the system about it and its signer. */
  #read(name: string): readonly string[] {
    const { pid = 0 } = this.#child
    return [pid, ...listChildPids(pid)].map((id) => readFileSync(`/proc/${id}/${name}`, 'utf8'))
  }

  /** Most resident memory so far in MB, as the system counts it. Both count the pages of Node itself. */
  peakMb(): { readonly operator: number; readonly signer: number } {
    const [operator = 0, signer = 0] = this.#read('status').map((status) =>
      Math.round(Number(/VmHWM:\s+(\d+) kB/.exec(status)?.[1]) / 1024),
    )
    return { operator, signer }
  }

  /** CPU time so far in ms, with that of its signer. Linux counts it in ticks of 10 ms (proc(5)). */
  cpuMs(): number {
    const ticks = this.#read('stat').flatMap((stat) => stat.slice(stat.lastIndexOf(')')).split(' ').slice(12, 14))
    return 10 * ticks.reduce((sum, count) => sum + Number(count), 0)
  }

  /** Ends it by a signal; answers its exit status. */
  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    this.#child.kill(signal)
    return this.#ended
  }
}
