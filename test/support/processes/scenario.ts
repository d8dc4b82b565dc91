import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { HDNodeWallet } from 'ethers'
import { MNEMONIC } from '#devnet/chain/execution/constants.ts'
import type { Outcome } from '#devnet/scenario/report/outcome.ts'

const MAIN = fileURLToPath(new URL('../../../devnet/scenario/main.ts', import.meta.url))

/** The last line of `npm start -- --once`. */
type PrintedOutcome = Outcome & { readonly rescued?: string; readonly hezeSlot?: number }

type Options = {
  readonly executionUrl: string
  readonly beaconUrl: string
  /** An existing folder, for the data and logs of all operators. */
  readonly folder: string
  readonly signal: AbortSignal
}

/**
 * Runs the scenario of `npm start -- --full --once` on a chain that has funded the development mnemonic, and
 * shows its output. Returns its outcome.
 * @throws Error if it fails, or the signal's reason.
 */
export async function runScenario({ executionUrl, beaconUrl, folder, signal }: Options): Promise<Outcome> {
  const keyFile = join(folder, 'key')
  writeFileSync(keyFile, HDNodeWallet.fromPhrase(MNEMONIC).privateKey, { mode: 0o600 })

  const flags = [
    '--rpc-url',
    executionUrl,
    '--beacon-url',
    beaconUrl,
    '--key-file',
    keyFile,
    '--keep',
    join(folder, 'scenario'),
  ]
  return await runFullStory(flags, signal)
}

/**
 * Runs `npm start -- --full --once` with further flags, and shows its output. Returns its outcome.
 * @throws Error if it fails, or the signal's reason.
 */
export async function runFullStory(flags: readonly string[], signal: AbortSignal): Promise<PrintedOutcome> {
  const child = spawn(process.execPath, ['--disable-warning=ExperimentalWarning', MAIN, '--full', '--once', ...flags], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  signal.addEventListener('abort', () => child.kill('SIGTERM'), { once: true })

  const closed = once(child, 'close')
  let lastLine = ''

  for await (const line of createInterface({ input: child.stdout })) {
    console.log(line)
    lastLine = line
  }

  const [code] = await closed
  signal.throwIfAborted()
  if (code !== 0) throw new Error(`the scenario failed: ${lastLine}`)
  return JSON.parse(lastLine) as PrintedOutcome
}
