import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Milliseconds } from '#common/ids.ts'
import { silentLog } from '#common/log.ts'
import type { Store } from '#common/store.ts'
import { createDutyStatistics } from '#operator/app/status/duty-statistics.ts'
import { createIncidentLog } from '#operator/app/status/incidents.ts'
import { memoryStore } from '#test/support/operator/pay.ts'

const MINUTE_MS = 60_000
const START = 1_000 * MINUTE_MS

/** Returns an incident log, and the observer through which the duties feed it. */
function setUp(store: Pick<Store, 'get' | 'put'> = memoryStore()) {
  let now = START
  const incidents = createIncidentLog({ clock: { now: () => now as Milliseconds }, store, log: silentLog })

  const waitMinutes = (minutes: number): void => {
    now += minutes * MINUTE_MS
  }

  return { read: incidents.read, observe: createDutyStatistics(incidents).observe, waitMinutes }
}

describe('the incident log', () => {
  it('remembers a suspected double vote across a restart', () => {
    const store = memoryStore()

    setUp(store).observe.doubleVoteSuspected()

    assert.equal(setUp(store).read().doubleVoteAt, START)
  })

  it('records a suspected double vote without failing the duty if the disk is full', () => {
    const { observe, read } = setUp({ get: () => undefined, put: () => assert.fail('disk full') })

    observe.doubleVoteSuspected()

    assert.equal(read().doubleVoteAt, START)
  })

  it('counts a chain split once if two producers see it in the same epoch', () => {
    const { observe, read } = setUp()

    for (const epoch of [7, 7, 8]) observe.chainSplit(epoch)

    assert.equal(read().chainSplitsAt.length, 2)
  })

  it('counts a duty once if two seats report its verdict', () => {
    const { observe, read } = setUp()

    for (const id of ['first', 'first', 'second']) observe.notIncluded('attestation', id)
    observe.included('attestation', 1, 'third')

    assert.deepEqual(read().inclusion[0], { included: 1, missed: 2 })
  })

  for (const [minutes, latest, earlier] of [
    [4, 1, 0],
    [5, 1, 1],
    [60, 1, 1],
    [61, 0, 1],
    [66, 0, 0],
  ] as const) {
    it(`counts a missed duty ${latest} and ${earlier} times in the two windows after ${minutes} minutes`, () => {
      const { observe, read, waitMinutes } = setUp()

      observe.notIncluded('attestation', 'duty')
      waitMinutes(minutes)

      assert.deepEqual(
        read().inclusion.map(({ missed }) => missed),
        [latest, earlier],
      )
    })
  }
})
