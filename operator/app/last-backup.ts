import { existsSync, readdirSync, statSync, utimesSync } from 'node:fs'
import { join } from 'node:path'
import type { Milliseconds } from '../../client/ids.ts'
import type { Backups } from '../adapters/remote-signer/calls.ts'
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

/** Returns when the keys of a data folder were last copied, and how many shares are newer. */
export function backupsOf(dataDir: string): Backups {
  // Needs no right to read the file: root may have written it.
  const backedUpAt = Math.round(statSync(join(dataDir, LAST_BACKUP), { throwIfNoEntry: false })?.mtimeMs ?? 0) as Milliseconds
  const newer = producerFolders(dataDir)
    .map((folder) => join(folder, FOLDER, FILES.shares))
    .flatMap((shares) => (existsSync(shares) ? readdirSync(shares) : []).flatMap((name) => (SHARE.test(name) ? [join(shares, name)] : [])))
    .filter((file) => Math.floor(statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0) > backedUpAt)
  return { backedUpAt, sharesWithoutBackup: newer.length }
}
