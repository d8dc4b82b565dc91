import { mkdirSync, statSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { getErrorMessage, OpenPoolsError } from '#common/errors.ts'
import { describeFileError } from '#ethereum/keys/file-errors.ts'
import { getSqliteErrorCode, isCorruptionError, SQLITE_BUSY } from '#operator/sqlite/errors.ts'

/**
 * Says why a directory cannot be locked.
 * - DATA_DIR_IN_USE: another process is using the directory
 * - CANNOT_LOCK: the directory cannot be written, or its file system has no locks
 */
class DataDirLockError extends OpenPoolsError<'DATA_DIR_IN_USE' | 'CANNOT_LOCK'> {}

/**
 * Locks a directory until `release` is called or this process ends. Node has no file locks, so it holds an exclusive
 * SQLite transaction on an empty file.
 * @throws DataDirLockError
 */
export function lockDataDir(dataDir: string): { readonly release: () => void } {
  const file = join(dataDir, '.lock')

  try {
    mkdirSync(dataDir, { recursive: true, mode: 0o700 })

    const db = lockFile(file)
    return { release: () => db.close() }
  } catch (error) {
    const isBusy = getSqliteErrorCode(error) === SQLITE_BUSY
    const message = isBusy
      ? `another process is using the directory ${dataDir}: stop it first`
      : `cannot lock the directory ${dataDir}: ${describeFileError(error) ?? getErrorMessage(error)}`
    throw new DataDirLockError(isBusy ? 'DATA_DIR_IN_USE' : 'CANNOT_LOCK', message, { dataDir }, { cause: error })
  }
}

function lockFile(file: string): DatabaseSync {
  const db = new DatabaseSync(file)

  try {
    db.exec('PRAGMA busy_timeout = 0; PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE')
    return db
  } catch (error) {
    db.close()
    if (!isCorruptionError(error) || statSync(file).size === 0) throw error
    // Nothing is ever written to this file, so any content is disk corruption and can be discarded.
    truncateSync(file)
    return lockFile(file)
  }
}
