// Runs one command of `openpools` after the other, as `cli/main.ts` does. See `openpoolsShared`.
import { createProgram } from '#cli/program.ts'
import { runProgram } from '#cli/support/run-program.ts'
import { withSettings } from '#cli/support/settings.ts'

export type Order = {
  readonly args: readonly string[]
  readonly env: NodeJS.ProcessEnv
  /** A regular expression. The command is stopped once its output matches. */
  readonly stopAt?: string | undefined
}

const EXITED = new Error('the command has ended its process')
const { exit } = process

/** Reports the output so far, and ends this process. */
let stop = (): void => {}

async function run({ args, env, stopAt }: Order): Promise<void> {
  const output = { stdout: '', stderr: '' }
  let status: number | undefined

  stop = () => {
    stop = () => {}
    process.send?.({ status: null, ...output }, () => exit())
  }

  for (const name of ['stdout', 'stderr'] as const) {
    process[name].write = (text: string | Uint8Array, written?: unknown) => {
      if (status === undefined) output[name] += text
      if (stopAt !== undefined && new RegExp(stopAt).test(output[name])) stop()
      if (typeof written === 'function') written()
      return true
    }
  }

  process.exit = (code) => {
    status ??= Number(code ?? process.exitCode ?? 0)
    throw EXITED
  }

  for (const name of Object.keys(process.env)) delete process.env[name]
  Object.assign(process.env, env)
  process.exitCode = undefined

  try {
    await runProgram(withSettings(createProgram()), args)
  } catch (error) {
    if (error !== EXITED) throw error
  }

  stop = () => {}
  process.send?.({ status: status ?? Number(process.exitCode ?? 0), ...output })
}

process.on('message', (order: Order | 'stop') => (order === 'stop' ? stop() : void run(order)))
process.on('disconnect', () => exit())
if (!process.connected) exit()
