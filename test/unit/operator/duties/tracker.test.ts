import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Root } from '#common/ids.ts'
import type { BeaconNode } from '#ethereum/ports/beacon.ts'
import { DutyError } from '#operator/duties/reasons.ts'
import { DutyTracker } from '#operator/duties/tracker.ts'
import type { BlockWithPayload, Duty } from '#operator/duties/types.ts'
import { partialMock } from '#test/support/mock.ts'
import {
  attestationDuty,
  proposalDuty,
  recordingLog,
  recordingMetrics,
  slot,
  testPool,
} from '#test/support/operator/duties.ts'

const { pool } = testPool()
const attestation = attestationDuty(pool, 100)
const proposal = proposalDuty(pool, 100)
const member = { validatorIndex: pool.validatorIndex, positions: [4, 9] }
const syncMessage = { type: 'sync-message', pool, slot: slot(100), member } as const
const payload = {
  type: 'payload',
  pool,
  slot: slot(100),
  block: partialMock<BlockWithPayload>({ blockRoot: '99 100+' as Root }),
} as const
const refusal = new DutyError('BROADCAST_REFUSED', 'known already')

/**
 * Returns a tracker of one duty of slot 100. A block's root is the list of the slots of its branch, such as
 * "99 100+ 102". A block with "+" includes the duty if it can, and one with "?" cannot be read.
 */
function track(duty: Duty) {
  const reads: string[] = []

  const hasDuty = (id: string): boolean => {
    reads.push(id)
    if (id.endsWith('?')) throw new Error('the state is pruned')
    return id.endsWith('+')
  }

  const { committeeIndex, validatorCommitteeIndex } = attestation.attester
  const beacon = partialMock<BeaconNode>({
    spec: { slotsPerEpoch: 32 },
    async getHeader(id: string) {
      if (id === '') return undefined

      const blocks = id.split(' ')
      return {
        root: id,
        slot: Number.parseInt(blocks.at(-1) ?? '', 10),
        parentRoot: blocks.slice(0, -1).join(' '),
        proposerIndex: id.endsWith('+') ? pool.validatorIndex : 0,
      }
    },
    getIncludedAttesters: async (id: string) =>
      hasDuty(id) ? [{ slot: 100, committeeIndex, positions: [validatorCommitteeIndex] }] : [],
    getIncludedSyncPositions: async (id: string) => (hasDuty(id) ? [1, 9] : [1]),
    hasParentPayload: async (id: string) => hasDuty(id),
  })
  const { metrics, events } = recordingMetrics()
  const { log, lines } = recordingLog()
  const tracker = new DutyTracker({
    beacon,
    metrics,
    log,
    participationObserver: { onIncluded: () => events.push('counts for pay') },
  })
  tracker.due(duty)
  events.length = 0

  const follow = async (...heads: readonly string[]): Promise<void> => {
    for (const head of heads) await tracker.onHead(head as Root, new AbortController().signal)
  }

  return { tracker, events, lines, reads, follow, isIncluded: () => tracker.records()[0]?.included }
}

describe('DutyTracker, in a reorg', () => {
  const cases = [
    { duty: proposal, withDuty: '99 100+', withoutDuty: '99 101', counted: ['included proposal 0', 'counts for pay'] },
    {
      duty: attestation,
      withDuty: '99 101+',
      withoutDuty: '99 102',
      counted: ['included attestation 1', 'counts for pay'],
    },
    { duty: syncMessage, withDuty: '99 100 101+', withoutDuty: '99 101', counted: ['included sync-message 1'] },
    { duty: payload, withDuty: '99 100+ 102+', withoutDuty: '99 100+ 103', counted: ['included payload 2'] },
    { duty: payload, withDuty: '99 100+ 102+', withoutDuty: '99 103+', counted: ['included payload 2'] },
  ]

  for (const { duty, withDuty, withoutDuty, counted } of cases) {
    it(`warns that the ${duty.type} is not on chain if "${withoutDuty}" replaces "${withDuty}"`, async () => {
      const { tracker, events, lines, follow, isIncluded } = track(duty)
      await follow(withDuty, `${withDuty} 110 131`)
      assert.equal(isIncluded(), true)

      await follow(withoutDuty)
      assert.notEqual(isIncluded(), true)

      await follow(`${withoutDuty} 140`)
      tracker.prune(slot(165))
      assert.equal(isIncluded(), false)
      assert.deepEqual(events, [`notIncluded ${duty.type}`])
      assert.equal(lines.at(-1)?.data.reason, 'NOT_INCLUDED')
      assert.equal(tracker.records()[0]?.state, 'missed')
      assert.equal(tracker.records()[0]?.reason, 'NOT_INCLUDED')
    })

    it(`counts the ${duty.type} once if "${withDuty}" wins against "${withoutDuty}" in the end`, async () => {
      const { tracker, events, follow, isIncluded } = track(duty)
      await follow(withDuty, withoutDuty)
      await Promise.all([follow(`${withDuty} 140`), follow(`${withDuty} 140 141`)])
      tracker.prune(slot(300))
      assert.equal(isIncluded(), true)
      assert.deepEqual(events, counted)
    })
  }

  it('counts an attestation by the block that includes it again, however late', async () => {
    const { tracker, events, follow } = track(attestation)
    await follow('99 101+', '99 159+')
    tracker.prune(slot(191))
    await follow('99 159+ 191')
    assert.deepEqual(events, ['included attestation 59', 'counts for pay'])
  })

  it('counts a block as neither included nor lost if no later head decides it', async () => {
    for (const laterHeads of [[], ['139 140']]) {
      const { tracker, events, follow, isIncluded } = track(proposal)
      await follow('99 100+', ...laterHeads)
      tracker.prune(slot(165))
      assert.equal(isIncluded(), undefined)
      assert.deepEqual(events, [])
    }
  })
})

describe('DutyTracker, for a duty that the beacon node rejects', () => {
  for (const duty of [attestation, payload, syncMessage]) {
    it(`counts the ${duty.type} as done if a block includes it, whoever published it`, async () => {
      for (const isRefusedFirst of [true, false]) {
        const { tracker, events, follow, isIncluded } = track(duty)
        if (isRefusedFirst) tracker.missed(duty, refusal)
        await follow('99 100+ 101+')
        if (!isRefusedFirst) tracker.missed(duty, refusal)
        assert.equal(isIncluded(), true)
        assert.deepEqual(events, [`completed ${duty.type}`])
      }
    })

    it(`counts the ${duty.type} as missed, with that reason, if no block includes it`, () => {
      const { tracker, events, lines } = track(duty)
      tracker.missed(duty, refusal)
      tracker.prune(slot(164))
      assert.equal(tracker.records()[0]?.state, 'running')

      tracker.prune(slot(165))
      assert.deepEqual(events, [`missed ${duty.type} BROADCAST_REFUSED`, `notIncluded ${duty.type}`])
      assert.equal(lines.at(-1)?.data.reason, 'BROADCAST_REFUSED', 'the log does not say that it was published')
    })
  }
})

describe('DutyTracker, for a sync message', () => {
  it('counts it as missed if it has failed here and the next slot’s block lacks it', async () => {
    const { tracker, events, follow } = track(syncMessage)
    tracker.missed(syncMessage, new DutyError('TOO_FEW_PARTIALS'))
    await follow('99 100+ 101 102+ 140')
    assert.deepEqual(events, ['missed sync-message TOO_FEW_PARTIALS', 'notIncluded sync-message'])
  })

  it('does not count it if the next slot is empty, or its block is orphaned', async () => {
    for (const heads of [['99 100+ 102+ 140'], ['99 103+ 140'], ['99 101+', '99 102+ 140']]) {
      const { tracker, events, follow, isIncluded } = track(syncMessage)
      await follow(...heads)
      tracker.prune(slot(300))
      assert.equal(isIncluded(), undefined)
      assert.deepEqual(events, [])
    }
  })
})

describe('DutyTracker.onHead', () => {
  it('reads each block once, and only from the duty to its inclusion', async () => {
    const { reads, follow } = track(attestation)
    await follow('99 100 101', '99 100 101 102+ 103', '99 100 101 102+ 103 104')
    assert.deepEqual(reads, ['99 100 101', '99 100 101 102+'])
  })

  it('judges a proposal by its header if the same block cannot be read for an attestation', async () => {
    const { tracker, follow } = track(attestation)
    tracker.due(proposal)
    await follow('99 101?')
    assert.equal(tracker.records()[1]?.included, false)
  })

  it('logs a block that it cannot read, and finds a duty in a later one', async () => {
    const { lines, follow, isIncluded } = track(attestation)
    await follow('99 101? 102+')
    assert.equal(isIncluded(), true)
    assert.equal(lines.at(-1)?.data.reason, 'the state is pruned')
  })
})
