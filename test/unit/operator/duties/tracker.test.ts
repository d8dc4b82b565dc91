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

// All duties are of slot 100. The tracker stops waiting for a duty's inclusion two epochs later.
const LAST_CHANCE = slot(164)
const TOO_LATE = slot(165)
const attestation = attestationDuty(pool, 100)
const proposal = proposalDuty(pool, 100)
const member = { validatorIndex: pool.validatorIndex, positions: [4, 9] }
const syncMessage = { type: 'sync-message', pool, slot: slot(100), member } as const
const payload = {
  type: 'payload',
  pool,
  slot: slot(100),
  block: partialMock<BlockWithPayload>({ blockRoot: '99 100:ours' as Root }),
} as const

/**
 * Returns a tracker of one duty. A test writes a chain as the slots of its blocks, such as "99 100:ours 102", and that
 * text is also the root of the chain's head. A block marked ":ours" is our proposal, or includes our duty if a block of
 * its slot can. The body of a block marked ":unreadable" cannot be read.
 */
function track(duty: Duty) {
  const blocksRead: string[] = []

  const includesDuty = (chain: string): boolean => {
    blocksRead.push(chain)
    if (chain.endsWith(':unreadable')) throw new Error('the state is pruned')
    return chain.endsWith(':ours')
  }

  const { committeeIndex, validatorCommitteeIndex } = attestation.attester
  const beacon = partialMock<BeaconNode>({
    spec: { slotsPerEpoch: 32 },
    async getHeader(chain: string) {
      if (chain === '') return undefined

      const blocks = chain.split(' ')
      return {
        root: chain,
        slot: Number.parseInt(blocks.at(-1) ?? '', 10),
        parentRoot: blocks.slice(0, -1).join(' '),
        proposerIndex: chain.endsWith(':ours') ? pool.validatorIndex : 0,
      }
    },
    getIncludedAttesters: async (chain: string) =>
      includesDuty(chain) ? [{ slot: 100, committeeIndex, positions: [validatorCommitteeIndex] }] : [],
    getIncludedSyncPositions: async (chain: string) => (includesDuty(chain) ? [1, 9] : [1]),
    hasParentPayload: async (chain: string) => includesDuty(chain),
  })
  // `events` has the calls to the metrics. In "included attestation 1", the number is the delay in slots.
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

  /** Makes each of these chains the canonical one, in turn. */
  const follow = async (...chains: readonly string[]): Promise<void> => {
    for (const chain of chains) await tracker.onHead(chain as Root, new AbortController().signal)
  }

  return { tracker, events, lines, blocksRead, follow, getRecord: () => tracker.records()[0] ?? assert.fail() }
}

for (const { duty, withDuty, withoutDuty, expectedEvents } of [
  {
    duty: proposal,
    withDuty: '99 100:ours',
    withoutDuty: '99 101',
    expectedEvents: ['included proposal 0', 'counts for pay'],
  },
  {
    duty: attestation,
    withDuty: '99 101:ours',
    withoutDuty: '99 102',
    expectedEvents: ['included attestation 1', 'counts for pay'],
  },
  {
    duty: syncMessage,
    withDuty: '99 100 101:ours',
    withoutDuty: '99 101',
    expectedEvents: ['included sync-message 1'],
  },
  {
    duty: payload,
    withDuty: '99 100:ours 102:ours',
    withoutDuty: '99 100:ours 103',
    expectedEvents: ['included payload 2'],
  },
  {
    duty: payload,
    withDuty: '99 100:ours 102:ours',
    withoutDuty: '99 103:ours',
    expectedEvents: ['included payload 2'],
  },
]) {
  describe(`DutyTracker, if a reorg from "${withDuty}" to "${withoutDuty}" drops our ${duty.type}`, () => {
    it('stops showing the duty as included, even almost an epoch after its inclusion', async () => {
      const { follow, getRecord } = track(duty)
      await follow(withDuty, `${withDuty} 110 131`)
      assert.equal(getRecord().included, true)

      await follow(withoutDuty)

      assert.notEqual(getRecord().included, true)
    })

    it('reports the duty as missed if no later block includes it', async () => {
      const { tracker, events, lines, follow, getRecord } = track(duty)
      await follow(withDuty, `${withDuty} 110 131`, withoutDuty, `${withoutDuty} 140`)

      tracker.prune(TOO_LATE)

      assert.partialDeepStrictEqual(getRecord(), { included: false, state: 'missed', reason: 'NOT_INCLUDED' })
      assert.deepEqual(events, [`notIncluded ${duty.type}`])
      assert.equal(lines.at(-1)?.data.reason, 'NOT_INCLUDED')
    })

    it('counts the duty once if the first chain wins after all, even if two heads arrive together', async () => {
      const { tracker, events, follow, getRecord } = track(duty)
      await follow(withDuty, withoutDuty)

      await Promise.all([follow(`${withDuty} 140`), follow(`${withDuty} 140 141`)])
      tracker.prune(slot(300))

      assert.equal(getRecord().included, true)
      assert.deepEqual(events, expectedEvents)
    })
  })
}

describe('DutyTracker, which counts an inclusion once its block is an epoch old', () => {
  it('counts an attestation that a reorg has moved from slot 101 to slot 159, with the longer delay', async () => {
    const { tracker, events, follow } = track(attestation)
    await follow('99 101:ours', '99 159:ours')
    tracker.prune(slot(191))

    await follow('99 159:ours 191')

    assert.deepEqual(events, ['included attestation 59', 'counts for pay'])
  })

  for (const [condition, laterChains] of Object.entries({
    'no later head arrives': [],
    'the beacon node has no blocks before slot 139': ['139 140'],
  })) {
    it(`counts our block as neither included nor lost if ${condition}`, async () => {
      const { tracker, events, follow, getRecord } = track(proposal)
      await follow('99 100:ours', ...laterChains)

      tracker.prune(TOO_LATE)

      assert.equal(getRecord().included, undefined)
      assert.deepEqual(events, [])
    })
  }
})

// Another member of the cluster may have published the same message.
for (const duty of [attestation, payload, syncMessage]) {
  describe(`DutyTracker, if the beacon node refuses to publish our ${duty.type}`, () => {
    const refusal = new DutyError('BROADCAST_REFUSED', 'known already')
    const chainWithDuty = '99 100:ours 101:ours'

    it('counts the duty as completed if a block includes it afterwards', async () => {
      const { tracker, events, follow, getRecord } = track(duty)
      tracker.missed(duty, refusal)

      await follow(chainWithDuty)

      assert.equal(getRecord().included, true)
      assert.deepEqual(events, [`completed ${duty.type}`])
    })

    it('counts the duty as completed if a block has included it before', async () => {
      const { tracker, events, follow, getRecord } = track(duty)
      await follow(chainWithDuty)

      tracker.missed(duty, refusal)

      assert.equal(getRecord().included, true)
      assert.deepEqual(events, [`completed ${duty.type}`])
    })

    it('shows the duty as running while it still waits for an inclusion', () => {
      const { tracker, getRecord } = track(duty)
      tracker.missed(duty, refusal)

      tracker.prune(LAST_CHANCE)

      assert.equal(getRecord().state, 'running')
    })

    it('reports the duty as missed, with the refusal as the reason, if no block includes it in time', () => {
      const { tracker, events, lines } = track(duty)
      tracker.missed(duty, refusal)

      tracker.prune(TOO_LATE)

      assert.deepEqual(events, [`missed ${duty.type} BROADCAST_REFUSED`, `notIncluded ${duty.type}`])
      assert.equal(lines.at(-1)?.data.reason, 'BROADCAST_REFUSED')
    })
  })
}

describe('DutyTracker, for a sync message of slot 100, which only the block of slot 101 can include', () => {
  it('counts it as missed if it has failed here and that block lacks it', async () => {
    const { tracker, events, follow } = track(syncMessage)
    tracker.missed(syncMessage, new DutyError('TOO_FEW_PARTIALS'))

    await follow('99 100:ours 101 102:ours 140')

    assert.deepEqual(events, ['missed sync-message TOO_FEW_PARTIALS', 'notIncluded sync-message'])
  })

  for (const [condition, chains] of Object.entries({
    'slot 101 is empty': ['99 100:ours 102:ours 140'],
    'slots 100 to 102 are empty': ['99 103:ours 140'],
    'the block of slot 101 is orphaned': ['99 101:ours', '99 102:ours 140'],
  })) {
    it(`counts it as neither included nor missed if ${condition}`, async () => {
      const { tracker, events, follow, getRecord } = track(syncMessage)

      await follow(...chains)
      tracker.prune(slot(300))

      assert.equal(getRecord().included, undefined)
      assert.deepEqual(events, [])
    })
  }
})

describe('DutyTracker.onHead', () => {
  it('reads each block once, and only from the slot after an attestation up to its inclusion', async () => {
    const { blocksRead, follow } = track(attestation)

    await follow('99 100 101', '99 100 101 102:ours 103', '99 100 101 102:ours 103 104')

    assert.deepEqual(blocksRead, ['99 100 101', '99 100 101 102:ours'])
  })

  it('sees from the headers that our proposal is missing, even if it cannot read a block for an attestation', async () => {
    const { tracker, follow } = track(attestation)
    tracker.due(proposal)

    await follow('99 101:unreadable')

    assert.equal(tracker.records().find(({ type }) => type === 'proposal')?.included, false)
  })

  it('logs a block that it cannot read, and still finds the attestation in a later one', async () => {
    const { lines, follow, getRecord } = track(attestation)

    await follow('99 101:unreadable 102:ours')

    assert.equal(getRecord().included, true)
    assert.equal(lines.at(-1)?.data.reason, 'the state is pruned')
  })
})
