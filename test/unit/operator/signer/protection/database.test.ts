import assert from 'node:assert/strict'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { StatementSync } from 'node:sqlite'
import { describe, it, type TestContext } from 'node:test'
import type { Epoch, PublicKey, Slot } from '#common/ids.ts'
import {
  COMMITS_PER_CHECKPOINT,
  createDatabase,
  type ProtectionDatabase,
} from '#operator/signer/protection/database.ts'
import { openGate } from '#operator/signer/protection/gate.ts'
import { openReservations } from '#operator/signer/protection/reservations.ts'
import { createSlashingProtection } from '#operator/signer/protection/slashing-protection.ts'
import { createTempDir, filledRoot, openTestDatabase } from '#test/support/operator/signer.ts'

const signed = { publicKey: `0x${'aa'.repeat(48)}` as PublicKey, signingRoot: filledRoot(1) }

/** Returns a function for each kind of record, which takes its slot or target epoch. */
function createWriters(database: ProtectionDatabase) {
  const reservations = openReservations(database, undefined)
  const protection = createSlashingProtection(database, reservations)
  const gate = openGate(database, reservations)
  const message = { domain: 'test', instance: 'test', round: 1, type: 'prepare' } as const
  return {
    block: (slot: number) => protection.recordBlock({ ...signed, slot: slot as Slot }),
    attestation: (target: number) =>
      protection.recordAttestation({ ...signed, sourceEpoch: 0 as Epoch, targetEpoch: target as Epoch }),
    message: (slot: number) => gate.checkAndRecord({ ...message, slot: slot as Slot }, signed.signingRoot),
  }
}

function fail(): never {
  throw Object.assign(new Error('input/output error'), { code: 'EIO' })
}

/** Replaces a function of `node:fs` while `run` runs. */
function withFs<T>(
  test: TestContext,
  name: 'fdatasyncSync' | 'openSync',
  fake: (path: string, flags: string) => number,
  run: () => T,
): T {
  const { mock } = test.mock.method(fs, name, fake)
  syncBuiltinESMExports()

  try {
    return run()
  } finally {
    mock.restore()
    syncBuiltinESMExports()
  }
}

// The kernel reports a failed write only once, so a later fsync succeeds although the record is not on the disk.
describe('the slashing protection records after one disk error', () => {
  for (const kind of ['block', 'attestation', 'message'] as const) {
    it(`refuse the ${kind} whose fsync has failed, its repetition and the next one`, async (test) => {
      const database = openTestDatabase(test)
      const write = createWriters(database)[kind]
      assert.throws(() => withFs(test, 'fdatasyncSync', fail, () => write(1)), { code: 'CANNOT_WRITE' })
      for (const slot of [1, 2]) assert.throws(() => write(slot), { code: 'CANNOT_WRITE' })
      await assert.rejects(async () => database.flush(), { code: 'CANNOT_WRITE' })
    })
  }

  it('fail a flush that was already running', async (test) => {
    const database = openTestDatabase(test)
    database.record(() => {}, 'written')

    const flushing = database.flush()
    assert.throws(() => withFs(test, 'fdatasyncSync', fail, () => database.record(() => {})))
    await assert.rejects(async () => flushing, { code: 'CANNOT_WRITE' })
  })

  it('refuse all records after a failed flush', async (test) => {
    const { openSync } = fs
    // A device cannot be synced.
    const openDevice = (path: string, flags: string) => openSync(path.endsWith('-wal') ? '/dev/null' : path, flags)
    const database = withFs(test, 'openSync', openDevice, () => openTestDatabase(test))
    database.record(() => {}, 'written')
    await assert.rejects(async () => database.flush(), { code: 'CANNOT_WRITE' })
    assert.throws(() => database.record(() => {}, 'written'), { code: 'CANNOT_WRITE' })
  })

  it('refuse all records after a failed checkpoint', async (test) => {
    const database = openTestDatabase(test)
    for (let count = 0; count < COMMITS_PER_CHECKPOINT; count++) database.record(() => {}, 'written')
    await database.flush()
    test.mock.method(StatementSync.prototype, 'get', fail, { times: 1 })
    assert.throws(() => database.checkpointIfDue(), { code: 'CANNOT_WRITE' })
    assert.throws(() => database.record(() => {}), { code: 'CANNOT_WRITE' })
    await assert.rejects(async () => database.flush(), { code: 'CANNOT_WRITE' })
  })
})

it('the slashing protection records refuse a slot or an epoch that is no safe integer', (test) => {
  const database = openTestDatabase(test)
  const reservations = openReservations(database, 'boot')
  const writers = [
    ...Object.values(createWriters(database)),
    (slot: number) => reservations.reserveSlots({ slot: slot as Slot }),
    (slot: number) => reservations.markLost({ slot: slot as Slot }),
    (slot: number) => reservations.recordHeartbeat(slot as Slot),
  ]
  for (const write of writers)
    for (const value of [1.5, Number.NaN, 2 ** 53]) assert.throws(() => write(value), { code: 'BAD_VALUE' })
})

it('createDatabase refuses to replace a file', (test) => {
  const path = join(createTempDir(test), 'protection.sqlite')
  createDatabase(path, 'first')
  assert.throws(() => createDatabase(path, 'second'), { code: 'KEYS_EXIST' })
})
