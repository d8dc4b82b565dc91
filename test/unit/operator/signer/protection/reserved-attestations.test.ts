import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import type { ClusterStage } from '#client/stages.ts'
import type { Epoch, PublicKey, Slot } from '#common/ids.ts'
import { createOperatorKey, randomOperatorKey } from '#operator/signer/keys/operator-key.ts'
import type { ProtectionDatabase } from '#operator/signer/protection/database.ts'
import { openGate } from '#operator/signer/protection/gate.ts'
import { openReservations } from '#operator/signer/protection/reservations.ts'
import { createSlashingProtection } from '#operator/signer/protection/slashing-protection.ts'
import { attestationRequest, blockRequest, getRequestRoot } from '#test/support/duty-messages.ts'
import {
  bound,
  deposited,
  filledRoot,
  newSigner,
  openDeposited,
  openTestDatabase,
  password,
  withCode,
  withShare,
} from '#test/support/operator/signer.ts'

const vote = (source: number, target: number) => ({ sourceEpoch: source as Epoch, targetEpoch: target as Epoch })
const upTo = { slot: 40 as Slot, vote: vote(4, 5) }

/** The slashing protection of a node during one boot of its machine. */
function openNode(database: ProtectionDatabase, boot: string) {
  const reservations = openReservations(database, boot)
  const protection = createSlashingProtection(database, reservations)
  return {
    protection,
    key: createOperatorKey(randomOperatorKey(), { database, reservations, gate: openGate(database, reservations) }),
  }
}

/** Whether an attestation is on disk as soon as it is recorded. */
function isSynced(test: TestContext, epochs: ReturnType<typeof vote>): boolean {
  const database = openTestDatabase(test)
  const { protection, key } = openNode(database, 'first')
  key.reserveSlots(upTo)
  protection.recordAttestation({ publicKey: '0xaa' as PublicKey, ...epochs, signingRoot: filledRoot(1) })
  return key.flush() === undefined
}

/** Expects records of this slot, and no heartbeat. */
const since = (reserved: number) => ({ reserved, heartbeat: -1 })

describe('reserved attestations', () => {
  it('need no sync per record, unlike those with a later source or target', (test) => {
    assert.equal(isSynced(test, vote(4, 5)), false)
    assert.equal(isSynced(test, vote(5, 5)), true)
    assert.equal(isSynced(test, vote(4, 6)), true)
  })

  it('require a reserved source: without one, every attestation is synced', (test) => {
    const database = openTestDatabase(test)
    const { key } = openNode(database, 'first')
    key.reserveSlots({ slot: 40 as Slot })
    assert.equal(openReservations(database, 'first').coversAttestation(vote(0, 0)), false)
  })

  it('do not cover blocks, whose records are always synced before signing', async (test) => {
    const { dataDir, signer: first } = await newSigner(test)
    first.close()
    await withShare(dataDir)

    const { shares, inner, close } = await openDeposited({ dataDir, password, boot: 'first' })
    test.after(close)
    inner.operatorKey.reserveSlots(upTo)
    shares.sign(blockRequest(39))
    assert.equal(inner.operatorKey.flush(), undefined)
    assert.throws(() => shares.sign(blockRequest(39, { mark: 2 })), withCode('DOUBLE_BLOCK'))
  })

  it('count as signed up to now after a restore, and so do blocks', async (test) => {
    const { dataDir, signer: first } = await newSigner(test)
    first.restore(upTo)
    first.close()
    await withShare(dataDir)

    const { shares, restoredIn, close } = await openDeposited({ dataDir, password })
    test.after(close)
    assert.equal(restoredIn, 40)

    // The backup lacks any pledge that this member gave in a rotation, so it only signs close to finality.
    const updateTerms = (finalizedEpoch: number) =>
      shares.updateTerms(deposited({}, { finalizedEpoch: finalizedEpoch as Epoch, slotsPerEpoch: 8 }))
    updateTerms(2)

    const sign = (mark: number, source: number, target: number) =>
      shares.sign(attestationRequest(source, target, { mark }))
    const propose = (slot: number) => shares.sign(blockRequest(slot))
    assert.throws(() => sign(49, 4, 6), withCode('FINALITY_BEHIND'))

    updateTerms(3)
    assert.throws(() => sign(41, 4, 5), withCode('TARGET_TOO_OLD'))
    assert.throws(() => sign(49, 3, 6), withCode('SOURCE_TOO_OLD'))
    assert.throws(() => propose(40), withCode('SLOT_TOO_OLD'))

    sign(49, 4, 6)
    propose(41)
    // Once the slot of the restore is finalized, finality may stall.
    assert.throws(() => sign(81, 9, 10), withCode('FINALITY_BEHIND'))

    updateTerms(6)
    sign(81, 9, 10)
  })

  it('need no finality after a restore if a later head shows that no rotation has begun', async (test) => {
    const { dataDir, signer: first } = await newSigner(test)
    first.restore(upTo)
    first.close()
    await withShare(dataDir)

    const { shares, close } = await openDeposited({ dataDir, password })
    test.after(close)

    const signAt = (headSlot: number, clusterStage: ClusterStage) => {
      shares.updateTerms(deposited({ clusterStage }, { headSlot, finalizedEpoch: 1 as Epoch, slotsPerEpoch: 8 }))
      return shares.sign(attestationRequest(4, 6))
    }

    assert.throws(() => signAt(40, 'serving'), withCode('FINALITY_BEHIND'), 'a client that still syncs')
    for (const stage of ['ceremony', 'retired'] as const)
      assert.throws(() => signAt(41, stage), withCode('FINALITY_BEHIND'))
    signAt(41, 'serving')
  })

  it('count as signed up to now if the last record is outdated, even without a restore', async (test) => {
    const { dataDir, signer: first } = await newSigner(test)
    first.close()
    await withShare(dataDir)

    const open = async () => {
      const signer = await openDeposited({ dataDir, password, boot: 'first' })
      const vote = (target: number) => () => signer.shares.sign(attestationRequest(4, target))
      return { signer, vote }
    }

    // This run makes the copy, and the next goes on from it a minute later: nothing is lost.
    const before = await open()
    await before.signer.operatorKey.reserveSlots({ slot: 40 as Slot })
    before.signer.close()

    const reopenedEarly = await open()
    assert.equal(reopenedEarly.signer.resume({ slot: 45 as Slot, vote: vote(4, 5) }, since(40)), false)

    reopenedEarly.vote(5)()
    reopenedEarly.signer.close()

    const late = await open()
    assert.equal(late.signer.resume({ slot: 46 as Slot, vote: vote(4, 6) }, since(41)), true)
    assert.throws(late.vote(6), withCode('TARGET_TOO_OLD'))
    assert.throws(() => late.signer.shares.sign(blockRequest(46)), withCode('SLOT_TOO_OLD'))

    late.signer.shares.sign(blockRequest(47))
    assert.equal(late.signer.restoredIn, undefined)

    // It holds for the runs after it too, whose last record is new.
    await late.signer.operatorKey.reserveSlots({ slot: 51 as Slot })
    late.signer.close()

    const reopened = await open()
    test.after(() => reopened.signer.close())
    assert.equal(reopened.signer.resume({ slot: 50 as Slot, vote: vote(4, 6) }, since(45)), false)
    assert.throws(reopened.vote(6), withCode('TARGET_TOO_OLD'))
  })

  it('count as signed up to now on another machine or after a reboot, however new the last record is', async (test) => {
    const { dataDir, signer: first } = await newSigner(test)
    first.close()

    const canResume = async (boot: string): Promise<boolean> => {
      const { operatorKey, resume, close } = await openDeposited({ dataDir, password, boot })
      const isOld = resume({ slot: 41 as Slot, vote: vote(4, 5) }, since(36))
      await operatorKey.reserveSlots({ slot: 40 as Slot })
      close()
      return isOld
    }

    assert.deepEqual(
      [await canResume('first'), await canResume('first'), await canResume('second')],
      [false, false, true],
    )
  })

  it('count as signed up to now if peers know a heartbeat that the records lack', async (test) => {
    const { dataDir, signer: first } = await newSigner(test)
    await first.operatorKey.reserveSlots({ slot: 43 as Slot })
    for (const slot of [41, 40]) first.recordHeartbeat(slot as Slot)
    first.close()

    const { resume, close } = await openDeposited({ dataDir, password })
    test.after(close)
    assert.deepEqual(
      [41, 42].map((heartbeat) => resume({ slot: 43 as Slot }, { reserved: 38, heartbeat })),
      [false, true],
    )
  })

  it('are refused after a jump of the clock, until resume is called', async (test) => {
    const { dataDir, signer: first } = await newSigner(test)
    first.close()
    await withShare(dataDir)

    const { shares, operatorKey, hasClockJumped, resume, close } = await openDeposited({ dataDir, password })
    test.after(close)

    const sign = (target: number) => shares.sign(attestationRequest(4, target))
    await operatorKey.reserveSlots({ slot: 40 as Slot })
    resume({ slot: 40 as Slot }, since(35))
    sign(5)

    const { now } = Date
    test.mock.method(Date, 'now', () => now() + 61_000)
    assert.ok(hasClockJumped())
    assert.throws(() => sign(6), withCode('CLOCK_JUMPED'))

    // The slots after the jump may have been reserved already.
    await operatorKey.reserveSlots({ slot: 47 as Slot })
    assert.equal(resume({ slot: 45 as Slot, vote: vote(4, 6) }, since(40)), true)
    assert.throws(() => sign(6), withCode('TARGET_TOO_OLD'))

    sign(7)
  })

  it('are checked by their records after a restart, and by the reservation after a reboot, also in exports', async (test) => {
    const { dataDir, signer: first } = await newSigner(test)
    first.close()

    const open = async (boot: string) => {
      const signer = await openDeposited({ dataDir, password, boot })
      return { signer }
    }

    const groupKey = await withShare(dataDir)
    const request = attestationRequest(4, 5)
    const before = await open('first')
    await before.signer.operatorKey.reserveSlots({ ...upTo, vote: vote(4, 6) })

    const signature = before.signer.shares.sign(request)
    before.signer.close()

    const process = await open('first')
    assert.equal(process.signer.shares.sign(request), signature)
    assert.throws(() => process.signer.shares.sign(attestationRequest(4, 5, { mark: 2 })), withCode('DOUBLE_VOTE'))
    assert.equal(process.signer.shares.check(attestationRequest(4, 6)), undefined)

    process.signer.close()

    for (const boot of ['second', 'third']) {
      const { signer } = await open(boot)
      const sign = (source: number, target: number) => signer.shares.sign(attestationRequest(source, target))
      // One that would have been recorded, and lost.
      assert.throws(() => sign(4, 6), withCode('TARGET_TOO_OLD'))
      assert.throws(() => sign(3, 7), withCode('SURROUNDING_VOTE'))

      const [entry] = JSON.parse(signer.interchange.export(filledRoot(9))).data
      assert.equal(entry.pubkey, bound(groupKey))
      assert.deepEqual(entry.signed_attestations, [
        { source_epoch: '4', target_epoch: '6' },
        { source_epoch: '4', target_epoch: '5', signing_root: getRequestRoot(request) },
      ])

      signer.close()
    }
  })
})
