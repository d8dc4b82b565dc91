import type { DatabaseSync } from 'node:sqlite'

/** The schema migrations of a database. `first` is the oldest version that a release has written. */
export type Migrations = {
  readonly first: number
  /** The SQL that leads from each version to the next. Never change a step that was released. */
  readonly steps: readonly string[]
}

/**
 * Migrates a database to the newest schema version, each step in its own transaction. Returns false, and changes
 * nothing, if its version is unknown (too old, or from a newer release).
 */
export function migrate(database: DatabaseSync, { first, steps }: Migrations): boolean {
  const version = getSchemaVersion(database)
  if (version < first || version > first + steps.length) return false

  try {
    for (const [index, step] of steps.entries()) {
      if (first + index >= version)
        database.exec(`BEGIN IMMEDIATE; ${step}; PRAGMA user_version = ${first + index + 1}; COMMIT`)
    }

    return true
  } catch (error) {
    // After some errors, such as a full disk, SQLite has already rolled back.
    if (database.isTransaction) database.exec('ROLLBACK')
    throw error
  }
}

export const getSchemaVersion = (database: DatabaseSync): number =>
  Number(database.prepare('PRAGMA user_version').get()?.user_version)
