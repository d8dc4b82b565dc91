import { spawnSync } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import { SYSTEM_PATH } from '#cli/support/service-paths.ts'
import { OpenPoolsError } from '#common/errors.ts'
import { isRoot, SIGNER_USER } from '#operator/app/layout.ts'

/**
 * Says why the services cannot be installed.
 * - CANNOT_INSTALL: this machine or the data directory is not ready for it, or a step failed
 * - SERVICE_EXITS: the services are installed, but one of them has exited. systemd keeps restarting it
 */
export class InstallError extends OpenPoolsError<'CANNOT_INSTALL' | 'SERVICE_EXITS'> {}

export const createInstallError = (reason: string): InstallError => new InstallError('CANNOT_INSTALL', reason)

/** How a program has ended. `failure` is undefined after status 0. */
export type Outcome = { readonly output: string; readonly failure: string | undefined }

/** The machine to install on. Tests set `root` to a temporary directory. */
export type Machine = {
  readonly root: string
  readonly isSuperuser: boolean
  /** Runs a program to its end. */
  readonly run: (program: string, ...args: readonly string[]) => Outcome
  readonly sleep: (ms: number) => Promise<void>
}

export const THIS_MACHINE: Machine = {
  root: '/',
  isSuperuser: isRoot(),
  run(program, ...args) {
    const { status, stdout, stderr, error } = spawnSync(program, args, {
      cwd: '/',
      env: { PATH: SYSTEM_PATH },
      encoding: 'utf8',
    })
    return { output: stdout ?? '', failure: status === 0 ? undefined : (error?.message ?? stderr.trim()) }
  },
  sleep,
}

/** @throws InstallError with `advice` if a program has failed. */
export function assertSuccess({ failure }: Outcome, advice: string): void {
  if (failure !== undefined)
    throw createInstallError(`${advice}${failure === '' ? '' : ` (${failure})`}. Then run this command again`)
}

/**
 * Runs a program that has to succeed, and returns its output.
 * @throws InstallError
 */
export function runStep({ run }: Machine, program: string, ...args: readonly string[]): string {
  const outcome = run(program, ...args)
  assertSuccess(outcome, `"${program}" failed: fix that`)
  return outcome.output
}

export const runAsSigner = ({ run }: Machine, ...command: readonly string[]): Outcome =>
  run('runuser', '-u', SIGNER_USER, '--', ...command)

/** Returns whether `test` with these arguments holds for the signer's user. */
export const testAsSigner = (machine: Machine, ...args: readonly string[]): boolean =>
  runAsSigner(machine, 'test', ...args).failure === undefined

/** A service's text must not control root's terminal. */
export const toPlainText = (text: string): string => text.replace(/[\p{Cc}\p{Cf}]/gu, ' ')
