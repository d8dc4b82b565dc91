// Keeps root away from paths that a service could redirect, such as to the owner's key or to /etc/shadow.
import { spawnSync } from 'node:child_process'
import { existsSync, lstatSync, readlinkSync, type Stats } from 'node:fs'
import { isAbsolute, join } from 'node:path'
import { OpenPoolsError } from '#common/errors.ts'
import { hasInstallation, INSTALLED_DATA_DIR, isRoot, SIGNER_USER } from '#operator/app/layout.ts'

/**
 * Says why a command cannot be used like this on a machine with an installed operator.
 * - NEEDS_SUDO: only root can use the installation
 * - PIPED_PASSWORD: --password-file names standard input or a pipe, which the signer's user does not get
 * - RUNS_AS_SERVICE: systemd runs the installed operator, so `run` does not
 * - UNSAFE_PATH: a service could change the file, or a directory on the way to it
 */
export class LayoutError extends OpenPoolsError<'NEEDS_SUDO' | 'PIPED_PASSWORD' | 'RUNS_AS_SERVICE' | 'UNSAFE_PATH'> {}

export type UserIds = { readonly uid: number; readonly gid: number }

/** Stands for the signer's user before that exists. No file has these ids. */
export const NO_USER: UserIds = { uid: -1, gid: -1 }

/** Where systemd looks for programs. */
export const SYSTEM_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'
/** The ids that systemd gives to a `DynamicUser`, such as the operator's (systemd.io/UIDS-GIDS). */
const DYNAMIC_UIDS = { min: 61_184, max: 65_519 }
/** The directories of such users. With id-mapped mounts their files belong to "nobody" instead. */
const DYNAMIC_USER_DIRS = ['/var/lib/private', '/var/cache/private']
/** The limit of Linux. */
const MAX_LINKS = 40
const GROUP_WRITE = 0o020
const OTHERS_WRITE = 0o002
const STICKY = 0o1000

/** Returns the ids of the signer's user. Undefined if there is no such user. */
export function findSignerUser(): UserIds | undefined {
  const options = { env: { PATH: SYSTEM_PATH }, encoding: 'utf8' } as const
  const { status, stdout } = spawnSync('getent', ['passwd', SIGNER_USER], options)
  if (status !== 0) return undefined

  const [, , uid, gid] = stdout.split(':')
  return { uid: Number(uid), gid: Number(gid) }
}

function canServiceWrite(stats: Stats, signer: UserIds): boolean {
  const { uid, gid, mode } = stats
  if (uid === signer.uid || (uid >= DYNAMIC_UIDS.min && uid <= DYNAMIC_UIDS.max)) return true
  // A link's mode means nothing. In a sticky directory such as /tmp, only an entry's owner can replace it.
  if (stats.isSymbolicLink() || (stats.isDirectory() && (mode & STICKY) !== 0)) return false
  return (mode & OTHERS_WRITE) !== 0 || (gid === signer.gid && (mode & GROUP_WRITE) !== 0)
}

/**
 * Walks an absolute path as the kernel does, through all links, and returns the first part that a service can write.
 * Undefined if there is none. It goes by owners and modes, and does not see access control lists.
 * @param options.isSignerDir whether the path is meant to end at a directory of the signer
 */
export function findServiceWritablePart(
  path: string,
  signer: UserIds,
  { isSignerDir = false } = {},
): string | undefined {
  const split = (text: string): string[] => text.split('/').filter((name) => name !== '')
  const names = split(path)
  let reached = '/'

  for (let links = 0; names.length > 0; ) {
    const next = join(reached, names.shift() ?? '')
    const stats = lstatSync(next, { throwIfNoEntry: false })
    // A sticky directory protects only the entries that exist. Anybody can plant a link under a free name.
    if (stats === undefined) return (lstatSync(reached).mode & OTHERS_WRITE) === 0 ? undefined : reached
    // A shared directory such as /dev/shm is never the signer's.
    if (isSignerDir && names.length === 0 && stats.isDirectory()) return (stats.mode & STICKY) === 0 ? undefined : next
    if (DYNAMIC_USER_DIRS.includes(next) || canServiceWrite(stats, signer)) return next
    if (stats.isSymbolicLink()) {
      if (++links > MAX_LINKS) return next

      const target = readlinkSync(next)
      names.unshift(...split(target))
      if (isAbsolute(target)) reached = '/'
    } else reached = next
  }

  return undefined
}

/**
 * Call it before root opens a path that the user or the settings name. Does nothing for other users, or on a machine
 * without the services.
 * @throws LayoutError UNSAFE_PATH
 */
export function assertSafeForRoot(path: string, options?: { readonly isSignerDir: true }): void {
  const signer = isRoot() && (hasInstallation() || existsSync(INSTALLED_DATA_DIR)) ? findSignerUser() : undefined
  if (signer !== undefined) assertNoServiceCanChange(path, options, signer)
}

/**
 * Like `assertSafeForRoot`, but also before the services exist. A first installation must not accept a path that its
 * own second run would refuse.
 * @throws LayoutError UNSAFE_PATH
 */
export function assertNoServiceCanChange(
  path: string,
  options?: { readonly isSignerDir: true },
  signer = findSignerUser() ?? NO_USER,
): void {
  const part = findServiceWritablePart(path, signer, options)
  if (part === undefined) return

  const message = `root does not use ${path}, because a service could change ${part}: choose a place that only you can write, such as your home directory or /mnt, or correct the owner and mode of ${part}`
  throw new LayoutError('UNSAFE_PATH', message, { path, part })
}
