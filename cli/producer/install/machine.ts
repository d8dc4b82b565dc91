import { spawnSync } from 'node:child_process'
import { accessSync, constants } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { SYSTEM_PATH } from '#cli/support/service-paths.ts'
import { callAsSignerUser, toPlainText } from '#cli/support/signer-user.ts'
import { OpenPoolsError } from '#common/errors.ts'
import { isRoot } from '#operator/app/layout.ts'

/**
 * Says why the services cannot be installed.
 * - CANNOT_INSTALL: this machine or the data directory is not ready for it, or a step failed
 * - SERVICE_EXITS: the services are installed, but one of them has exited. systemd keeps restarting it
 */
export class InstallError extends OpenPoolsError<'CANNOT_INSTALL' | 'SERVICE_EXITS'> {}

export const createInstallError = (reason: string): InstallError => new InstallError('CANNOT_INSTALL', reason)

/** How a program has ended. `failure` is undefined after status 0. */
type Outcome = { readonly output: string; readonly failure: string | undefined }

/** The machine to install on. Tests set `root` to a temporary directory. */
export type Machine = {
  readonly root: string
  readonly isSuperuser: boolean
  /** Runs a program as root, to its end. */
  readonly run: (program: string, ...args: readonly string[]) => Outcome
  readonly callAsSignerUser: typeof callAsSignerUser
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
  callAsSignerUser,
  sleep,
}

/**
 * Runs a program that has to succeed, and returns its output.
 * @throws InstallError
 */
export function runStep({ run }: Machine, program: string, ...args: readonly string[]): string {
  const { output, failure } = run(program, ...args)
  if (failure === undefined) return output

  const reason = failure === '' ? '' : ` (${toPlainText(failure)})`
  throw createInstallError(`"${program}" failed${reason}: fix that, and run this command again`)
}

const ACCESS_MODES = { read: constants.R_OK, write: constants.W_OK, enter: constants.X_OK }
type Access = { readonly path: string; readonly mode: keyof typeof ACCESS_MODES }

/** The part of `canSigner` that runs as the signer's user. */
export function hasAccess({ path, mode }: Access): boolean {
  try {
    accessSync(path, ACCESS_MODES[mode])
    return true
  } catch {
    return false
  }
}

/** Returns whether the signer's user may read, write or enter a path. */
export const canSigner = (machine: Machine, mode: Access['mode'], path: string): Promise<boolean> =>
  machine.callAsSignerUser(import.meta.url, hasAccess, { path, mode })
