import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Epoch, PoolId, ProducerId, Slot } from '../../../../client/ids.ts'
import type { WitnessedDuty } from '../../../../operator/core/ports/witness.ts'
import { Attendance } from '../../../../operator/pay/attendance.ts'
import { memoryStore } from './support.ts'

const SLOTS = 32
const ids = (...members: readonly number[]) => members as readonly ProducerId[]
const members = ids(4, 2, 9, 11)
const dutyIn = (epoch: number, change: Partial<WitnessedDuty> = {}): WitnessedDuty => ({
  ...{ poolId: 1 as PoolId, type: 'attestation', slot: (epoch * SLOTS + 5) as Slot, members },
  ...change,
})
const periodOf = (since: number, until: number, poolId = 1) => ({ poolId: poolId as PoolId, since: since as Epoch, until: until as Epoch })

function setUp(payPeriod = 32) {
  const store = memoryStore()
  const open = (): Attendance => new Attendance({ store, slotsPerEpoch: SLOTS, payPeriod })
  const attendance = open()
  const take = (duty: WitnessedDuty, signers: readonly ProducerId[]): void => {
    attendance.signed(duty, signers)
    attendance.included(duty)
  }
  return { store, open, attendance, take }
}

describe('attendance', () => {
  it('is the part of the duties on the beacon chain that a member signed in time', () => {
    const { attendance, take } = setUp()
    take(dutyIn(10), members)
    take(dutyIn(11), ids(4, 2, 9))
    take(dutyIn(12), ids(4, 2, 11))
    // The chain does not have it, so nobody was late.
    attendance.signed(dutyIn(13), ids(4))
    assert.deepEqual(attendance.of(periodOf(10, 20), members), [10_000, 10_000, 6_666, 6_666])
  })

  it('counts a duty once both halves of it are known, in either order, and no other pool’s, slot’s or kind’s', () => {
    const { attendance } = setUp()
    attendance.included(dutyIn(10))
    attendance.signed(dutyIn(10, { type: 'proposal' }), ids(4))
    attendance.signed(dutyIn(10, { poolId: 2 as PoolId }), ids(4))
    attendance.signed(dutyIn(11), ids(4))
    assert.deepEqual(attendance.of(periodOf(0, 32), members), [10_000, 10_000, 10_000, 10_000])
    attendance.signed(dutyIn(10), ids(4, 2, 9))
    assert.deepEqual(attendance.of(periodOf(0, 32), members), [10_000, 10_000, 10_000, 0])
  })

  it('is of a period, and of a producer in whatever place of whatever cluster', () => {
    const { attendance, take } = setUp()
    take(dutyIn(9), ids(4, 2, 9))
    take(dutyIn(10), members)
    take(dutyIn(19, { members: ids(11, 5, 4, 2) }), ids(5, 4, 2))
    take(dutyIn(20), ids(4, 2, 9))
    assert.deepEqual(attendance.of(periodOf(10, 20), ids(11, 5, 4, 2)), [5_000, 10_000, 10_000, 10_000])
    assert.deepEqual(attendance.of(periodOf(10, 20, 2), members), [10_000, 10_000, 10_000, 10_000])
  })

  it('outlives a restart', () => {
    const { attendance, take, open } = setUp(6_300)
    take(dutyIn(1_000), ids(4, 2, 9))
    attendance.save(1_001 as Epoch)
    take(dutyIn(1_002), members)
    attendance.save(1_003 as Epoch)
    assert.deepEqual(open().of(periodOf(900, 7_200), members), [10_000, 10_000, 10_000, 5_000])
  })

  it('takes no more room than two pay periods of each pool do, however long the node runs', () => {
    const { store, attendance, take } = setUp(64)
    for (let epoch = 0; epoch < 2_000; epoch++) {
      take(dutyIn(epoch), members)
      attendance.signed(dutyIn(epoch, { type: 'proposal' }), members)
      attendance.save(epoch as Epoch)
    }
    assert.ok(store.size() <= 2 * 32 + 1, `${store.size()} entries`)
    assert.ok(store.size() > 32)
  })
})
