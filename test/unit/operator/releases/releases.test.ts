import assert from 'node:assert/strict'
import { cpSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { describe, it, type TestContext } from 'node:test'
import { fileURLToPath } from 'node:url'
import { openStore } from '#operator/adapters/store/sqlite.ts'
import { STATE_FILE } from '#operator/app/config.ts'
import { getSchemaVersion, migrate } from '#operator/sqlite/migrate.ts'
import { createTempDir } from '#test/support/operator/signer.ts'
import { assertKnown, assertTombstoneKnown, createDataDir } from './data-dir.ts'
import {
  assertBoundsKnown,
  assertKeysKnown,
  assertSettingsKnown,
  createOperatorFiles,
  getDataDir,
  PRODUCER_NUMBERS,
  restoreOperatorFiles,
} from './operator-files.ts'
import { STATE_CHECKS } from './state.ts'

/** Data directories, made by each release. `make.ts` adds the one of this release. */
const RELEASES = fileURLToPath(new URL('../../../vectors/releases', import.meta.url))
const listReleasesSince = (first: string): readonly string[] =>
  readdirSync(RELEASES).filter((release) => release.localeCompare(first, 'en', { numeric: true }) >= 0)

describe('this release', () => {
  for (const release of readdirSync(RELEASES)) {
    it(`opens the data directory of release ${release}`, async (test) => {
      const dataDir = createTempDir(test)
      cpSync(join(RELEASES, release), dataDir, { recursive: true })
      await assertKnown(dataDir)
    })
  }

  for (const release of listReleasesSince('0.7.7')) {
    it(`reads the tombstone of release ${release}`, async (test) => {
      const dataDir = createTempDir(test)
      cpSync(join(RELEASES, release), dataDir, { recursive: true })
      // Opening the directory must not remove the tombstone.
      await assertKnown(dataDir)

      assertTombstoneKnown(dataDir)
    })
  }

  it('opens a data directory that it has created itself', async (test) => {
    const dataDir = createTempDir(test)
    await createDataDir(dataDir)
    await assertKnown(dataDir)
  })
})

for (const release of [...listReleasesSince('0.8.0'), undefined]) {
  describe(`an operator’s files, written by ${release ?? 'this release'}`, () => {
    async function prepare(test: TestContext): Promise<string> {
      const dir = createTempDir(test)
      if (release === undefined) await createOperatorFiles(dir)
      else cpSync(join(RELEASES, release, 'operator'), dir, { recursive: true })
      return dir
    }

    it('keep the settings, the password and the access key', async (test) => assertSettingsKnown(await prepare(test)))

    for (const number of PRODUCER_NUMBERS) {
      it(`keep the keys and the share of producer ${number}`, async (test) =>
        assertKeysKnown(await prepare(test), number))

      it(`keep the chain state and the bounds of producer ${number}`, async (test) =>
        assertBoundsKnown(await prepare(test), number))

      it(`have a backup that restores producer ${number}`, async (test) => {
        const dir = await prepare(test)
        await assertKeysKnown(dir, number, await restoreOperatorFiles(dir))
      })
    }

    for (const [namespace, check] of Object.entries(STATE_CHECKS)) {
      it(`keep the namespace ${namespace} of ${STATE_FILE}`, async (test) => {
        const store = openStore(join(getDataDir(await prepare(test)), STATE_FILE))
        await check(store).finally(() => store.close())
      })
    }
  })
}

describe('migrate', () => {
  const steps = ['CREATE TABLE first (a TEXT)', 'ALTER TABLE first ADD COLUMN b TEXT', 'UPDATE first SET b = upper(a)']
  const readValues = (database: DatabaseSync) => database.prepare('SELECT * FROM first').all()

  it('applies all steps that a database lacks', () => {
    const database = new DatabaseSync(':memory:')
    assert.ok(migrate(database, { first: 0, steps: steps.slice(0, 1) }))

    database.exec("INSERT INTO first VALUES ('x')")
    assert.ok(migrate(database, { first: 0, steps }))
    assert.ok(migrate(database, { first: 0, steps }))
    assert.deepEqual(
      readValues(database).map((row) => ({ ...row })),
      [{ a: 'x', b: 'X' }],
    )
    assert.equal(getSchemaVersion(database), 3)
  })

  it('leaves a database alone that is newer, or older than the first release', () => {
    const database = new DatabaseSync(':memory:')

    for (const version of [1, 6]) {
      database.exec(`PRAGMA user_version = ${version}`)
      assert.equal(migrate(database, { first: 2, steps }), false)
      assert.equal(getSchemaVersion(database), version)
    }
  })

  it('applies a step completely or not at all', () => {
    const database = new DatabaseSync(':memory:')
    const broken = [...steps.slice(0, 1), "INSERT INTO first VALUES ('half'); SELECT nonsense"]
    assert.throws(() => migrate(database, { first: 0, steps: broken }), { code: 'ERR_SQLITE_ERROR' })
    assert.equal(getSchemaVersion(database), 1)
    assert.deepEqual(readValues(database), [])
  })
})
