// Moves a data directory into the installation.
import {
  accessSync,
  chmodSync,
  constants,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  realpathSync,
  renameSync,
  rmSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { assertNoServiceCanChange } from '#cli/support/service-paths.ts'
import { getErrorMessage, OpenPoolsError } from '#common/errors.ts'
import { INSTALLED_DATA_DIR, isWithin, SIGNER_USER } from '#operator/app/layout.ts'
import { listProducerDirs } from '#operator/app/producer-dirs.ts'
import { SETTINGS_FILE } from '#operator/app/settings-file.ts'
import { isPresent } from '#operator/signer/files.ts'
import { ACCESS_KEY } from '#operator/signer/keys/access-key.ts'
import { readManifest, SIGNER_DIR } from '#operator/signer/open.ts'
import { createInstallError, type Machine, runStep } from './machine.ts'
import { assertCanStore, describeError, listContent, listMountPoints } from './paths.ts'

/** Holds the copy until it is complete. It lies inside the new data directory, which may be a disk of its own. */
const STAGING_DIR = '.incoming'
/** These go to /etc/openpools instead. */
const CONFIG_FILES = [SETTINGS_FILE, ACCESS_KEY]
/** What a file takes on disk beyond its size, at most. */
const BLOCK_BYTES = 4_096

/** Unlike `existsSync`, this follows no link that the signer may have put there. */
const hasKeys = (dir: string): boolean => lstatSync(join(dir, SIGNER_DIR), { throwIfNoEntry: false }) !== undefined

/** Returns the temporary name of a data directory while it is moved. No operator looks for keys there. */
const toMovingPath = (source: string): string => `${source}.moving`

/**
 * Returns the directory that has the keys now.
 * @throws InstallError if there is none, or if the move would overwrite files.
 */
export function findKeys(source: string | undefined, target: string): string {
  if (source !== undefined) for (const dir of [source, toMovingPath(source)]) assertNoServiceCanChange(dir)

  const candidates = source === undefined ? [target] : [source, target, toMovingPath(source)]
  const keys = candidates.find(hasKeys)
  if (keys === undefined)
    throw createInstallError(
      `there are no keys in ${source ?? INSTALLED_DATA_DIR}: set --data-dir to the directory that "init" created. After a lost disk, see "Backups" in docs/producers.md`,
    )
  if (keys === target) return keys

  const content = listContent(target)
  const isUnfinishedCopy = keys !== source && content.includes(STAGING_DIR)
  if (content.length > 0 && !isUnfinishedCopy)
    throw createInstallError(
      `${INSTALLED_DATA_DIR} is not empty, and keys are never overwritten: see "Several producers" in docs/larger-setups.md`,
    )
  if (lstatSync(keys).isSymbolicLink())
    throw createInstallError(`${keys} is a link: set --data-dir to the directory itself`)
  return keys
}

/**
 * Checks that `moveKeys` can finish.
 * @param keys the result of `findKeys`
 * @throws InstallError, KeyFileError, or the file system's error.
 */
export function assertCanMove(keys: string, target: string): void {
  const realPath = realpathSync(keys)
  const mount = listMountPoints().find((path) => isWithin(path, realPath))
  if (mount !== undefined)
    throw createInstallError(
      `${mount} is a mount point, which cannot be moved: move all files of ${keys} into an ordinary directory, and set --data-dir to it`,
    )
  if (isPresent(toMovingPath(keys)))
    throw createInstallError(`${toMovingPath(keys)} is in the way, and may hold keys: rename it`)
  for (const dir of [dirname(keys), keys]) accessSync(dir, constants.W_OK)

  if (lstatSync(target, { throwIfNoEntry: false })?.isSymbolicLink())
    throw createInstallError(`${target} is a link: remove it, and mount the disk there instead, as with "mount --bind"`)

  const names = readdirSync(keys).filter((name) => !CONFIG_FILES.includes(name))
  const bytes = countBytes(keys, names)
  // An interrupted run has checked the room, and its unfinished copy takes that room until it is replaced.
  assertCanStore(target, listContent(target).includes(STAGING_DIR) ? 0 : bytes)

  // Without a readable manifest, the signer would not start, and the copy could not be recognized.
  readDatabaseId(keys)
  assertNotInUse(keys)
}

/**
 * Returns the room that a copy of a directory's entries takes.
 * @throws InstallError for a link, because the files behind it would stay outside the signer's directory.
 */
function countBytes(dir: string, names: readonly string[] = readdirSync(dir)): number {
  return names.reduce((sum, name) => {
    const path = join(dir, name)
    const stats = lstatSync(path)
    if (stats.isSymbolicLink()) throw createInstallError(`${path} is a link: replace it with its target`)
    return sum + BLOCK_BYTES + (stats.isDirectory() ? countBytes(path) : stats.size)
  }, 0)
}

/**
 * Moves a data directory, also across disks. The keys never exist under two names that an operator would open, because
 * two running copies can get validators slashed.
 * @returns a warning if the old copy stays
 */
export async function moveKeys(source: string, target: string, machine: Machine): Promise<string | undefined> {
  const moving = toMovingPath(source)
  if (hasKeys(source)) renameSync(source, moving)
  if (!hasKeys(moving)) return undefined

  if (!hasKeys(target)) copyKeys(moving, target, machine)
  remove(machine, join(target, STAGING_DIR))
  runStep(machine, 'chown', `${SIGNER_USER}:`, target)
  runStep(machine, 'sync', '--file-system', target)

  const arrived = await machine.callAsSignerUser(import.meta.url, readDatabaseId, target).catch((error: unknown) => {
    // Without a readable manifest in the new place, the old copy stays.
    if (!(error instanceof OpenPoolsError)) throw error
  })
  const warn = (reason: string): string =>
    `${moving} was not removed (${reason}): never start an operator on it, and delete it if the services run with the same keys`

  try {
    if (arrived !== readDatabaseId(moving)) return warn('it may hold other keys')
    rmSync(moving, { recursive: true })
    return undefined
  } catch (error) {
    return warn(describeError(error))
  }
}

/** Uses the system's `rm`, which follows no link even if a directory is swapped for one meanwhile. */
const remove = (machine: Machine, ...paths: readonly string[]): string =>
  runStep(machine, 'rm', '-rf', '--one-file-system', ...paths)

function copyKeys(moving: string, target: string, machine: Machine): void {
  // Otherwise a power cut could bring the old name back, next to a complete copy on another disk.
  runStep(machine, 'sync', '--file-system', moving)

  // The directory is root's until the copy is complete, so the signer's user cannot change it meanwhile.
  mkdirSync(target, { recursive: true, mode: 0o700 })
  runStep(machine, 'chown', 'root:', target)
  chmodSync(target, 0o700)

  const staging = join(target, STAGING_DIR)
  const names = listContent(moving).filter((name) => ![...CONFIG_FILES, SIGNER_DIR].includes(name))
  // The staging directory goes last, because it marks the other files as those of an unfinished copy.
  remove(machine, ...names.map((name) => join(target, name)), staging)
  mkdirSync(staging, { mode: 0o700 })
  runStep(machine, 'cp', '-a', ...[...names, SIGNER_DIR].map((name) => join(moving, name)), staging)
  // On a file system without modes, the files were readable by all.
  runStep(machine, 'chmod', '-R', 'go=', staging)
  runStep(machine, 'chown', '-R', '-P', '--no-dereference', `${SIGNER_USER}:`, staging)

  for (const name of names) renameSync(join(staging, name), join(target, name))
  runStep(machine, 'sync', '--file-system', target)
  // This one step makes the copy count as keys.
  renameSync(join(staging, SIGNER_DIR), join(target, SIGNER_DIR))
}

/**
 * Returns the id by which a copy of a data directory is recognized.
 * @dynamicImport by `callAsSignerUser`
 */
export const readDatabaseId = (dataDir: string): string => readManifest(join(dataDir, SIGNER_DIR)).databaseId

/** @throws InstallError if a signer is running on the keys of any producer in a data directory. */
export function assertNotInUse(dataDir: string): void {
  for (const dir of listProducerDirs(dataDir)) assertNoSigner(dir)
}

/** A signer holds the lock of its slashing protection database until it exits. */
function assertNoSigner(dir: string): void {
  const file = join(dir, SIGNER_DIR, 'protection.sqlite')
  if (!existsSync(file)) return

  const records = new DatabaseSync(file)

  try {
    records.exec('PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE; ROLLBACK')
  } catch (error) {
    throw createInstallError(
      `the keys in ${dir} cannot be moved (${getErrorMessage(error)}): stop the operator and its signer first`,
    )
  } finally {
    records.close()
  }
}
