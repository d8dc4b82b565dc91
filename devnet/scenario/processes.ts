import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createWriteStream, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

const ROOT = fileURLToPath(new URL('../../', import.meta.url))
const STOP_GRACE_MS = 4_000
const NODE_FLAGS = ['--disable-warning=ExperimentalWarning']
/** Makes a child exit when the scenario does, even if the scenario is killed. */
const EXIT_WITH_PARENT = ['--import', new URL('../chain/execution/exit-with-parent.mjs', import.meta.url).href]

/** Returns an environment in which `openpools` finds none of the user's settings. */
export const createCleanEnv = (): NodeJS.ProcessEnv => ({
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('OPENPOOLS_'))),
  HOME: '/dev/null',
})

export type RunningProcess = {
  readonly name: string
  readonly pid: number
  readonly ended: Promise<number | null>
  readonly signal: (name: NodeJS.Signals) => void
  /** The last line of its log so far. */
  readonly lastOutput: () => string
}

export type Environment = {
  /** Variables that are added to those of this process. */
  readonly env?: NodeJS.ProcessEnv
  /** A command prefix that executes Node under the same pid, such as `nsenter` with its flags. */
  readonly launcher?: readonly string[]
}

/** Characters of a log's last line that are quoted in an error. */
const MAX_LINE = 400
const readLastLine = (file: string): string =>
  (readFileSync(file, 'utf8').trimEnd().split('\n').at(-1) ?? '').slice(0, MAX_LINE)

/** Tracks every process that the scenario starts, so that none is left behind however it ends. */
export class Processes {
  readonly #running = new Set<ChildProcess>()
  /** Environment variables for each command that `run` starts. */
  readonly settings: NodeJS.ProcessEnv = {}

  /** The pids of the running processes. */
  get pids(): readonly number[] {
    return [...this.#running].flatMap(({ pid }) => pid ?? [])
  }

  /**
   * Runs a script of the project to completion, and returns its stdout.
   * @throws Error with its stderr if it fails.
   */
  async run(script: string, args: readonly string[]): Promise<string> {
    const child = spawn(process.execPath, [...NODE_FLAGS, script, ...args], {
      cwd: ROOT,
      env: { ...createCleanEnv(), ...this.settings },
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    this.#running.add(child)

    let output = ''
    let errors = ''
    child.stdout.on('data', (chunk: Buffer) => {
      output += chunk.toString()
    })
    child.stderr.on('data', (chunk: Buffer) => {
      errors = (errors + chunk.toString()).slice(-2_000)
    })

    const [code] = (await once(child, 'close')) as [number | null]
    this.#running.delete(child)
    if (code !== 0) throw new Error(`${script} ${args[0] ?? ''} ended with status ${code}: ${errors.trim()}`)
    return output.trim()
  }

  /** Starts a long-running script, and appends its output to `logFile`. */
  start(
    name: string,
    script: string,
    args: readonly string[],
    logFile: string,
    { env = {}, launcher = [] }: Environment = {},
  ): RunningProcess {
    const log = createWriteStream(logFile, { flags: 'a' })
    const [command = '', ...commandArgs] = [
      ...launcher,
      process.execPath,
      ...NODE_FLAGS,
      ...EXIT_WITH_PARENT,
      script,
      ...args,
    ]
    const child = spawn(command, commandArgs, {
      cwd: ROOT,
      env: { ...createCleanEnv(), ...env },
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    })
    this.#running.add(child)
    child.stdout?.pipe(log, { end: false })
    child.stderr?.pipe(log, { end: false })

    const ended = once(child, 'exit').then(([code]) => {
      this.#running.delete(child)
      log.end()
      return code as number | null
    })
    return {
      name,
      pid: child.pid ?? 0,
      ended,
      signal: (signal) => void child.kill(signal),
      lastOutput: () => readLastLine(logFile),
    }
  }

  /** Stops all processes: SIGCONT in case one is suspended, SIGTERM, and SIGKILL after a grace period. */
  async stopAll(): Promise<void> {
    const waiting = [...this.#running].map(async (child) => {
      const exited = once(child, 'exit')
      child.kill('SIGCONT')
      child.kill('SIGTERM')

      const timer = setTimeout(() => child.kill('SIGKILL'), STOP_GRACE_MS)
      await exited
      clearTimeout(timer)
    })
    await Promise.all(waiting)
  }
}
