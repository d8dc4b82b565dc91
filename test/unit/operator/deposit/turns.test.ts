import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Pool } from '#client/rules/network-state.ts'
import type { Epoch, PoolId, ProducerId, PublicKey } from '#common/ids.ts'
import { getBackoffSlots, listWaitingPools, selectPool, selectSenders } from '#operator/deposit/turns.ts'
import { mockPool } from '#test/support/network-state.ts'

const upTo = <Id extends number>(count: number): readonly Id[] =>
  Array.from({ length: count }, (_, at) => (at + 1) as Id)

describe('the selection of pools and senders for deposits', () => {
  it('lists a pool from its finalized key until the head shows its deposit, or its deadline passes', () => {
    const keyed = mockPool({ groupKey: '0x01' as PublicKey, requested: 5 as Epoch })
    const createState = (pool: Pool) => ({ producers: new Map(), pools: new Map([[pool.id, pool]]) })

    const waits = (head: Pool, finalized: Pool, epoch = 15): boolean => {
      const view = {
        head: createState(head),
        finalized: createState(finalized),
        headBlock: 0,
        finalizedBlock: 0,
        finalizedTimestamp: 0,
      }
      return listWaitingPools(view, epoch as Epoch, 10).length === 1
    }

    assert.ok(waits(keyed, keyed))
    assert.ok(!waits(keyed, keyed, 16))
    assert.ok(!waits(keyed, { ...keyed, groupKey: undefined }))
    assert.ok(!waits({ ...keyed, stage: 'deposited' }, keyed))
  })

  it('selects each of 200 pools within seven hours, beside 200 dead ones', () => {
    let waiting = upTo<PoolId>(400)

    for (let slot = 0; slot < 2_000 && waiting.length > 200; slot++) {
      const turn = selectPool(waiting, slot) ?? 0
      if (turn % 2 === 0) waiting = waiting.filter((id) => id !== turn)
    }

    assert.equal(waiting.length, 200)
  })

  it('selects the same pool on a node whose list lacks another pool', () => {
    for (const slot of upTo(50)) {
      const turn = selectPool(upTo<PoolId>(9), slot)
      if (turn !== 9) assert.equal(selectPool(upTo<PoolId>(8), slot), turn)
    }
  })

  it('can select any member at the first try, and selects more than f members at later tries', () => {
    const at = (slot: number, tries: number) =>
      selectSenders({ poolId: 1 as PoolId, members: upTo<ProducerId>(16), slot, tries })
    assert.equal(at(1, 1).length, 1)
    assert.equal(new Set(at(1, 2)).size, 6)
    assert.equal(new Set(upTo(200).flatMap((slot) => at(slot, 1))).size, 16)
  })

  it('backs off so that a member sends at most 60 transactions in a week', () => {
    let sent = 0
    for (let slot = 0; slot < 7 * 7_200; slot += getBackoffSlots(sent)) sent++
    assert.ok(sent <= 60, String(sent))
  })
})
