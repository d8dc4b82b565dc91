// A producer loses a share, or skips a step of a recovery, and then does what the messages and the guide say.
import assert from 'node:assert/strict'
import { shellQuote } from '#cli/support/arguments.ts'
import { until } from '../support/adapters/wait.ts'
import type { Guest } from './guest.ts'
import type { Network } from './network.ts'
import { fetchStatus } from './user.ts'

const FINDING_TIMEOUT_MS = 300_000

/** The commands and paths that differ between systemd and Docker. */
export type Installation = {
  readonly guest: Guest
  readonly network: Network
  readonly type: (command: string) => Promise<string>
  readonly openpools: string
  /** The guide's command for a shell of the signer's user. */
  readonly shell: string
  readonly start: string
  readonly stop: string
  readonly dataDir: string
  readonly backupDir: string
}

const runAsSigner = ({ type, shell }: Installation, script: string) => type(`${shell} -c ${shellQuote(script)}`)

/** Starts the operator, and follows the advice of `status` about its missing share. Returns the refusal of `restore`. */
async function followStatus({ guest, type, openpools, start, stop, backupDir }: Installation): Promise<string> {
  await type(start)

  const isReported = async () => JSON.stringify((await fetchStatus(guest)) ?? {}).includes('if a backup has the share')
  await until('the operator reports its missing share', isReported, FINDING_TIMEOUT_MS)

  const status = (await type(`${openpools} status || true`)).replace(/\s+/g, ' ')
  assert.ok(status.includes(`stop the operator and run "${openpools} restore --from …"`), status)

  await type(stop)
  return type(`${openpools} restore --from ${backupDir} || true`)
}

/** Deletes the share, and checks that the advised copy makes the pool attest again. */
export async function checkRecoversLostShare(installation: Installation): Promise<void> {
  const { network, type, openpools, start, stop, dataDir } = installation
  await type(stop)
  await runAsSigner(installation, `rm ${dataDir}/signer/shares/*`)

  const advice = await followStatus(installation)
  const [, pattern, from, to] = /copy (\S+) from (\S+) to (\S+)\. Then run/.exec(advice) ?? assert.fail(advice)
  await runAsSigner(installation, `cp ${from}/${pattern} ${to}`)
  await type(`${openpools} restore\n${start}`)

  await network.waitForAttestation()
}

/** Recovers the keys without --from, and checks that the advised rename makes the pool attest again. */
export async function checkRecoversSkippedBackup(installation: Installation): Promise<void> {
  const { network, type, openpools, start, stop, dataDir, backupDir } = installation
  await type(stop)
  await runAsSigner(installation, `rm -r ${dataDir}/signer`)
  await type(`${openpools} init --recover\n${openpools} restore`)

  const advice = await followStatus(installation)
  const [, from, to] = /rename (\S+) to (\S+), and run/.exec(advice) ?? assert.fail(advice)
  await runAsSigner(installation, `mv ${from} ${to}`)
  await type(`${openpools} restore --from ${backupDir}\n${start}`)

  await network.waitForAttestation()
  await runAsSigner(installation, `rm -r ${to}`)
}
