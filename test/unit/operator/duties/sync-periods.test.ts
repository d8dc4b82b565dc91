import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Epoch, ValidatorIndex } from '#common/ids.ts'
import type { BeaconNode } from '#ethereum/ports/beacon.ts'
import { SyncPeriods } from '#operator/duties/sync-periods.ts'
import { partialMock } from '#test/support/mock.ts'
import { recordingLog, slot, testPool } from '#test/support/operator/duties.ts'

const { signal } = new AbortController()
const epoch = (value: number): Epoch => value as Epoch
/** A sync committee serves for a period of this many epochs. */
const PERIOD_LENGTH = 256
/** The pool's validator is in the committee of the second period, which has these epochs and slots. */
const FIRST_EPOCH = PERIOD_LENGTH
const LAST_EPOCH = 2 * PERIOD_LENGTH - 1
const FIRST_SLOT = FIRST_EPOCH * 32
const LAST_SLOT = LAST_EPOCH * 32 + 31

/** `requests` has the epochs that the beacon node was asked about. A test changes `answer` to make that node faulty. */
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

      const from = of - (of % PERIOD_LENGTH)
      const duties =
        from === FIRST_EPOCH && !answer.isEmpty
          ? indices.map((validatorIndex) => ({ validatorIndex, positions: [7] }))
          : []
      return { from: epoch(from), until: epoch(from + PERIOD_LENGTH - 1), duties }
    },
  })
  const { log, lines } = recordingLog()
  const periods = new SyncPeriods({ beacon, pools: { at: () => pools }, log })
  const otherPool = { ...pool, validatorIndex: 78 as ValidatorIndex }
  const ensure = (now: number) => periods.ensure(epoch(now), signal)
  const countDutiesIn = (slotNumber: number) => periods.getMessageDuties(slot(slotNumber)).length
  return { periods, ensure, countDutiesIn, pool, otherPool, pools, requests, answer, lines }
}

describe('SyncPeriods.ensure', () => {
  it('requests the current period once per epoch, although it is called in each slot', async () => {
    const { ensure, requests } = setUp()

    for (const now of [3, 3, 3, 4, 4, 4]) await ensure(now)

    assert.deepEqual(requests, [3, 4])
  })

  it('requests the next period one epoch ahead, and again when it begins', async () => {
    const { ensure, requests } = setUp()

    await ensure(FIRST_EPOCH - 2)
    assert.deepEqual(requests.splice(0), [FIRST_EPOCH - 2])

    await ensure(FIRST_EPOCH - 1)
    await ensure(FIRST_EPOCH - 1)
    assert.deepEqual(requests.splice(0), [FIRST_EPOCH - 1, FIRST_EPOCH])

    await ensure(FIRST_EPOCH)
    assert.deepEqual(requests, [FIRST_EPOCH])
  })

  it('logs the failed requests for this epoch and the next, and retries at the next call', async () => {
    const { ensure, requests, answer, lines } = setUp()
    answer.fails = true
    await ensure(3)
    assert.deepEqual(requests.splice(0), [3, 4])
    assert.equal(lines.length, 2)

    answer.fails = false
    await ensure(3)

    assert.deepEqual(requests, [3])
  })

  it('requests the period once more after a pool is added', async () => {
    const { ensure, otherPool, pools, requests } = setUp()
    await ensure(3)

    pools.push(otherPool)
    await ensure(3)
    await ensure(3)

    assert.deepEqual(requests, [3, 3])
  })

  it('sends no request without pools', async () => {
    const { ensure, pools, requests } = setUp()
    pools.length = 0

    await ensure(600)

    assert.deepEqual(requests, [])
  })
})

describe('SyncPeriods.getMessageDuties', () => {
  it('returns a duty with the validator’s positions in the committee', async () => {
    const { periods, ensure, pool } = setUp()
    await ensure(FIRST_EPOCH - 1)

    const duties = periods.getMessageDuties(slot(FIRST_SLOT))

    const member = { validatorIndex: pool.validatorIndex, positions: [7] }
    assert.deepEqual(duties, [{ type: 'sync-message', pool, slot: FIRST_SLOT, member }])
  })

  it('starts one slot before the period, because a slot’s signatures go into the next block', async () => {
    const { ensure, countDutiesIn } = setUp()

    await ensure(FIRST_EPOCH - 1)

    assert.equal(countDutiesIn(FIRST_SLOT - 2), 0)
    assert.equal(countDutiesIn(FIRST_SLOT - 1), 1)
  })

  it('ends one slot before the period ends, because a slot’s signatures go into the next block', async () => {
    const { ensure, countDutiesIn } = setUp()

    await ensure(LAST_EPOCH)

    assert.equal(countDutiesIn(LAST_SLOT - 1), 1)
    assert.equal(countDutiesIn(LAST_SLOT), 0)
  })

  it('finds a duty one epoch after the beacon node has wrongly returned none', async () => {
    const { ensure, countDutiesIn, answer } = setUp()
    answer.isEmpty = true
    await ensure(FIRST_EPOCH)

    answer.isEmpty = false
    await ensure(FIRST_EPOCH + 1)

    assert.equal(countDutiesIn(FIRST_SLOT + 32), 1)
  })

  it('keeps a known duty after an empty answer, even if the pools have changed', async () => {
    const { ensure, countDutiesIn, otherPool, pools, answer } = setUp()
    await ensure(FIRST_EPOCH)

    answer.isEmpty = true
    await ensure(FIRST_EPOCH + 1)
    pools.push(otherPool)
    await ensure(FIRST_EPOCH + 1)

    assert.equal(countDutiesIn(FIRST_SLOT + 32), 1)
  })

  it('gives no duty to a pool outside the committee, while another pool is in it', async () => {
    const { periods, ensure, pool, otherPool, pools } = setUp()
    await ensure(FIRST_EPOCH)
    pools.push(otherPool)

    const poolsWithDuty = periods.getMessageDuties(slot(FIRST_SLOT)).map((duty) => duty.pool)

    assert.deepEqual(poolsWithDuty, [pool])
  })
})

describe('SyncPeriods.getActivePeriods, which the operator subscribes to', () => {
  it('returns a period until its last epoch, and not afterwards', async () => {
    const { periods, ensure } = setUp()
    const listStartsIn = (now: number) => periods.getActivePeriods(epoch(now)).map(({ from }) => from)

    await ensure(LAST_EPOCH)

    assert.deepEqual(listStartsIn(LAST_EPOCH), [FIRST_EPOCH])
    assert.deepEqual(listStartsIn(LAST_EPOCH + 1), [])
  })

  it('drops the period of a pool that this node no longer serves', async () => {
    const { periods, ensure, otherPool, pools, answer } = setUp()
    await ensure(FIRST_EPOCH)

    answer.isEmpty = true
    pools[0] = otherPool
    await ensure(FIRST_EPOCH)

    assert.deepEqual(periods.getActivePeriods(epoch(FIRST_EPOCH)), [])
  })
})
