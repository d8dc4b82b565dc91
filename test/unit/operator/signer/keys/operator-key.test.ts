import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { describe, it, type TestContext } from 'node:test'
import { computeAddress, recoverAddress } from 'ethers'
import type { Epoch, Slot } from '#common/ids.ts'
import { toRoot } from '#common/parse.ts'
import { bytesToHex } from '#ethereum/spec/hex.ts'
import { createOperatorKey, randomOperatorKey } from '#operator/signer/keys/operator-key.ts'
import { openSigner } from '#operator/signer/open.ts'
import { openGate } from '#operator/signer/protection/gate.ts'
import { openReservations } from '#operator/signer/protection/reservations.ts'
import { filledRoot, newSigner, openTestDatabase, password } from '#test/support/operator/signer.ts'
import { fc } from '#test/support/properties.ts'

/** Identifies a ceremony's consensus message, which has no slot. `signOnce` signs only one digest for each identity. */
const COMMIT = { domain: 'QbftMessage', instance: '1/2/3', round: 1, type: 'commit' } as const
const DIGEST = filledRoot(1)
const OTHER_DIGEST = filledRoot(2)

/** Identifies a duty's consensus message. */
const commitInSlot = (slot: number, { round = 1 } = {}) => ({
  ...COMMIT,
  instance: `1/${slot}/3`,
  round,
  slot: slot as Slot,
})

/** Returns a machine with a key and a database. Each `start` is a new process. A new `boot` id stands for a reboot. */
function createMachine(test: TestContext) {
  const database = openTestDatabase(test)
  const privateKey = randomOperatorKey()

  function start({ boot = 'first boot' } = {}) {
    const reservations = openReservations(database, boot)
    return createOperatorKey(privateKey, { database, reservations, gate: openGate(database, reservations) })
  }

  return { database, privateKey, start }
}

/** `flush` returns a promise only if some record still needs an fsync. */
const isSynced = (key: ReturnType<typeof createOperatorKey>): boolean => key.flush() === undefined

describe('createOperatorKey', () => {
  it('has the Ethereum address of its private key', (test) => {
    const { privateKey, start } = createMachine(test)

    assert.equal(start().address, computeAddress(`0x${privateKey.toString('hex')}`).toLowerCase())
  })

  it('makes signatures that ecrecover resolves to its address', (test) => {
    const key = createMachine(test).start()
    const anyDigest = fc.uint8Array({ minLength: 32, maxLength: 32 }).map((bytes) => toRoot(bytesToHex(bytes)))
    let round = 0

    fc.assert(
      fc.property(anyDigest, (digest) => {
        const signature = key.signOnce({ ...COMMIT, round: round++ }, digest)

        assert.equal(recoverAddress(digest, signature).toLowerCase(), key.address)
      }),
      { numRuns: 20 },
    )
  })

  it('repeats its signature if it is asked for the same message again', (test) => {
    const key = createMachine(test).start()
    const signature = key.signOnce(COMMIT, DIGEST)

    assert.equal(key.signOnce(COMMIT, DIGEST), signature)
  })

  it('refuses a second digest for the same message', (test) => {
    const key = createMachine(test).start()
    key.signOnce(COMMIT, DIGEST)

    assert.throws(() => key.signOnce(COMMIT, OTHER_DIGEST), { code: 'CONFLICTING_MESSAGE' })
  })

  for (const [field, value] of Object.entries({ domain: 'Dealing', instance: '1/2/4', round: 2, type: 'prepare' })) {
    it(`keeps a separate record for a message with a different ${field}`, (test) => {
      const key = createMachine(test).start()
      key.signOnce(COMMIT, DIGEST)

      assert.doesNotThrow(() => key.signOnce({ ...COMMIT, [field]: value }, OTHER_DIGEST))
      assert.throws(() => key.signOnce(COMMIT, OTHER_DIGEST), { code: 'CONFLICTING_MESSAGE' })
    })
  }

  it('keeps no record if a later write in the same transaction fails', (test) => {
    const { database, start } = createMachine(test)
    const key = start()
    const insertDuplicateRow = () => database.prepare('INSERT INTO meta VALUES (?, ?)').run('id', 'twice')

    const transaction = () =>
      database.record(() => {
        key.signOnce(COMMIT, DIGEST)
        database.record(insertDuplicateRow)
      })

    assert.throws(transaction, { code: 'CANNOT_WRITE' })
    assert.equal(key.listSigned(COMMIT).length, 0)
  })
})

describe('the operator key after a restart of the signer', () => {
  const body = randomBytes(300)

  /** Signs a commit with a body and a prepare without one, and then reopens the signer from its files. */
  async function signAndRestart(test: TestContext) {
    const { dataDir, signer } = await newSigner(test)
    const commitSignature = signer.inner.operatorKey.signOnce(COMMIT, DIGEST, body)
    signer.inner.operatorKey.signOnce({ ...COMMIT, type: 'prepare' }, OTHER_DIGEST)
    signer.close()

    const restarted = await openSigner({ dataDir, password })
    test.after(() => restarted.close())
    return { key: restarted.inner.operatorKey, commitSignature }
  }

  it('signs only the digest that it signed before', async (test) => {
    const { key, commitSignature } = await signAndRestart(test)

    assert.throws(() => key.signOnce(COMMIT, OTHER_DIGEST), { code: 'CONFLICTING_MESSAGE' })
    assert.equal(key.signOnce(COMMIT, DIGEST), commitSignature)
  })

  it('lists what it has signed in an instance, with the bodies', async (test) => {
    const { key } = await signAndRestart(test)

    const records = key
      .listSigned(COMMIT)
      .map(({ round, type, digest, body }) => ({ round, type, digest, body: Buffer.from(body) }))
      .toSorted((a, b) => a.type.localeCompare(b.type))

    assert.deepEqual(records, [
      { round: 1, type: 'commit', digest: DIGEST, body },
      { round: 1, type: 'prepare', digest: OTHER_DIGEST, body: Buffer.alloc(0) },
    ])
  })

  it('lists nothing for a different instance', async (test) => {
    const { key } = await signAndRestart(test)

    assert.deepEqual(key.listSigned({ ...COMMIT, instance: 'another' }), [])
  })
})

describe('the record of a message without a slot', () => {
  it('is not synced until `flush` is called', (test) => {
    const key = createMachine(test).start()
    assert.equal(isSynced(key), true)

    key.signOnce(COMMIT, DIGEST)

    assert.equal(isSynced(key), false)
  })

  it('needs its own flush if it is written during an earlier one', async (test) => {
    const key = createMachine(test).start()
    key.signOnce({ ...COMMIT, round: 1 }, DIGEST)
    const firstFlush = key.flush()

    key.signOnce({ ...COMMIT, round: 2 }, DIGEST)
    const secondFlush = key.flush()

    assert.notEqual(firstFlush, undefined)
    assert.notEqual(secondFlush, undefined)
    await Promise.all([firstFlush, secondFlush])
    assert.equal(isSynced(key), true)
  })

  it('is not written again for a repeated signature', async (test) => {
    const key = createMachine(test).start()
    key.signOnce(COMMIT, DIGEST)
    await key.flush()

    key.signOnce(COMMIT, DIGEST)

    assert.equal(isSynced(key), true)
  })

  it('is synced along with the next reservation', (test) => {
    const key = createMachine(test).start()
    key.signOnce(COMMIT, DIGEST)

    key.reserveSlots({ slot: 7 as Slot })

    assert.equal(isSynced(key), true)
  })
})

// Records of reserved slots skip the fsync. A reboot may lose them, so afterwards all reserved slots count as signed.
describe('with slots reserved up to 7', () => {
  /** Reserves the slots, and signs round 1 in slot 7. */
  function reserveAndSign(test: TestContext) {
    const machine = createMachine(test)
    const key = machine.start()
    key.reserveSlots({ slot: 7 as Slot })
    return { machine, key, signature: key.signOnce(commitInSlot(7), DIGEST) }
  }

  it('the key syncs the reservation, but not a record within it', (test) => {
    const key = createMachine(test).start()

    key.reserveSlots({ slot: 7 as Slot })
    assert.equal(isSynced(key), true)

    key.signOnce(commitInSlot(7), DIGEST)
    assert.equal(isSynced(key), false)
  })

  it('the key syncs a record beyond the reservation, along with all earlier ones', (test) => {
    const { key } = reserveAndSign(test)

    key.signOnce(commitInSlot(8), DIGEST)

    assert.equal(isSynced(key), true)
  })

  it('a restarted process signs only the same digest for a message in a reserved slot', (test) => {
    const { machine, signature } = reserveAndSign(test)

    const restarted = machine.start()

    assert.equal(restarted.signOnce(commitInSlot(7), DIGEST), signature)
    assert.throws(() => restarted.signOnce(commitInSlot(7), OTHER_DIGEST), { code: 'CONFLICTING_MESSAGE' })
  })

  it('a restarted process still signs new messages in a reserved slot', (test) => {
    const { machine } = reserveAndSign(test)

    const restarted = machine.start()

    assert.doesNotThrow(() => restarted.signOnce(commitInSlot(7, { round: 2 }), OTHER_DIGEST))
  })

  for (const [event, { earlierBoots, boot }] of Object.entries({
    'a reboot': { earlierBoots: [], boot: 'second' },
    'a reboot and a restart': { earlierBoots: ['second'], boot: 'second' },
    'two reboots': { earlierBoots: ['second'], boot: 'third' },
  })) {
    function signAndReboot(test: TestContext) {
      const { machine, signature } = reserveAndSign(test)
      for (const earlier of earlierBoots) machine.start({ boot: earlier }).reserveSlots({ slot: 9 as Slot })
      return { rebooted: machine.start({ boot }), signature }
    }

    it(`after ${event}, the key signs nothing new in any slot up to 7`, (test) => {
      const { rebooted } = signAndReboot(test)

      assert.throws(() => rebooted.signOnce(commitInSlot(3, { round: 2 }), DIGEST), { code: 'RECORDS_LOST' })
      assert.throws(() => rebooted.signOnce(commitInSlot(7, { round: 2 }), DIGEST), { code: 'RECORDS_LOST' })
    })

    it(`after ${event}, the key repeats a signature whose record has survived`, (test) => {
      const { rebooted, signature } = signAndReboot(test)

      assert.equal(rebooted.signOnce(commitInSlot(7), DIGEST), signature)
    })
  }

  it('after two reboots, the key signs only beyond the reservation that it made between them', (test) => {
    const { machine } = reserveAndSign(test)
    machine.start({ boot: 'second' }).reserveSlots({ slot: 9 as Slot })
    machine.start({ boot: 'third' }).reserveSlots({ slot: 9 as Slot })

    const key = machine.start({ boot: 'third' })

    assert.throws(() => key.signOnce(commitInSlot(9), DIGEST), { code: 'RECORDS_LOST' })
    assert.doesNotThrow(() => key.signOnce(commitInSlot(10), DIGEST))
  })

  it('after a reboot, the key still signs messages without a slot', (test) => {
    const { machine } = reserveAndSign(test)

    const rebooted = machine.start({ boot: 'second' })

    assert.doesNotThrow(() => rebooted.signOnce({ ...COMMIT, instance: '1/7/5' }, DIGEST))
  })

  it('a machine without a boot id syncs every record, because it cannot detect a reboot', (test) => {
    const reservations = openReservations(openTestDatabase(test), undefined)

    reservations.reserveSlots({ slot: 7 as Slot })

    assert.equal(reservations.coversSlot(7 as Slot), false)
  })

  it('a machine that loses its boot id assumes a reboot', (test) => {
    const { database, start } = createMachine(test)
    openReservations(database, undefined).reserveSlots({ slot: 7 as Slot })
    start({ boot: 'known' }).reserveSlots({ slot: 7 as Slot })

    const withoutBootId = openReservations(database, undefined)

    assert.equal(withoutBootId.lost.slot, 7)
  })
})

describe('after a wrong clock has reserved slots far ahead', () => {
  /** Reserves up to slot 90,000 and signs in slot 80,000. The corrected clock then reserves up to slot 7 and epoch 2. */
  function createCorrectedMachine(test: TestContext) {
    const machine = createMachine(test)
    const key = machine.start()
    key.reserveSlots({ slot: 90_000 as Slot, vote: { sourceEpoch: 900 as Epoch, targetEpoch: 901 as Epoch } })
    key.signOnce(commitInSlot(80_000), DIGEST)
    key.reserveSlots({ slot: 7 as Slot, vote: { sourceEpoch: 1 as Epoch, targetEpoch: 2 as Epoch } })
    return machine
  }

  it('a reboot only blocks the slots of the corrected reservation', (test) => {
    const rebooted = createCorrectedMachine(test).start({ boot: 'second' })

    assert.doesNotThrow(() => rebooted.signOnce(commitInSlot(8), DIGEST))
    assert.throws(() => rebooted.signOnce(commitInSlot(7), DIGEST), { code: 'RECORDS_LOST' })
  })

  it('a reboot only blocks the epochs of the corrected reservation', (test) => {
    const { database } = createCorrectedMachine(test)

    const afterReboot = openReservations(database, 'second')

    assert.equal(afterReboot.lost.targetEpoch, 2)
  })

  it('a reboot keeps the record in slot 80,000, which was synced with the corrected reservation', (test) => {
    const rebooted = createCorrectedMachine(test).start({ boot: 'second' })

    assert.throws(() => rebooted.signOnce(commitInSlot(80_000), OTHER_DIGEST), { code: 'CONFLICTING_MESSAGE' })
  })
})

describe('after a restore from backup in slot 20', () => {
  /** Signs in slot 7 and restores twice, the second time with a slow clock. Then reserves up to slot 23. */
  function signAndRestore(test: TestContext) {
    const machine = createMachine(test)
    const signature = machine.start().signOnce(commitInSlot(7), DIGEST)
    openReservations(machine.database, 'first boot').restore({ slot: 20 as Slot })
    openReservations(machine.database, 'first boot').restore({ slot: 6 as Slot })

    const key = machine.start()
    key.reserveSlots({ slot: 23 as Slot })
    return { machine, key, signature }
  }

  it('the key signs new messages only from slot 21 on', (test) => {
    const { key } = signAndRestore(test)

    assert.throws(() => key.signOnce(commitInSlot(20), DIGEST), { code: 'RECORDS_LOST' })
    assert.doesNotThrow(() => key.signOnce(commitInSlot(21), DIGEST))
  })

  it('the key repeats an earlier signature whose record it has', (test) => {
    const { key, signature } = signAndRestore(test)

    assert.equal(key.signOnce(commitInSlot(7), DIGEST), signature)
  })

  for (const [event, boot] of Object.entries({ restart: 'first boot', reboot: 'second boot' })) {
    it(`the key still refuses slot 20 after a ${event}`, (test) => {
      const { machine } = signAndRestore(test)

      const key = machine.start({ boot })

      assert.throws(() => key.signOnce(commitInSlot(20), DIGEST), { code: 'RECORDS_LOST' })
    })
  }
})
