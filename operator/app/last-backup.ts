import { existsSync, readdirSync, statSync, utimesSync } from 'node:fs'
import { join } from 'node:path'
import type { Milliseconds } from '../../client/ids.ts'
import { SHARE } from '../signer/backup.ts'
import { writeDurably } from '../signer/files.ts'
import { FILES, FOLDER } from '../signer/open.ts'
import { producerFolders } from './folders.ts'

/** A file of the data folder. Its time is that of the last backup, and its text is the place. */
const LAST_BACKUP = 'last-backup'

/**
 * Notes that the keys of a data folder were copied. Throws errors of the file system.
 * @param begun when the copying began: a later share may be missing from it
 */
export async function noteBackup(dataDir: string, to: string, begun = new Date()): Promise<void> {
  await writeDurably(join(dataDir, LAST_BACKUP), `${to}\n`)
  utimesSync(join(dataDir, LAST_BACKUP), begun, begun)
}

/** Returns how many shares of a data folder are newer than its last backup. */
export function sharesWithoutBackup(dataDir: string): number {
  const since = lastBackupAt(dataDir) ?? Number.POSITIVE_INFINITY
  return producerFolders(dataDir)
    .map((folder) => join(folder, FOLDER, FILES.shares))
    .flatMap((shares) => (existsSync(shares) ? readdirSync(shares) : []).flatMap((name) => (SHARE.test(name) ? [join(shares, name)] : [])))
    .filter((file) => Math.floor(statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0) > since).length
}

/** Returns when the keys were last copied: 0 if never, and null if the folder has no keys. */
export function lastBackupAt(dataDir: string): Milliseconds | null {
  const file = join(dataDir, LAST_BACKUP)
  if (!existsSync(join(dataDir, FOLDER))) return null
  // Needs no right to read the file: root may have written it.
  return (existsSync(file) ? Math.round(statSync(file).mtimeMs) : 0) as Milliseconds
}
