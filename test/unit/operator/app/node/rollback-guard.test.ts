import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Milliseconds } from '#common/ids.ts'
import type { BeaconNode } from '#ethereum/ports/beacon.ts'
import { assumeSigned, readChainTime, resume, resumeAfterClockJumps } from '#operator/app/node/rollback-guard.ts'
import type { ExpectedRecords } from '#operator/ports/keys.ts'
import type { SigningScope } from '#operator/ports/signer.ts'
import { partialMock } from '#test/support/mock.ts'
import { recordingLog, settle, slot, TestClock } from '#test/support/operator/duties.ts'

const SLOT_MS = 12_000

/** A chain of mainnet's times whose head is at a slot. */
const beaconAt = (head: number, justified = 30): BeaconNode =>
  partialMock<BeaconNode>({
    spec: { genesisTimeMs: 0, slotDurationMs: SLOT_MS, slotsPerEpoch: 32 },
    getHeader: async () => ({ slot: slot(head) }),
    getFinality: async () => ({ justified: { epoch: justified } }),
  })

describe('readChainTime and resume', () => {
  it("use the clock's slot, or the head's if that is later", async () => {
    assert.deepEqual(await readChainTime(beaconAt(1_000), 1_003 * SLOT_MS), {
      slot: 1_003,
      sourceEpoch: 30,
      targetEpoch: 31,
    })
    assert.equal((await readChainTime(beaconAt(1_000), 968 * SLOT_MS)).slot, 1_000)
  })

  it('reject future slots and epochs from the beacon node, which would become the watermark', async () => {
    await assert.rejects(readChainTime(beaconAt(1_000), 967 * SLOT_MS), { code: 'SYNCING' })
    await assert.rejects(readChainTime(beaconAt(1_000_000_000), 1_000 * SLOT_MS), { code: 'SYNCING' })
    assert.equal((await readChainTime(beaconAt(1_000, 1_000_000), 1_000 * SLOT_MS)).sourceEpoch, 31)
  })

  it('reject a clock that is far ahead, which would stop signing for as long', async () => {
    assert.equal((await readChainTime(beaconAt(1_000), 1_064 * SLOT_MS)).slot, 1_064)
    await assert.rejects(readChainTime(beaconAt(1_000), 1_065 * SLOT_MS), { code: 'SYNCING' })
  })

  it('do not call the signer while the clock is two hours ahead of a stalled head, as after a boot', async () => {
    const resumed: number[] = []
    const signers = [
      { hasClockJumped: async () => false, resume: async ({ slot }: SigningScope) => resumed.push(slot) > 0 },
    ]

    const resumeAt = (now: number) => {
      const clock = { now: () => now as Milliseconds, at: assert.fail }
      return resume({ signers, clock, beacon: beaconAt(1_000), log: recordingLog().log }, new AbortController().signal)
    }

    await assert.rejects(resumeAt(1_000 * SLOT_MS + 7_200_000), {
      code: 'SYNCING',
      message: /NTP/,
    })
    await resumeAt(1_000 * SLOT_MS)
    assert.deepEqual(resumed, [1_000])
  })

  it('reject a heartbeat from the future, and require the records to reach the last heartbeat', async () => {
    const resumed: number[] = []
    const signers = [
      {
        hasClockJumped: async () => false,
        resume: async (_: SigningScope, { heartbeat }: ExpectedRecords) => resumed.push(heartbeat) > 0,
      },
    ]
    const clock = new TestClock()
    await clock.advanceTo(1_000 * SLOT_MS)

    const resumeAfter = (heartbeatSlot: number) =>
      resume(
        { signers, clock, beacon: beaconAt(1_000), log: recordingLog().log },
        new AbortController().signal,
        heartbeatSlot,
      )
    for (const heartbeatSlot of [-1, 900, 998, 1_000]) await resumeAfter(heartbeatSlot)
    await assert.rejects(resumeAfter(1_001), {
      code: 'SYNCING',
      message: /slot 1001/,
    })
    await assumeSigned(
      { signers, clock, beacon: beaconAt(1_000), log: recordingLog().log },
      new AbortController().signal,
    )
    assert.deepEqual(resumed, [-1, 900, 998, 1_000, Number.MAX_SAFE_INTEGER])
  })

  it('resume the signer at the start, and after each clock jump once the chain time is known', async () => {
    const scopes: SigningScope[] = []
    let isOver = false
    let isSilent = false
    const signer = {
      async hasClockJumped() {
        if (isSilent) throw new Error('the signer process has not answered')
        return isOver
      },
      async resume(present: SigningScope, expected: ExpectedRecords) {
        assert.deepEqual(expected, { reserved: present.slot - 5, heartbeat: -1 })

        scopes.push(present)
        isOver = false
        return true
      },
    }
    const clock = new TestClock()
    await clock.advanceTo(1_000 * SLOT_MS)

    const records = { signers: [signer], clock, beacon: beaconAt(1_000), log: recordingLog().log }
    const abort = new AbortController()
    await resume(records, abort.signal)

    const watching = resumeAfterClockJumps(records, abort.signal)
    await clock.advanceTo(clock.now() + 5_000)
    assert.equal(scopes.length, 1)

    isSilent = true
    await clock.advanceTo(clock.now() + 5_000)
    isSilent = false
    isOver = true
    await clock.jumpTo(200_000 * SLOT_MS)
    await clock.advanceTo(clock.now() + 5_000)
    assert.equal(scopes.length, 1, 'the head is still that of before')

    records.beacon.getHeader = async () =>
      partialMock<Awaited<ReturnType<BeaconNode['getHeader']>>>({ slot: slot(200_000) })
    await clock.advanceTo(clock.now() + 5_000)
    await settle()
    assert.deepEqual(
      scopes.map(({ slot: at }) => at),
      [1_000, 200_000],
    )

    abort.abort(new Error('stop'))
    await assert.rejects(watching, /stop/)
  })
})
