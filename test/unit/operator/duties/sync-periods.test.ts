import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Epoch, ValidatorIndex } from '#common/ids.ts'
import type { BeaconNode } from '#ethereum/ports/beacon.ts'
import { SyncPeriods } from '#operator/duties/sync-periods.ts'
import { partialMock } from '#test/support/mock.ts'
import { recordingLog, slot, testPool } from '#test/support/operator/duties.ts'

const { signal } = new AbortController()
const epoch = (value: number): Epoch => value as Epoch
/** Mainnet's epochs of a period. */
const PERIOD = 256

/** A beacon node whose committee has the pool's validator in the second period only. */
function setUp() {
  const { pool } = testPool()
  const pools = [pool]
  const requests: number[] = []
  const answer = { fails: false, isEmpty: false }
  const beacon = partialMock<BeaconNode>({
    spec: { slotsPerEpoch: 32 },
    getSyncPeriod: async (of: Epoch, indices: readonly ValidatorIndex[]) => {
      requests.push(of)
      if (answer.fails) throw new Error('no answer')

      const from = of - (of % PERIOD)
      const duties =
        from === PERIOD && !answer.isEmpty ? indices.map((validatorIndex) => ({ validatorIndex, positions: [7] })) : []
      return { from: epoch(from), until: epoch(from + PERIOD - 1), duties }
    },
  })
  const { log, lines } = recordingLog()
  return { periods: new SyncPeriods({ beacon, pools: { at: () => pools }, log }), pool, pools, requests, answer, lines }
}

describe('SyncPeriods', () => {
  it('requests a period once per epoch, starting one epoch ahead, although it is called in each slot', async () => {
    const { periods, requests } = setUp()
    for (let at = PERIOD - 2; at <= PERIOD; at++)
      for (let times = 0; times < 3; times++) await periods.ensure(epoch(at), signal)
    assert.deepEqual(requests, [PERIOD - 2, PERIOD - 1, PERIOD, PERIOD])
  })

  it('finds a duty one epoch after a wrongly empty answer', async () => {
    const { periods, answer } = setUp()
    answer.isEmpty = true
    await periods.ensure(epoch(PERIOD), signal)

    answer.isEmpty = false
    await periods.ensure(epoch(PERIOD + 1), signal)

    assert.equal(periods.getMessageDuties(slot((PERIOD + 1) * 32)).length, 1)
  })

  it('keeps a known duty after an empty answer, even if the pools have changed', async () => {
    const { periods, pool, pools, answer } = setUp()
    await periods.ensure(epoch(PERIOD), signal)

    answer.isEmpty = true
    await periods.ensure(epoch(PERIOD + 1), signal)
    pools.push({ ...pool, validatorIndex: 78 as ValidatorIndex })
    await periods.ensure(epoch(PERIOD + 1), signal)

    assert.equal(periods.getMessageDuties(slot((PERIOD + 1) * 32)).length, 1)
  })

  it('stops subscribing for a pool that this node no longer serves', async () => {
    const { periods, pool, pools, answer } = setUp()
    await periods.ensure(epoch(PERIOD), signal)

    answer.isEmpty = true
    pools[0] = { ...pool, validatorIndex: 78 as ValidatorIndex }
    await periods.ensure(epoch(PERIOD), signal)

    assert.deepEqual(periods.getActivePeriods(epoch(PERIOD)), [])
  })

  it('starts and ends a period one slot early, because the next block carries the signatures', async () => {
    const { periods, pool } = setUp()
    const countDuties = (at: number) => periods.getMessageDuties(slot(at)).length
    await periods.ensure(epoch(PERIOD - 1), signal)
    assert.deepEqual([PERIOD * 32 - 2, PERIOD * 32 - 1].map(countDuties), [0, 1])
    assert.deepEqual(periods.getMessageDuties(slot(PERIOD * 32)), [
      {
        type: 'sync-message',
        pool,
        slot: PERIOD * 32,
        member: { validatorIndex: pool.validatorIndex, positions: [7] },
      },
    ])

    await periods.ensure(epoch(2 * PERIOD - 1), signal)
    assert.deepEqual([2 * PERIOD * 32 - 2, 2 * PERIOD * 32 - 1].map(countDuties), [1, 0])
    assert.deepEqual(
      periods.getActivePeriods(epoch(2 * PERIOD - 1)).map(({ from }) => from),
      [PERIOD],
    )
    assert.deepEqual(periods.getActivePeriods(epoch(2 * PERIOD)), [])
  })

  it('gives no duty to a pool outside the committee, while another pool is in it', async () => {
    const { periods, pool, pools } = setUp()
    await periods.ensure(epoch(PERIOD), signal)
    pools.push({ ...pool, validatorIndex: 78 as ValidatorIndex })

    const duties = periods.getMessageDuties(slot(PERIOD * 32))

    assert.deepEqual(
      duties.map((duty) => duty.pool),
      [pool],
    )
  })

  it('requests a period again after a pool is added, and after a failure', async () => {
    const { periods, pool, pools, requests, answer, lines } = setUp()
    answer.fails = true
    await periods.ensure(epoch(3), signal)
    assert.equal(requests.length, 2)
    assert.equal(lines.length, 2)

    answer.fails = false
    await periods.ensure(epoch(3), signal)
    assert.equal(requests.length, 3)

    pools.push({ ...pool, validatorIndex: 78 as ValidatorIndex })
    await periods.ensure(epoch(3), signal)
    await periods.ensure(epoch(3), signal)
    assert.equal(requests.length, 4)

    pools.length = 0
    await periods.ensure(epoch(600), signal)
    assert.equal(requests.length, 4)
  })
})
