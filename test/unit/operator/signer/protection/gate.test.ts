import assert from 'node:assert/strict'
import { statSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { describe, it, type TestContext } from 'node:test'
import type { Epoch, PublicKey, Slot } from '#common/ids.ts'
import { createDatabase, openDatabase, type ProtectionDatabase } from '#operator/signer/protection/database.ts'
import { openGate } from '#operator/signer/protection/gate.ts'
import { createSlashingProtection } from '#operator/signer/protection/slashing-protection.ts'
import { createTempDir, filledRoot, openTestDatabase, withCode } from '#test/support/operator/signer.ts'

const DAY = 7_200
const nothingLost = { lost: { slot: -1, sourceEpoch: -1, targetEpoch: -1 }, coversSlot: () => true }
const at = (slot: number, type = 'prepare') => ({
  domain: 'QbftMessage',
  instance: `1/${slot}/1`,
  round: 1,
  type,
  slot: slot as Slot,
})
const ceremony = { domain: 'QbftMessage', instance: '1/5/4', round: 1, type: 'prepare' }

const createGate = (database: ProtectionDatabase) => openGate(database, nothingLost)

/** Signs one message in each of the slots, and prunes after each as a node does. */
function runGate(database: ProtectionDatabase, slots: readonly number[]) {
  const gate = createGate(database)

  for (const slot of slots) {
    gate.checkAndRecord(at(slot), filledRoot(1))
    gate.prune(slot as Slot)
  }

  return gate
}

const range = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, i) => from + i)

describe('openGate', () => {
  it('accepts one digest for each key, in whatever order the slots come', (test) => {
    const gate = createGate(openTestDatabase(test))
    for (const slot of [9, 7, 8, 9, 7]) gate.checkAndRecord(at(slot), filledRoot(1))
    for (const slot of [7, 8, 9])
      assert.throws(() => gate.checkAndRecord(at(slot), filledRoot(2)), withCode('CONFLICTING_MESSAGE'))
    gate.checkAndRecord(at(9, 'commit'), filledRoot(2), new Uint8Array([1]))
    assert.deepEqual(
      gate.listSigned(at(9)).map(({ type, body }) => [type, body.length]),
      [
        ['commit', 1],
        ['prepare', 0],
      ],
    )
    assert.deepEqual(gate.listSigned(at(10)), [])
  })

  it('loads the existing records when it opens, also after a failed write', (test) => {
    const database = openTestDatabase(test)
    createGate(database).checkAndRecord(at(9), filledRoot(1))

    const gate = createGate(database)
    assert.throws(() => gate.checkAndRecord(at(9), filledRoot(2)), withCode('CONFLICTING_MESSAGE'))

    const failing = (): unknown =>
      database.record(() => {
        gate.checkAndRecord(at(12), filledRoot(1))
        throw new Error('the step failed')
      })
    assert.throws(failing, { code: 'CANNOT_WRITE', message: /the step failed/ })
    assert.deepEqual(gate.listSigned(at(12)), [])

    gate.checkAndRecord(at(12), filledRoot(2))
    gate.checkAndRecord(at(11), filledRoot(2))
  })

  it('prunes duties after a day and refuses their slots from then on, also after a restart, but keeps ceremonies', (test) => {
    const database = openTestDatabase(test)
    createGate(database).checkAndRecord(ceremony, filledRoot(1))
    runGate(database, [...range(10, 60), DAY + 20])

    for (const gate of [createGate(database), createGate(database)]) {
      for (const slot of [1, 10, 20]) {
        assert.deepEqual(gate.listSigned(at(slot)), [])
        assert.throws(() => gate.checkAndRecord(at(slot), filledRoot(1)), withCode('RECORDS_LOST'))
      }

      gate.checkAndRecord(at(21), filledRoot(1))
      assert.throws(() => gate.checkAndRecord(at(21), filledRoot(2)), withCode('CONFLICTING_MESSAGE'))
      assert.throws(() => gate.checkAndRecord(ceremony, filledRoot(2)), withCode('CONFLICTING_MESSAGE'))
    }
  })

  it('never prunes future slots, even if a wrong clock made it sign far ahead', (test) => {
    const gate = runGate(openTestDatabase(test), [...range(10, 40), 3 * DAY])

    for (const slot of range(41, 200)) {
      gate.prune(slot as Slot)
      gate.checkAndRecord(at(slot), filledRoot(1))
    }
  })

  it('keeps the database from growing after the first day', (test) => {
    const database = openTestDatabase(test)
    const [, second = 0, third = 0] = [0, 1, 2].map((day) => {
      runGate(database, range(day * DAY + 1, (day + 1) * DAY))
      return Number(database.prepare('PRAGMA page_count').get()?.page_count)
    })
    assert.ok(second > 100 && third <= second * 1.05, `${second} pages after two days, ${third} after three`)
  })

  it('prunes in small batches, and keeps up', (test) => {
    const database = openTestDatabase(test)
    const gate = runGate(database, [...range(10, 200), DAY + 300])
    assert.equal(gate.listSigned(at(41)).length, 0)
    assert.equal(gate.listSigned(at(42)).length, 1)
    for (let i = 0; i < 10; i++) gate.prune((DAY + 300) as Slot)
    assert.equal(gate.listSigned(at(200)).length, 0)
    assert.equal(gate.listSigned(at(DAY + 300)).length, 1)
  })
})

describe('the database of slashing protection records', () => {
  const createDatabaseFile = (test: TestContext): string => {
    const path = join(createTempDir(test), 'protection.sqlite')
    createDatabase(path, 'test')
    return path
  }

  it('is checkpointed on request, and not by an arbitrary commit', (test) => {
    const path = createDatabaseFile(test)
    const database = openDatabase(path, 'test')
    test.after(() => database.close())

    const gate = createGate(database)
    const size = statSync(path).size
    for (const slot of range(1, 2_000)) gate.checkAndRecord(at(slot), filledRoot(1))
    assert.equal(statSync(path).size, size)

    const logged = statSync(`${path}-wal`).size
    database.checkpointIfDue()
    assert.ok(statSync(path).size > size)
    for (const slot of range(2_001, 2_200)) gate.checkAndRecord(at(slot), filledRoot(1))
    assert.equal(statSync(`${path}-wal`).size, logged)
  })

  it('refuses even a repeated message once the disk has failed', (test) => {
    const database = openTestDatabase(test)
    const failing = { ...database, assertDiskHealthy: () => assert.fail('the disk has failed') }
    const gate = createGate(failing)
    gate.checkAndRecord(at(9), filledRoot(1))
    assert.throws(() => gate.checkAndRecord(at(9), filledRoot(1)), /the disk has failed/)

    const protection = createSlashingProtection(failing, { coversAttestation: () => true })
    const attestation = {
      publicKey: '0xaa' as PublicKey,
      sourceEpoch: 1 as Epoch,
      targetEpoch: 2 as Epoch,
      signingRoot: filledRoot(1),
    }
    const block = { publicKey: '0xaa' as PublicKey, slot: 5 as Slot, signingRoot: filledRoot(1) }
    protection.recordAttestation(attestation)
    protection.recordBlock(block)
    assert.throws(() => protection.recordAttestation(attestation), /the disk has failed/)
    assert.throws(() => protection.recordBlock(block), /the disk has failed/)
  })

  it('throws if it has an unknown schema version', (test) => {
    const path = createDatabaseFile(test)
    const other = new DatabaseSync(path)
    other.exec('PRAGMA user_version = 1')
    other.close()
    assert.throws(() => openDatabase(path, 'test'), { code: 'BAD_FILE', message: /version 1\b/ })
  })
})
