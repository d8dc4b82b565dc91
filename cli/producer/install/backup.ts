// What `install` does with the backup directory. No trouble with it stops an installation: duties matter more.
import { existsSync, lstatSync, mkdirSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { findServiceWritablePart, findSignerUser, NO_USER } from '#cli/support/service-paths.ts'
import { toPlainText } from '#cli/support/signer-user.ts'
import { SIGNER_USER } from '#operator/app/layout.ts'
import { handOverBackup } from './directories.ts'
import { canSigner, type Machine } from './machine.ts'
import { describeError, hasRoom, isHidden } from './paths.ts'

export type BackupPlan = {
  readonly dir: string
  /** What the signer's unit lets it write: `dir`, or a parent that it owns. Undefined if the backup is skipped. */
  readonly writableDir?: string
  /** Why the backup is skipped, or why root could not hand it over. */
  readonly problem?: string
}

/** Decides whether root and the signer's unit can use a backup directory. It changes nothing, and never throws. */
export function planBackup(dir: string): BackupPlan {
  try {
    if (isHidden(dir)) return { dir, problem: 'a service cannot see home directories or temporary ones' }

    const signer = findSignerUser() ?? NO_USER
    const findUnsafePart = (path: string) => findServiceWritablePart(path, signer, { isSignerDir: true })
    const part = findUnsafePart(dir)

    if (part !== undefined) {
      // A USB stick has one owner for all its files. If that is the signer, the unit names the stick itself, which the
      // signer cannot replace by a link.
      const stats = lstatSync(part)
      const isSigners = stats.isDirectory() && stats.uid === signer.uid && findUnsafePart(dirname(part)) === undefined
      if (!isSigners) return { dir, problem: `root does not use it, because a service could change ${part}` }
    }

    const writableDir = part ?? dir
    if (/["\\\n]/.test(writableDir)) return { dir, problem: 'its path has a quote, a backslash or a line break' }

    let existing = writableDir
    while (!existsSync(existing)) existing = dirname(existing)
    if (!statSync(existing).isDirectory()) return { dir, problem: `${existing} is not a directory` }
    return { dir, writableDir }
  } catch (error) {
    return { dir, problem: describeError(error) }
  }
}

/** Creates the backup directory and gives it to the signer, as far as possible. The services must be stopped. */
export async function setUpBackup(dir: string, machine: Machine): Promise<BackupPlan> {
  const plan = planBackup(dir)
  if (plan.writableDir !== dir) return plan

  try {
    const path = join(machine.root, dir)
    // A missing parent is probably a disk that is not mounted.
    if (!existsSync(path) && existsSync(dirname(path))) mkdirSync(path, { mode: 0o700 })
    await handOverBackup(path, machine)
    return plan
  } catch (error) {
    return { ...plan, problem: describeError(error) }
  }
}

/** Returns a warning unless the signer can write its backups. It may be able to although the handover has failed. */
export async function checkBackup(
  { dir, writableDir, problem }: BackupPlan,
  machine: Machine,
): Promise<string | undefined> {
  const warn = (reason: string): string =>
    `the signer cannot write its backups to ${dir} (${toPlainText(reason)}). Mount its disk in a place such as /mnt, a USB stick with "-o uid=${SIGNER_USER},umask=077". Or choose a directory without other files with "openpools init --backup-dir …". Then run this command again`
  if (writableDir === undefined) return warn(problem ?? 'it was skipped')

  try {
    const isThere = existsSync(dir)
    if (!(await canSigner(machine, 'write', isThere ? dir : writableDir)))
      return warn(problem ?? (isThere ? 'it is read-only, or belongs to another user' : 'it is missing'))
    return isThere && !hasRoom(dir) ? `the backup disk at ${dir} is full: free up space on it` : undefined
  } catch (error) {
    return warn(describeError(error))
  }
}
