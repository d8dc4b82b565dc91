import { chmodSync, closeSync, existsSync, mkdirSync, openSync, renameSync } from 'node:fs'
import { dirname } from 'node:path'
import { DatabaseSync, type SQLInputValue, type StatementSync } from 'node:sqlite'
import { getErrorMessage, OpenPoolsError } from '#common/errors.ts'
import type { Log } from '#common/log.ts'
import type { Store } from '#common/store.ts'
import { describeFileError } from '#ethereum/keys/file-errors.ts'
import { resolveSymlink } from '#ethereum/keys/real-path.ts'
import { getSqliteErrorCode, isCorruptionError, SQLITE_FULL } from '#operator/sqlite/errors.ts'
import { getSchemaVersion, type Migrations, migrate } from '#operator/sqlite/migrate.ts'

/** The size limit of the database. An operator that reaches it has a bug. */
const MAX_FILE_BYTES = 2 ** 34
const MAX_VALUE_BYTES = 64 << 20
const MAX_KEY_LENGTH = 512
const LIST_LIMIT = 10_000
const VERSIONS: Migrations = {
  first: 0,
  steps: [
    `CREATE TABLE texts (space TEXT, key TEXT, value TEXT NOT NULL, PRIMARY KEY (space, key)) WITHOUT ROWID, STRICT;
    CREATE TABLE bytes (space TEXT, key TEXT, value BLOB NOT NULL, PRIMARY KEY (space, key)) STRICT`,
  ],
}

/**
 * Says why the store of derived data cannot be used.
 * - CANNOT_OPEN: the file cannot be opened
 * - DAMAGED: the file is no whole database, or a value that begins like JSON is none
 * - WRONG_VERSION: a newer version of this program wrote the file
 * - TOO_LARGE: a key, a value or the whole store is larger than allowed
 * - FAILED: the disk or the file failed
 */
export class StoreError extends OpenPoolsError<'CANNOT_OPEN' | 'DAMAGED' | 'WRONG_VERSION' | 'TOO_LARGE' | 'FAILED'> {}

export type SqliteStore = Store & { close(): void }

/**
 * Opens a store whose content can be derived again. A damaged file is renamed to `*.broken`, and an empty store is
 * created.
 * @throws StoreError
 */
export function openDerivedStore({ path, log }: { readonly path: string; readonly log: Log }): SqliteStore {
  try {
    return openStore(path)
  } catch (error) {
    if (!(error instanceof StoreError) || error.code !== 'DAMAGED') throw error

    const file = resolveSymlink(path)
    const aside = `${file}.broken`
    log.warn('the store is damaged: setting it aside and rebuilding it', {
      path,
      aside,
      reason: error.message,
    })
    // Move the write-ahead log too, or SQLite would apply it to the new file.
    for (const part of ['-wal', '-shm', ''])
      if (existsSync(`${file}${part}`)) renameSync(`${file}${part}`, `${aside}${part}`)
    return openStore(path)
  }
}

/**
 * Opens a store in one SQLite file. Each change is on disk when it returns.
 * @throws StoreError
 */
export function openStore(path: string): SqliteStore {
  const db = open(path)
  const statements = prepare(db)
  const run = <T>(action: () => T): T => withStoreErrors(path, action)

  return {
    get(space, key) {
      return run(() => statements.get.get(space, key))?.value as string | undefined
    },
    put(space, key, value) {
      assertSize(key, Buffer.byteLength(value))
      run(() => statements.put.run(space, key, value))
    },
    delete(space, key) {
      run(() => statements.delete.run(space, key))
    },
    list(space, limit = LIST_LIMIT) {
      const rows = run(() => statements.list.all(space, limit))
      return rows.map(({ key, value }) => [String(key), String(value)] as const)
    },
    transaction(change) {
      // A nested transaction is part of the outer one.
      if (db.isTransaction) return change()
      run(() => db.exec('BEGIN IMMEDIATE'))

      try {
        const result = change()
        run(() => db.exec('COMMIT'))
        return result
      } catch (error) {
        // On a full disk, SQLite may have rolled back by itself.
        if (db.isTransaction) db.exec('ROLLBACK')
        throw error
      }
    },
    close() {
      db.close()
    },
  }
}

function open(path: string): DatabaseSync {
  let db: DatabaseSync | undefined

  try {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
    closeSync(openSync(path, 'a', 0o600))
    chmodSync(path, 0o600)
    db = new DatabaseSync(path)
    db.exec(
      'PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA busy_timeout = 2000; PRAGMA journal_size_limit = 8388608',
    )
    db.exec('PRAGMA cache_size = -4096')
    assertIntact(db, path)

    if (!migrate(db, VERSIONS)) {
      const version = getSchemaVersion(db)
      const message = `expected a store of a version up to ${VERSIONS.steps.length} in ${path}, got ${version}: run the release that made it, or a newer one`
      throw new StoreError('WRONG_VERSION', message, { path, version })
    }

    assertValidJson(db, path)

    const pageSize = Number(db.prepare('PRAGMA page_size').get()?.page_size)
    db.exec(`PRAGMA max_page_count = ${Math.floor(MAX_FILE_BYTES / pageSize)}`)
    return db
  } catch (error) {
    db?.close()
    if (error instanceof StoreError) throw error

    const code = isCorruptionError(error) ? 'DAMAGED' : 'CANNOT_OPEN'
    const reason = describeFileError(error) ?? getErrorMessage(error)
    throw new StoreError(code, `cannot open the store ${path}: ${reason}`, { path }, { cause: error })
  }
}

/** Checks the whole file now, so that damage does not surface in the middle of a duty. Takes a second for 300 MB. */
function assertIntact(db: DatabaseSync, path: string): void {
  const found = db.prepare('PRAGMA quick_check(1)').get()?.quick_check
  if (found !== 'ok') throw new StoreError('DAMAGED', `the store ${path} is damaged: ${String(found)}`, { path })
}

/**
 * SQLite checks the structure of its pages, but not the values in them. Without this, a record that has lost a sector
 * would fail to parse at every start.
 */
function assertValidJson(db: DatabaseSync, path: string): void {
  const row = db.prepare("SELECT space FROM texts WHERE value GLOB '[[{]*' AND NOT json_valid(value) LIMIT 1").get()
  if (row !== undefined)
    throw new StoreError('DAMAGED', `the store ${path} has a damaged record in ${String(row.space)}`, { path })
}

type Statement = Omit<StatementSync, 'get' | 'all'> & {
  get(...values: SQLInputValue[]): Record<string, unknown> | undefined
  all(...values: SQLInputValue[]): Record<string, unknown>[]
}

function prepare(db: DatabaseSync) {
  const statement = (sql: string): Statement => db.prepare(sql) as Statement
  return {
    get: statement('SELECT value FROM texts WHERE space = ? AND key = ?'),
    put: statement('INSERT INTO texts VALUES (?, ?, ?) ON CONFLICT DO UPDATE SET value = excluded.value'),
    delete: statement('DELETE FROM texts WHERE space = ? AND key = ?'),
    list: statement('SELECT key, value FROM texts WHERE space = ? ORDER BY key LIMIT ?'),
  }
}

function withStoreErrors<T>(path: string, action: () => T): T {
  try {
    return action()
  } catch (error) {
    // SQLite reports both a full disk and `max_page_count` as SQLITE_FULL.
    if (getSqliteErrorCode(error) === SQLITE_FULL)
      throw new StoreError('TOO_LARGE', `the store ${path}, or its disk, is full`, { path }, { cause: error })

    if (isCorruptionError(error)) {
      const message = `the store ${path} is damaged: restart the operator, which rebuilds it`
      throw new StoreError('DAMAGED', message, { path }, { cause: error })
    }

    throw new StoreError('FAILED', `the store ${path} failed: ${getErrorMessage(error)}`, { path }, { cause: error })
  }
}

function assertSize(key: string, bytes: number): void {
  if (key.length > MAX_KEY_LENGTH)
    throw new StoreError('TOO_LARGE', `expected a key of at most ${MAX_KEY_LENGTH} characters, got ${key.length}`)

  if (bytes > MAX_VALUE_BYTES) {
    throw new StoreError('TOO_LARGE', `expected a value of at most ${MAX_VALUE_BYTES} bytes, got ${bytes} for ${key}`, {
      key,
      bytes,
    })
  }
}
