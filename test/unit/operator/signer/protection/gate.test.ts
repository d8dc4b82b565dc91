import assert from 'node:assert/strict'
import { statSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { describe, it, type TestContext } from 'node:test'
import type { Epoch, PublicKey, Slot } from '#common/ids.ts'
import { createDatabase, openDatabase, type ProtectionDatabase } from '#operator/signer/protection/database.ts'
import { openGate } from '#operator/signer/protection/gate.ts'
import { createSlashingProtection } from '#operator/signer/protection/slashing-protection.ts'
import { createTempDir, filledRoot, openTestDatabase } from '#test/support/operator/signer.ts'

const SLOTS_PER_DAY = 7_200
const DIGEST = filledRoot(1)
const OTHER_DIGEST = filledRoot(2)

/** Identifies a duty's consensus message. The gate lets only one digest be signed for each identity. */
const prepareIn = (slot: number) => ({
  domain: 'QbftMessage',
  instance: `1/${slot}/1`,
  round: 1,
  type: 'prepare',
  slot: slot as Slot,
})
/** A ceremony's messages have no slot. */
const CEREMONY_PREPARE = { domain: 'QbftMessage', instance: '1/5/4', round: 1, type: 'prepare' }

const nothingLost = { lost: { slot: -1, sourceEpoch: -1, targetEpoch: -1 }, coversSlot: () => true }
const createGate = (database: ProtectionDatabase) => openGate(database, nothingLost)

/** Opens a gate, and records `DIGEST` in each of the slots. It prunes after each, as the signer does. */
function recordAndPrune(database: ProtectionDatabase, slots: readonly number[]) {
  const gate = createGate(database)

  for (const slot of slots) {
    gate.checkAndRecord(prepareIn(slot), DIGEST)
    gate.prune(slot as Slot)
  }

  return gate
}

const range = (first: number, last: number) => Array.from({ length: last - first + 1 }, (_, i) => first + i)

describe('openGate', () => {
  for (const slot of [7, 8, 9]) {
    it(`refuses a second digest in slot ${slot} after slots were recorded out of order`, (test) => {
      const gate = createGate(openTestDatabase(test))
      for (const recorded of [9, 7, 8, 9, 7]) gate.checkAndRecord(prepareIn(recorded), DIGEST)

      assert.throws(() => gate.checkAndRecord(prepareIn(slot), OTHER_DIGEST), { code: 'CONFLICTING_MESSAGE' })
    })
  }

  it('lists the messages of one instance, with their bodies', (test) => {
    const gate = createGate(openTestDatabase(test))
    for (const slot of [9, 8, 9]) gate.checkAndRecord(prepareIn(slot), DIGEST)
    gate.checkAndRecord({ ...prepareIn(9), type: 'commit' }, OTHER_DIGEST, Uint8Array.of(1))

    const listed = gate.listSigned(prepareIn(9)).map(({ type, body }) => ({ type, body: [...body] }))

    assert.deepEqual(listed, [
      { type: 'commit', body: [1] },
      { type: 'prepare', body: [] },
    ])
  })

  it('lists nothing for a slot after its latest record', (test) => {
    const gate = createGate(openTestDatabase(test))
    gate.checkAndRecord(prepareIn(9), DIGEST)

    assert.deepEqual(gate.listSigned(prepareIn(10)), [])
  })

  it('refuses a second digest after a restart', (test) => {
    const database = openTestDatabase(test)
    createGate(database).checkAndRecord(prepareIn(9), DIGEST)

    const restarted = createGate(database)

    assert.throws(() => restarted.checkAndRecord(prepareIn(9), OTHER_DIGEST), { code: 'CONFLICTING_MESSAGE' })
  })

  it('forgets a record whose transaction was rolled back', (test) => {
    const database = openTestDatabase(test)
    const gate = createGate(database)
    gate.checkAndRecord(prepareIn(9), DIGEST)

    const transaction = () =>
      database.record(() => {
        gate.checkAndRecord(prepareIn(12), DIGEST)
        throw new Error('the step failed')
      })
    assert.throws(transaction, { code: 'CANNOT_WRITE', message: /the step failed/ })

    assert.deepEqual(gate.listSigned(prepareIn(12)), [])
    assert.doesNotThrow(() => gate.checkAndRecord(prepareIn(12), OTHER_DIGEST))
    assert.doesNotThrow(() => gate.checkAndRecord(prepareIn(11), OTHER_DIGEST))
  })
})

describe('the gate’s pruning', () => {
  describe('of slots 10 to 60, one day after slot 20', () => {
    function pruneAndRestart(test: TestContext) {
      const database = openTestDatabase(test)
      createGate(database).checkAndRecord(CEREMONY_PREPARE, DIGEST)
      recordAndPrune(database, [...range(10, 60), SLOTS_PER_DAY + 20])
      return createGate(database)
    }

    for (const slot of [1, 10, 20]) {
      it(`refuses slot ${slot} after a restart, because it no longer knows what it signed there`, (test) => {
        const gate = pruneAndRestart(test)

        assert.deepEqual(gate.listSigned(prepareIn(slot)), [])
        assert.throws(() => gate.checkAndRecord(prepareIn(slot), DIGEST), { code: 'RECORDS_LOST' })
      })
    }

    it('keeps the record of slot 21, which is less than a day old', (test) => {
      const gate = pruneAndRestart(test)

      assert.doesNotThrow(() => gate.checkAndRecord(prepareIn(21), DIGEST))
      assert.throws(() => gate.checkAndRecord(prepareIn(21), OTHER_DIGEST), { code: 'CONFLICTING_MESSAGE' })
    })

    it('keeps the records of ceremonies', (test) => {
      const gate = pruneAndRestart(test)

      assert.throws(() => gate.checkAndRecord(CEREMONY_PREPARE, OTHER_DIGEST), { code: 'CONFLICTING_MESSAGE' })
    })
  })

  it('does not block upcoming slots after a wrong clock has signed three days ahead', (test) => {
    const gate = recordAndPrune(openTestDatabase(test), [...range(10, 40), 3 * SLOTS_PER_DAY])

    const continueWithCorrectClock = () => {
      for (const slot of range(41, 200)) {
        gate.prune(slot as Slot)
        gate.checkAndRecord(prepareIn(slot), DIGEST)
      }
    }

    assert.doesNotThrow(continueWithCorrectClock)
  })

  it('keeps the database from growing after the first days', (test) => {
    const database = openTestDatabase(test)
    const runDay = (day: number) => recordAndPrune(database, range((day - 1) * SLOTS_PER_DAY + 1, day * SLOTS_PER_DAY))
    const countPages = () => Number(database.prepare('PRAGMA page_count').get()?.page_count)
    runDay(1)
    runDay(2)
    const pagesBefore = countPages()

    runDay(3)

    assert.ok(pagesBefore > 100, `only ${pagesBefore} pages after two days`)
    assert.ok(countPages() <= pagesBefore * 1.05, `grew from ${pagesBefore} to ${countPages()} pages`)
  })

  it('removes only the 32 oldest slots of a backlog in one call', (test) => {
    const database = openTestDatabase(test)

    // Only the call for the last slot finds records that are a day old.
    const gate = recordAndPrune(database, [...range(10, 200), SLOTS_PER_DAY + 300])

    assert.equal(gate.listSigned(prepareIn(10 + 31)).length, 0)
    assert.equal(gate.listSigned(prepareIn(10 + 32)).length, 1)
  })

  it('clears a backlog over several calls, without touching the current slot', (test) => {
    const currentSlot = SLOTS_PER_DAY + 300
    const gate = recordAndPrune(openTestDatabase(test), [...range(10, 200), currentSlot])

    for (let call = 0; call < 10; call++) gate.prune(currentSlot as Slot)

    assert.equal(gate.listSigned(prepareIn(200)).length, 0)
    assert.equal(gate.listSigned(prepareIn(currentSlot)).length, 1)
  })
})

describe('the slashing protection database', () => {
  function createDatabaseFile(test: TestContext): string {
    const path = join(createTempDir(test), 'protection.sqlite')
    createDatabase(path, 'test')
    return path
  }

  // SQLite commits to a write-ahead log. A checkpoint moves the log into the main file, which takes time.
  function openWithSizes(test: TestContext) {
    const path = createDatabaseFile(test)
    const database = openDatabase(path, 'test')
    test.after(() => database.close())

    const gate = createGate(database)
    return {
      database,
      recordSlots(first: number, last: number): void {
        for (const slot of range(first, last)) gate.checkAndRecord(prepareIn(slot), DIGEST)
      },
      getMainFileSize: () => statSync(path).size,
      getLogSize: () => statSync(`${path}-wal`).size,
    }
  }

  it('is checkpointed only on request, not by a commit', (test) => {
    const { database, recordSlots, getMainFileSize } = openWithSizes(test)
    const initialSize = getMainFileSize()

    recordSlots(1, 2_000)
    assert.equal(getMainFileSize(), initialSize)

    database.checkpointIfDue()
    assert.ok(getMainFileSize() > initialSize)
  })

  it('reuses its write-ahead log after a checkpoint', (test) => {
    const { database, recordSlots, getLogSize } = openWithSizes(test)
    recordSlots(1, 2_000)
    const logSize = getLogSize()

    database.checkpointIfDue()
    recordSlots(2_001, 2_200)

    assert.equal(getLogSize(), logSize)
  })

  const signed = { publicKey: '0xaa' as PublicKey, signingRoot: DIGEST }
  const openProtection = (database: ProtectionDatabase) =>
    createSlashingProtection(database, { coversAttestation: () => true })

  // A repeat writes nothing, but relies on a record that may not have reached the disk.
  for (const [kind, record] of Object.entries<(database: ProtectionDatabase) => unknown>({
    message: (database) => createGate(database).checkAndRecord(prepareIn(9), DIGEST),
    attestation: (database) =>
      openProtection(database).recordAttestation({ ...signed, sourceEpoch: 1 as Epoch, targetEpoch: 2 as Epoch }),
    block: (database) => openProtection(database).recordBlock({ ...signed, slot: 5 as Slot }),
  })) {
    it(`refuses even a repeated ${kind} once the disk has failed`, (test) => {
      const database = openTestDatabase(test)
      record(database)

      const failed = { ...database, assertDiskHealthy: () => assert.fail('the disk has failed') }

      assert.throws(() => record(failed), /the disk has failed/)
    })
  }

  it('does not open with an unknown schema version', (test) => {
    const path = createDatabaseFile(test)
    const sqlite = new DatabaseSync(path)
    sqlite.exec('PRAGMA user_version = 1')
    sqlite.close()

    assert.throws(() => openDatabase(path, 'test'), { code: 'BAD_FILE', message: /version 1\b/ })
  })
})
