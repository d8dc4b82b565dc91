import { mkdirSync, mkdtempSync, readdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { getErrorMessage } from '#common/errors.ts'
import { parseFlags, parseNumberFlag, refuse } from '#tools/support/flags.ts'
import { getGuestSystem } from './downloads.ts'
import { listMissingRequirements, remove, runIsolated } from './host.ts'
import type { Options } from './isolated.ts'
import type { Part } from './part.ts'
import { PARTS } from './parts.ts'

const NAME = 'test:install'

const { values, words } = parseFlags({
  name: NAME,
  help: `npm run test:install: runs the commands of docs/producers.md in a guest with systemd and Docker, against the local chain.

It needs root on Debian, with mmdebstrap, systemd-container and iproute2. The first run builds the guest in cache/install.
Name a part to run only that one, as in "npm run test:install -- compose":

  systemd           from the release archive: install, attest, reboot, update, lose the disk, restore, attest
  compose           build the image, attest, lose the active process, attest with the standby

  --slot-seconds N  length of a slot, from 1 to 12 (default: 4; a busy machine needs more)
  --hold            leave the guest and the chain running after a part, until Ctrl-C`,
  options: { 'slot-seconds': { type: 'string', default: '4' }, hold: { type: 'boolean', default: false } },
  words: true,
})
const slotSeconds = parseNumberFlag(NAME, { 'slot-seconds': values['slot-seconds'] }, { min: 1, max: 12 })
const selected = (words.length > 0 ? words : [...PARTS.keys()]).map((name) => ({
  name,
  part: PARTS.get(name) ?? refuse(NAME, `expected ${[...PARTS.keys()].join(' or ')}, got ${name}`),
}))
const missing = listMissingRequirements()
if (missing.length > 0) refuse(NAME, `it needs${missing.map((requirement) => `\n- ${requirement}`).join('')}`)

const interrupt = new AbortController()
for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, () => interrupt.abort(new Error('interrupted')))

/** Runs a part in a guest and on a chain of its own. Returns whether it has passed, and keeps its logs if not. */
async function runPart(name: string, part: Part): Promise<boolean> {
  const folder = mkdtempSync(join(tmpdir(), `open-pools-install-${name}-`))
  const logs = join(folder, 'logs')
  mkdirSync(logs)
  console.log(`preparing ${name}; logs are in ${logs}`)
  let hasPassed = false
  try {
    const options: Options = { name, folder, system: await getGuestSystem(), slotSeconds, hold: values.hold }
    await part.prepare(folder)
    hasPassed = await runIsolated(folder, ['test/install/isolated.ts', JSON.stringify(options)], interrupt.signal)
    return hasPassed
  } finally {
    const files = readdirSync(folder).map((entry) => join(folder, entry))
    await remove(...(hasPassed ? [folder] : files.filter((file) => file !== logs)))
  }
}

try {
  for (const { name, part } of selected) {
    if (!(await runPart(name, part))) process.exitCode = 1
    interrupt.signal.throwIfAborted()
  }
} catch (error) {
  console.error(`${NAME}: ${getErrorMessage(error)}`)
  process.exitCode = 1
}
