import { existsSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { Milliseconds } from '../../client/ids.ts'
import { writeDurably } from '../signer/files.ts'
import { FOLDER } from '../signer/open.ts'

/** A file of the data folder. Its time is that of the last backup, and its text is the place. */
const LAST_BACKUP = 'last-backup'

/** Notes that the keys of a data folder were copied just now. Throws errors of the file system. */
export const noteBackup = (dataDir: string, to: string): Promise<void> => writeDurably(join(dataDir, LAST_BACKUP), `${to}\n`)

/** Returns when the keys were last copied: 0 if never, and null if the folder has no keys. */
export function lastBackupAt(dataDir: string): Milliseconds | null {
  const file = join(dataDir, LAST_BACKUP)
  if (!existsSync(join(dataDir, FOLDER))) return null
  // Needs no right to read the file: root may have written it.
  return (existsSync(file) ? Math.round(statSync(file).mtimeMs) : 0) as Milliseconds
}
