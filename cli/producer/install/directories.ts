// Creates the directories of the signer's user, or gives existing ones to it.
import { existsSync, mkdirSync, realpathSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { assertSafeForRoot, findSignerUser } from '#cli/support/service-paths.ts'
import { INSTALLED_DATA_DIR, SIGNER_USER } from '#operator/app/layout.ts'
import { PRODUCERS_DIR } from '#operator/app/producer-dirs.ts'
import { PEER_IDENTITY } from '#operator/signer/keys/peer-identity.ts'
import { SIGNER_DIR } from '#operator/signer/open.ts'
import { canSigner, createInstallError, type Machine, runStep, THIS_MACHINE } from './machine.ts'
import { listContent } from './paths.ts'

/** What the signer writes into a backup directory. */
const BACKUP_ENTRIES = [SIGNER_DIR, PRODUCERS_DIR, PEER_IDENTITY]
const OWNER = `${SIGNER_USER}:`

/** Creates the installation's data directory if it is missing, as after the loss of its disk. */
export function createDataDir(machine: Machine = THIS_MACHINE): void {
  const dir = join(machine.root, INSTALLED_DATA_DIR)
  // Only root can write the parent, so no service can put a link here.
  if (listContent(dir).length > 0) return
  mkdirSync(dir, { recursive: true, mode: 0o700 })
  runStep(machine, 'chown', OWNER, dir)
}

/**
 * Lets the signer's user read a backup, unless it can already, as on a read-only disk.
 * @throws Like `handOverBackup`.
 */
export async function makeBackupReadable(path: string): Promise<void> {
  if (!(await canSigner(THIS_MACHINE, 'read', join(path, PEER_IDENTITY)))) await handOverBackup(path)
}

/**
 * Gives a backup directory to the signer's user. It may belong to whoever ran `init`, or to the id that this user had
 * on a lost system. Other files stay with their owners, and if there are any, so does the directory itself.
 * @throws InstallError
 * @throws LayoutError UNSAFE_PATH if a service could redirect the path.
 */
export async function handOverBackup(path: string, machine: Machine = THIS_MACHINE): Promise<void> {
  assertSafeForRoot(path, { isSignerDir: true })
  if (!existsSync(path)) return

  const dir = realpathSync(path)
  // Root does not go below a directory that the signer can write.
  if (statSync(dir).uid === findSignerUser()?.uid) return
  if (!(await canSigner(machine, 'enter', dirname(dir))))
    throw createInstallError(`the user "${SIGNER_USER}" cannot reach ${path}: use a directory in a place such as /mnt`)

  const names = listContent(dir)
  const own = names.filter((name) => BACKUP_ENTRIES.includes(name))

  const chown = (...args: readonly string[]): void => {
    if (machine.run('chown', ...args).failure === undefined) return
    throw createInstallError(
      `${path} cannot be given to the user "${SIGNER_USER}": its disk must be writable, or be mounted for that user`,
    )
  }

  for (const name of own) chown('-R', '-P', '--no-dereference', OWNER, join(dir, name))
  if (own.length === names.length) chown(OWNER, dir)
}
