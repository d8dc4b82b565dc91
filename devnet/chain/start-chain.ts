import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createWriteStream } from 'node:fs'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { program } from './flags.ts'
import type { ChainCommand, ChainOptions, ChainReady } from './options.ts'

export type RunningChain = ChainReady & {
  /** Process id of the beacon chain; the execution client is its child. */
  readonly pid: number
  /** Settles when the process has ended, with its exit code; null when a signal ended it. */
  readonly ended: Promise<number | null>
  /** Resolves when the command is in effect. Await each before the next. */
  readonly run: (command: ChainCommand) => Promise<void>
  readonly stop: () => Promise<void>
}

export type StartOptions = Partial<ChainOptions> & {
  /** Receives the chain's log from when it is ready, with a line for every slot. It may be inside `dataDir`. */
  readonly logFile?: string
  /** The factor of the correlation penalty. It is 3 on Ethereum, and 0 turns the penalty off. */
  readonly slashingMultiplier?: number
}

const STOP_GRACE_MS = 5_000

/** Returns the environment without the variables of flags. In a user's shell, those are meant for `npm run chain`. */
function getInheritedEnv(): NodeJS.ProcessEnv {
  const flagVariables = new Set(program.options.map(({ envVar }) => envVar))
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !flagVariables.has(name)))
}

/**
 * Starts a local chain as a child process, which exits when this process does. Resolves when it is ready. With
 * `verbose` its log goes to this process's stderr.
 * @throws Error with its last output if it exits before it is ready.
 */
export async function startChain(options: StartOptions = {}): Promise<RunningChain> {
  const { verbose = false, logFile, slashingMultiplier, ...values } = options
  const flags = Object.entries(values).flatMap(([name, value]) => {
    if (value === undefined || value === false) return []

    const flag = `--${name.replace(/[A-Z]/g, '-$&').toLowerCase()}`
    return value === true ? [flag] : [flag, String(value)]
  })
  const main = fileURLToPath(new URL('./main.ts', import.meta.url))
  // The preset is fixed before the flags are parsed, so its values go through the environment.
  const preset = slashingMultiplier === undefined ? {} : { CHAIN_SLASHING_MULTIPLIER: String(slashingMultiplier) }
  const child = spawn(process.execPath, [main, ...flags, ...(verbose || logFile !== undefined ? ['--verbose'] : [])], {
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    env: { ...getInheritedEnv(), ...preset },
  })
  const ended = once(child, 'exit').then(([code]) => code as number | null)
  const { stdout, stderr } = child
  if (stdout === null || stderr === null) throw new Error('The chain was started without pipes')

  let lastOutput = ''
  stderr.on('data', (chunk: Buffer) => {
    lastOutput = (lastOutput + chunk.toString()).slice(-2_000)
    if (verbose) process.stderr.write(chunk)
  })

  const line = await Promise.race([
    once(createInterface({ input: stdout }), 'line').then(([text]) => String(text)),
    ended.then((code) =>
      Promise.reject(new Error(`The chain ended with exit code ${code} before it was ready: ${lastOutput}`)),
    ),
  ])
  if (logFile !== undefined) stderr.pipe(createWriteStream(logFile))

  const stop = async (): Promise<void> => {
    child.kill('SIGTERM')
    if ((await Promise.race([ended.then(() => true), sleep(STOP_GRACE_MS, false, { ref: false })])) === true) return
    child.kill('SIGKILL')
    await ended
  }

  const run = async (command: ChainCommand): Promise<void> => {
    child.send(command)
    await once(child, 'message')
  }

  return { ...(JSON.parse(line) as ChainReady), pid: child.pid ?? 0, ended, run, stop }
}
