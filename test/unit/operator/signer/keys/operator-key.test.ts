import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { describe, it } from 'node:test'
import { computeAddress, recoverAddress } from 'ethers'
import type { Epoch, Slot } from '#common/ids.ts'
import { toRoot } from '#common/parse.ts'
import { createOperatorKey, randomOperatorKey } from '#operator/signer/keys/operator-key.ts'
import { openSigner } from '#operator/signer/open.ts'
import type { ProtectionDatabase } from '#operator/signer/protection/database.ts'
import { openGate } from '#operator/signer/protection/gate.ts'
import { openReservations } from '#operator/signer/protection/reservations.ts'
import { filledRoot, newSigner, openTestDatabase, password, withCode } from '#test/support/operator/signer.ts'
import { fc } from '#test/support/properties.ts'

const signOnceKey = { domain: 'QbftMessage', instance: '1/2/3', round: 1, type: 'commit' } as const

function openKey(database: ProtectionDatabase, privateKey = randomOperatorKey(), boot = 'this boot') {
  const reservations = openReservations(database, boot)
  return createOperatorKey(privateKey, { database, reservations, gate: openGate(database, reservations) })
}

describe('createOperatorKey', () => {
  it('makes signatures that ecrecover resolves to its address', (test) => {
    const privateKey = randomOperatorKey()
    const key = openKey(openTestDatabase(test), privateKey)
    assert.equal(key.address, computeAddress(`0x${privateKey.toString('hex')}`).toLowerCase())

    let round = 0
    fc.assert(
      fc.property(fc.uint8Array({ minLength: 32, maxLength: 32 }), (bytes) => {
        const digest = toRoot(`0x${Buffer.from(bytes).toString('hex')}`)
        const signature = key.signOnce({ ...signOnceKey, round: round++ }, digest)
        assert.equal(recoverAddress(digest, signature).toLowerCase(), key.address)
      }),
      { numRuns: 20 },
    )
  })

  it('signs one digest for each key, repeats that signature, and refuses another digest', (test) => {
    const key = openKey(openTestDatabase(test))
    const first = key.signOnce(signOnceKey, filledRoot(1))
    assert.equal(key.signOnce(signOnceKey, filledRoot(1)), first)
    assert.throws(() => key.signOnce(signOnceKey, filledRoot(2)), withCode('CONFLICTING_MESSAGE'))

    for (const other of [{ domain: 'Dealing' }, { instance: '1/2/4' }, { round: 2 }, { type: 'prepare' }]) {
      key.signOnce({ ...signOnceKey, ...other }, filledRoot(2))
    }

    assert.throws(() => key.signOnce(signOnceKey, filledRoot(2)), withCode('CONFLICTING_MESSAGE'))
  })

  it('keeps all records of one transaction, or none of them', (test) => {
    const database = openTestDatabase(test)
    const key = openKey(database)
    const failing = (): unknown =>
      database.record(() => {
        key.signOnce(signOnceKey, filledRoot(1))
        database.record(() => database.prepare('INSERT INTO meta VALUES (?, ?)').run('id', 'twice'))
      })
    assert.throws(failing, withCode('CANNOT_WRITE'))
    assert.equal(key.listSigned(signOnceKey).length, 0)
  })

  it('keeps its records and their bodies across a restart', async (test) => {
    const { dataDir, signer } = await newSigner(test)
    const body = randomBytes(300)
    const signature = signer.inner.operatorKey.signOnce(signOnceKey, filledRoot(1), body)
    signer.inner.operatorKey.signOnce({ ...signOnceKey, type: 'prepare' }, filledRoot(3))
    signer.close()

    const reopened = await openSigner({ dataDir, password })
    test.after(() => reopened.close())
    assert.throws(
      () => reopened.inner.operatorKey.signOnce(signOnceKey, filledRoot(2)),
      withCode('CONFLICTING_MESSAGE'),
    )
    assert.equal(reopened.inner.operatorKey.signOnce(signOnceKey, filledRoot(1)), signature)

    const records = reopened.inner.operatorKey.listSigned(signOnceKey).toSorted((a, b) => a.type.localeCompare(b.type))
    assert.deepEqual(
      records.map(({ round, type, digest, body: recorded }) => ({ round, type, digest, body: Buffer.from(recorded) })),
      [
        { round: 1, type: 'commit', digest: filledRoot(1), body },
        { round: 1, type: 'prepare', digest: filledRoot(3), body: Buffer.alloc(0) },
      ],
    )
    assert.deepEqual(reopened.inner.operatorKey.listSigned({ ...signOnceKey, instance: 'another' }), [])
  })
})

describe('records without a slot', () => {
  it('are flushed asynchronously, and a synced record also flushes all earlier ones', async (test) => {
    const database = openTestDatabase(test)
    const key = openKey(database)
    assert.equal(key.flush(), undefined)

    const sign = (round: number): unknown => key.signOnce({ ...signOnceKey, round }, filledRoot(1))
    sign(1)

    const first = key.flush()
    sign(2)

    const second = key.flush()
    assert.ok(first !== undefined && second !== undefined)

    await first
    await second
    assert.equal(key.flush(), undefined)

    sign(1)
    assert.equal(key.flush(), undefined)

    sign(4)
    key.reserveSlots({ slot: 7 as Slot })
    assert.equal(key.flush(), undefined)
  })
})

describe('reserved slots', () => {
  const keyInSlot = (slot: number, round = 1) => ({
    ...signOnceKey,
    instance: `1/${slot}/3`,
    round,
    slot: slot as Slot,
  })

  it('can still be signed in after a restart of the process', (test) => {
    const database = openTestDatabase(test)
    const privateKey = randomOperatorKey()
    const key = openKey(database, privateKey)
    key.reserveSlots({ slot: 7 as Slot })

    const signature = key.signOnce(keyInSlot(7), filledRoot(1))
    const reopened = openKey(database, privateKey)
    assert.equal(reopened.signOnce(keyInSlot(7), filledRoot(1)), signature)
    assert.throws(() => reopened.signOnce(keyInSlot(7), filledRoot(2)), withCode('CONFLICTING_MESSAGE'))

    reopened.signOnce(keyInSlot(7, 2), filledRoot(2))
  })

  it('allow no new signature after a reboot, also after a second one', (test) => {
    const database = openTestDatabase(test)
    const privateKey = randomOperatorKey()
    const key = openKey(database, privateKey)
    key.reserveSlots({ slot: 7 as Slot })

    const signature = key.signOnce(keyInSlot(7), filledRoot(1))

    for (const boot of ['second', 'second', 'third']) {
      const after = openKey(database, privateKey, boot)
      for (const slot of [3, 7])
        assert.throws(() => after.signOnce(keyInSlot(slot, 2), filledRoot(1)), withCode('RECORDS_LOST'))
      assert.equal(after.signOnce(keyInSlot(7), filledRoot(1)), signature)

      after.reserveSlots({ slot: 9 as Slot })
    }

    assert.throws(
      () => openKey(database, privateKey, 'third').signOnce(keyInSlot(9), filledRoot(1)),
      withCode('RECORDS_LOST'),
    )

    openKey(database, privateKey, 'third').signOnce(keyInSlot(10), filledRoot(1))
    openKey(database, privateKey, 'third').signOnce({ ...signOnceKey, instance: '1/7/5' }, filledRoot(1))
  })

  it('are limited to the last reservation if a wrong clock had reserved later ones', (test) => {
    const database = openTestDatabase(test)
    const privateKey = randomOperatorKey()
    const key = openKey(database, privateKey)
    key.reserveSlots({ slot: 90_000 as Slot, vote: { sourceEpoch: 900 as Epoch, targetEpoch: 901 as Epoch } })
    key.signOnce(keyInSlot(80_000), filledRoot(1))
    key.reserveSlots({ slot: 7 as Slot, vote: { sourceEpoch: 1 as Epoch, targetEpoch: 2 as Epoch } })

    const after = openKey(database, privateKey, 'second')
    after.signOnce(keyInSlot(8), filledRoot(1))
    assert.throws(() => after.signOnce(keyInSlot(7), filledRoot(1)), withCode('RECORDS_LOST'))
    // It was on disk with the next reservation.
    assert.throws(() => after.signOnce(keyInSlot(80_000), filledRoot(2)), withCode('CONFLICTING_MESSAGE'))
    assert.equal(openReservations(database, 'third').lost.targetEpoch, 2)
  })

  it('count as signed up to the current slot after a restore, even without a reboot', (test) => {
    const database = openTestDatabase(test)
    const privateKey = randomOperatorKey()
    const signature = openKey(database, privateKey).signOnce(keyInSlot(7), filledRoot(1))
    openReservations(database, 'first').restore({ slot: 20 as Slot })
    // Again, by a clock that is slow.
    openReservations(database, 'first').restore({ slot: 6 as Slot })

    const key = openKey(database, privateKey)
    assert.equal(key.signOnce(keyInSlot(7), filledRoot(1)), signature)

    key.reserveSlots({ slot: 23 as Slot })

    for (const instance of [key, openKey(database, privateKey), openKey(database, privateKey, 'later')]) {
      assert.throws(() => instance.signOnce(keyInSlot(20), filledRoot(1)), withCode('RECORDS_LOST'))
    }

    key.signOnce(keyInSlot(21), filledRoot(1))
  })

  it('are not used without a boot id: every record is synced', (test) => {
    const database = openTestDatabase(test)
    const privateKey = randomOperatorKey()
    const reservations = openReservations(database, undefined)
    reservations.reserveSlots({ slot: 7 as Slot })
    assert.equal(reservations.coversSlot(7 as Slot), false)

    openKey(database, privateKey, 'once known').reserveSlots({ slot: 7 as Slot })
    assert.equal(openReservations(database, undefined).lost.slot, 7)
  })

  it('need no sync per record, while a record of another slot is synced with all earlier ones', (test) => {
    const database = openTestDatabase(test)
    const key = openKey(database)
    const isSynced = (): boolean => key.flush() === undefined
    key.reserveSlots({ slot: 7 as Slot })
    assert.ok(isSynced())

    key.signOnce(keyInSlot(7), filledRoot(1))
    assert.ok(!isSynced())

    key.signOnce(keyInSlot(8), filledRoot(1))
    assert.ok(isSynced())
  })
})
