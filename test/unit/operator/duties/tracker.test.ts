import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Root } from '../../../../client/ids.ts'
import type { BeaconNode } from '../../../../ethereum/core/ports/beacon.ts'
import { DutyError } from '../../../../operator/duties/reasons.ts'
import { DutyTracker } from '../../../../operator/duties/tracker.ts'
import type { BlockWithPayload } from '../../../../operator/duties/types.ts'
import { attestationDuty, recordingLog, recordingMetrics, root, slot, testPool } from './support.ts'

describe('DutyTracker, for an attestation that the beacon node rejects', () => {
  const duty = attestationDuty(testPool().pool, 100)
  const refusal = new DutyError(
    'BROADCAST_REFUSED',
    'publish attestation: the beacon node answered 400: PriorAttestationKnown',
  )

  /** A tracker on a chain whose only block includes the duty. */
  function tracker() {
    const { committeeIndex, validatorCommitteeIndex } = duty.attester
    const beacon = {
      spec: { slotsPerEpoch: 32 },
      getHeader: async (id: string) =>
        id === root('head') ? { slot: slot(101), parentRoot: root('parent') } : undefined,
      getIncludedAttesters: async () => [
        { slot: duty.slot, committeeIndex, positions: [validatorCommitteeIndex], root: root('data') },
      ],
    } as unknown as BeaconNode
    const { metrics, events } = recordingMetrics()
    const { log, lines } = recordingLog()
    const made = new DutyTracker({ beacon, metrics, log, witness: { onIncluded: () => {} } })
    made.due(duty)
    return { tracker: made, events, lines, look: () => made.onHead(root('head'), new AbortController().signal) }
  }

  it('counts it as done if a block includes it, whoever published it', async () => {
    for (const isRefusedFirst of [true, false]) {
      const { tracker: made, events, look } = tracker()
      if (isRefusedFirst) made.missed(duty, refusal)
      await look()
      if (!isRefusedFirst) made.missed(duty, refusal)
      assert.deepEqual(
        made.records().map(({ state, included, reason }) => ({ state, included, reason })),
        [{ state: 'completed', included: true, reason: undefined }],
      )
      assert.deepEqual(
        events.filter((line) => /missed|completed/.test(line)),
        ['completed attestation'],
      )
    }
  })

  it('counts it as missed, with that reason, if no block includes it', () => {
    const { tracker: made, events, lines } = tracker()
    made.missed(duty, refusal)
    made.prune(slot(164))
    assert.equal(made.records()[0]?.state, 'running')
    made.prune(slot(165))
    assert.deepEqual([made.records()[0]?.state, made.records()[0]?.reason], ['missed', 'BROADCAST_REFUSED'])
    assert.deepEqual(events, ['due attestation', 'missed attestation BROADCAST_REFUSED', 'notIncluded attestation'])
    assert.equal(lines.at(-1)?.data.reason, 'BROADCAST_REFUSED', 'the log does not say that it was published')
  })
})

it('DutyTracker reads no block that is older than all pending duties', async () => {
  const read: number[] = []
  const beacon = {
    spec: { slotsPerEpoch: 32 },
    getHeader: async (id: string) => ({ slot: Number(id), parentRoot: String(Number(id) - 1) }),
    async getIncludedAttesters(id: string) {
      read.push(Number(id))
      return []
    },
  } as unknown as BeaconNode
  const tracker = new DutyTracker({
    beacon,
    metrics: recordingMetrics().metrics,
    log: recordingLog().log,
    witness: { onIncluded: () => {} },
  })
  for (const at of [101, 100]) tracker.due(attestationDuty(testPool().pool, at))
  await tracker.onHead('102' as Root, new AbortController().signal)
  assert.deepEqual(read, [102, 101, 100])
})

describe('DutyTracker, for a sync message', () => {
  const { pool } = testPool()
  const duty = {
    type: 'sync-message',
    pool,
    slot: slot(100),
    member: { validatorIndex: pool.validatorIndex, positions: [4, 9] },
  } as const

  /** A tracker on a chain with blocks at these slots. Those with `true` include the message. */
  async function outcomeOn(blocks: Readonly<Record<number, boolean>>, failure?: DutyError) {
    const slots = Object.keys(blocks).map(Number)
    const rootAt = (at: number): Root => root(`block ${slots[at]}`)
    const find = (id: string): number => slots.findIndex((_, at) => rootAt(at) === id)
    const beacon = {
      spec: { slotsPerEpoch: 32 },
      getHeader: async (id: string) => {
        const at = find(id)
        return at < 0 ? undefined : { slot: slot(slots[at] ?? 0), parentRoot: rootAt(at - 1) }
      },
      getIncludedAttesters: async () => [],
      getIncludedSyncPositions: async (id: string) => (blocks[slots[find(id)] ?? 0] ? [1, 9] : [1]),
    } as unknown as BeaconNode
    const { metrics, events } = recordingMetrics()
    const tracker = new DutyTracker({
      beacon,
      metrics,
      log: recordingLog().log,
      witness: { onIncluded: () => assert.fail('not for pay') },
    })
    tracker.due(duty)
    if (failure === undefined) tracker.completed(duty, 0)
    else tracker.missed(duty, failure)
    for (const at of slots.keys()) await tracker.onHead(rootAt(at), new AbortController().signal)
    const [record] = tracker.records()
    return { state: record?.state, included: record?.included, events: events.slice(1) }
  }
  const tooFew = new DutyError('TOO_FEW_PARTIALS')

  it('counts it as included if, and only if, the next slot’s block has it', async () => {
    assert.deepEqual(await outcomeOn({ 100: true, 101: true }), {
      state: 'completed',
      included: true,
      events: ['completed sync-message', 'included sync-message 1'],
    })
    assert.deepEqual(await outcomeOn({ 100: true, 101: false, 102: true }), {
      state: 'completed',
      included: false,
      events: ['completed sync-message', 'notIncluded sync-message'],
    })
  })

  it('does not count it as lost if the next slot is empty', async () => {
    for (const blocks of [
      { 100: true, 102: true },
      { 99: true, 103: true },
    ]) {
      assert.deepEqual(await outcomeOn(blocks), {
        state: 'completed',
        included: undefined,
        events: ['completed sync-message'],
      })
    }
  })

  it('counts it as done if other members have published it, and as missed otherwise', async () => {
    assert.deepEqual(await outcomeOn({ 101: true }, tooFew), {
      state: 'completed',
      included: true,
      events: ['completed sync-message', 'included sync-message 1'],
    })
    assert.deepEqual(await outcomeOn({ 101: false }, tooFew), {
      state: 'missed',
      included: false,
      events: ['missed sync-message TOO_FEW_PARTIALS', 'notIncluded sync-message'],
    })
  })
})

describe('DutyTracker, for a separate payload', () => {
  const { pool } = testPool()
  const block = { blockRoot: root('block 100') } as BlockWithPayload
  const duty = { type: 'payload', pool, slot: slot(100), block } as const

  it('counts it as included if, and only if, the next block builds on it', async () => {
    for (const isBuiltOn of [true, false]) {
      const beacon = {
        spec: { slotsPerEpoch: 32 },
        getHeader: async (id: string) =>
          id === root('head') ? { slot: slot(102), parentRoot: block.blockRoot } : undefined,
        getIncludedAttesters: async () => [],
        hasParentPayload: async () => isBuiltOn,
      } as unknown as BeaconNode
      const { metrics, events } = recordingMetrics()
      const tracker = new DutyTracker({
        beacon,
        metrics,
        log: recordingLog().log,
        witness: { onIncluded: () => assert.fail('not for pay') },
      })
      tracker.due(duty)
      tracker.missed(duty, new DutyError('BROADCAST_REFUSED', 'known already'))
      await tracker.onHead(root('head'), new AbortController().signal)
      const expected = isBuiltOn
        ? ['completed payload', 'included payload 2']
        : ['missed payload BROADCAST_REFUSED', 'notIncluded payload']
      assert.deepEqual(events.slice(1), expected)
    }
  })
})
