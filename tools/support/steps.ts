import { type ChildProcess, type StdioOptions, spawn } from 'node:child_process'
import { constants } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

const ROOT = dirname(dirname(dirname(fileURLToPath(import.meta.url))))
const BIN = join(ROOT, 'node_modules', '.bin')

export type Step = {
  readonly name: string
  readonly command: readonly [string, ...string[]]
  /** The folder in which it runs, relative to the repository's root. */
  readonly cwd?: string
}

/** A signal is forwarded to the running steps. This process waits for them, so that none is left behind. */
const running = new Set<ChildProcess>()
let interrupted = false

for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.on(signal, () => {
    process.exitCode = 128 + constants.signals[signal]
    if (running.size === 0) process.exit()
    interrupted = true
    for (const child of running) child.kill(signal)
  })
}

/** Returns whether a signal has ended the steps. Their errors are no failures then. */
export const isInterrupted = () => interrupted

/** Starts a step with the project's own tools. */
export function start({ command: [program, ...args], cwd = '.' }: Step, stdio: StdioOptions): ChildProcess {
  const env = { ...process.env, PATH: `${BIN}:${dirname(process.execPath)}:${process.env.PATH}` }
  const child = spawn(program, args, { cwd: join(ROOT, cwd), env, stdio })
  running.add(child)
  child.on('close', () => running.delete(child))
  return child
}

/** Runs one step. Its output is shown as it comes. */
function run(step: Step): Promise<number> {
  const begun = performance.now()
  return new Promise((resolve, reject) => {
    const child = start(step, ['ignore', 'inherit', 'inherit'])
    child.on('error', reject)
    child.on('close', (code) => {
      const status = code ?? 1
      if (status !== 0) console.log(`status ${status}: ${step.command.join(' ')}`)
      console.log(
        `${status === 0 ? 'ok  ' : 'FAIL'} ${step.name} (${((performance.now() - begun) / 1000).toFixed(1)} s)`,
      )
      resolve(status)
    })
  })
}

/** Runs the steps in order, prints how long each took, and exits with the status of the first that fails. */
export async function runAll(steps: readonly Step[]): Promise<void> {
  for (const step of steps) {
    const status = await run(step)
    if (status !== 0) process.exit(status)
  }
}
