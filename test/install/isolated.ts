// Runs one part, in the namespaces that main.ts has made. The guest and the chain end with this process.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { getErrorMessage } from '#common/errors.ts'
import { Guest } from './guest.ts'
import { startNetwork } from './network.ts'
import { PARTS } from './parts.ts'

export type Options = {
  readonly name: string
  readonly folder: string
  /** The tar file of the guest's root directory. */
  readonly system: string
  readonly slotSeconds: number
  readonly hold: boolean
}

const HOLD_MS = 24 * 3_600_000

const { name, folder, system, slotSeconds, hold } = JSON.parse(process.argv[2] ?? '') as Options
const part = PARTS.get(name) ?? assert.fail()
const logs = join(folder, 'logs')
// The chain and the other producers keep their files and logs in the temporary folder.
process.env.TMPDIR = logs

async function step<T>(title: string, work: () => Promise<T>): Promise<T> {
  const start = performance.now()
  const report = (result: string): void =>
    console.log(`${result.padEnd(5)}${name}: ${title} (${Math.round((performance.now() - start) / 1_000)} s)`)

  try {
    const result = await work()
    report('ok')
    return result
  } catch (error) {
    report('FAIL')
    throw error
  }
}

let guest: Guest | undefined

try {
  guest = await step('boot the guest', () => Guest.start({ folder, logs, system }))
  await part.run({ guest, folder, step, startNetwork: () => startNetwork(slotSeconds) })
} catch (error) {
  console.error(getErrorMessage(error))
  process.exitCode = 1
}

if (guest !== undefined) {
  writeFileSync(join(logs, 'services.log'), await guest.exec(part.showLogs).catch(getErrorMessage))

  if (hold) {
    console.log(`The guest runs until Ctrl-C. Enter it with:\n  ${guest.shellCommand}`)
    await sleep(HOLD_MS)
  }
}

process.exit()
