import { toPlainText } from '#cli/support/signer-user.ts'
import { RUNNING, STANDING_BY } from '#operator/app/health/health.ts'
import { InstallError, type Machine, runStep } from './machine.ts'

const POLL_MS = 1_000
/** The longest wait for the operator to get through its start, which depends on its nodes. */
const MAX_POLLS = 120
/** The services are watched at least this long, even if the operator says at once that it runs. */
const MIN_POLLS = 5
const LOG_LINES = 5

/** What the operator is doing, as its /status says. Undefined while it does not answer. */
export type ReadState = () => Promise<string | undefined>

/** Returns whether the operator is past the checks that end it: wrong chain, not registered, a copy elsewhere. */
const hasStarted = (state: string | undefined): boolean => state === RUNNING || state === STANDING_BY

/**
 * Watches units that have just been started. `systemctl restart` succeeds as soon as their processes exist, and with
 * `Restart=always` they never count as failed.
 * @returns a warning if the operator is still starting after two minutes
 * @throws InstallError SERVICE_EXITS, with the unit's last log lines.
 */
export async function watchStart(
  machine: Machine,
  units: readonly string[],
  readState: ReadState,
): Promise<string | undefined> {
  const show = (unit: string, property: string): string =>
    runStep(machine, 'systemctl', 'show', '--value', `--property=${property}`, unit).trim()
  const started = units.map((unit) => ({ unit, pid: show(unit, 'MainPID'), invocation: show(unit, 'InvocationID') }))
  let state: string | undefined

  for (let polls = 1; polls <= MAX_POLLS; polls++) {
    await machine.sleep(POLL_MS)
    state = await readState()

    const exited = started.find(({ unit, pid }) => pid === '0' || show(unit, 'MainPID') !== pid)

    if (exited !== undefined) {
      // The journal may be a moment behind.
      await machine.sleep(POLL_MS)
      throw createExitError(machine, exited)
    }

    if (polls >= MIN_POLLS && hasStarted(state)) return undefined
  }

  const doing = state === undefined ? 'is not responding yet' : `is still ${toPlainText(state)}`
  return `the operator ${doing}, so its start is not confirmed: check it with "openpools status"`
}

function createExitError(machine: Machine, { unit, invocation }: { unit: string; invocation: string }): InstallError {
  const match = invocation === '' ? `--unit=${unit}` : `_SYSTEMD_INVOCATION_ID=${invocation}`
  const { output } = machine.run('journalctl', match, `--lines=${LOG_LINES}`, '--output=cat', '--quiet')
  const log = output
    .split('\n')
    .filter((line) => line !== '')
    .map(toPlainText)
  const message = `${unit} has exited, and systemd keeps restarting it. Fix the cause, and run "openpools install" again. "sudo journalctl -u ${unit}" shows its whole log`
  return new InstallError('SERVICE_EXITS', message, { unit, log })
}
