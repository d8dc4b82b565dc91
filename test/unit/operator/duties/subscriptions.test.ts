import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Slot, ValidatorIndex } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import { type AttesterDuty, BeaconError, type BeaconNode, type SyncPeriod } from '#ethereum/ports/beacon.ts'
import {
  prepareProposers,
  subscribeToAttestationSubnets,
  subscribeToSyncSubnets,
} from '#operator/duties/subscriptions.ts'
import type { DutyPool } from '#operator/duties/types.ts'
import { partialMock } from '#test/support/mock.ts'

const { signal } = new AbortController()
const createPool = (index: number) =>
  partialMock<DutyPool>({ validatorIndex: index as ValidatorIndex, feeRecipient: `0x${'fe'.repeat(20)}` })
const [FULU, GLOAS] = [1, 2] as [Slot, Slot]

/** A mock beacon node that records requests, or rejects them. */
function setUp({ refuses = false, status = 404 } = {}) {
  const events: unknown[] = []
  const warnings: string[] = []
  const log: Log = { debug() {}, info() {}, warn: (message) => warnings.push(message), error() {}, child: () => log }

  const take = async (entries: unknown): Promise<void> => {
    if (refuses) throw new BeaconError('REFUSED', 'no', { status })
    events.push(entries)
  }

  const beacon = partialMock<BeaconNode>({
    hasSeparatePayloads: (slot) => slot >= GLOAS,
    prepareProposers: take,
    subscribeToCommittees: take,
    subscribeToSyncCommittee: take,
  })
  return { ports: { beacon, log }, events, warnings }
}

describe('subscriptions at the beacon node', () => {
  it('prepareProposers sends each validator once, even if two clusters serve it in turn', async () => {
    const { ports, events } = setUp()
    await prepareProposers(ports, { pools: [createPool(3), createPool(5), createPool(3)], slot: FULU }, signal)
    assert.deepEqual(events, [[createPool(3), createPool(5)]])
  })

  it('subscribeToAttestationSubnets sends the committees of the duties', async () => {
    const { ports, events } = setUp()
    const attester = partialMock<AttesterDuty>({ validatorIndex: 3, committeeIndex: 7, committeesAtSlot: 64, slot: 9 })
    await subscribeToAttestationSubnets(ports, [{ attester, isAggregator: true }], signal)
    assert.deepEqual(events, [[{ ...attester, isAggregator: true }]])
  })

  it('subscribeToSyncSubnets sends the validators of the sync committee', async () => {
    const { ports, events } = setUp()
    const period = partialMock<SyncPeriod>({ from: 0, until: 255, duties: [{ validatorIndex: 3, positions: [7] }] })
    await subscribeToSyncSubnets(ports, [period], signal)
    assert.deepEqual(events, [period])
  })

  it('send no request without validators, and never reject', async () => {
    const silent = setUp()
    await prepareProposers(silent.ports, { pools: [], slot: FULU }, signal)
    await subscribeToAttestationSubnets(silent.ports, [], signal)
    await subscribeToSyncSubnets(silent.ports, [], signal)
    assert.deepEqual(silent.events, [])

    const { ports, warnings } = setUp({ refuses: true })
    // From Gloas on a node may lack the route.
    for (const slot of [FULU, GLOAS]) await prepareProposers(ports, { pools: [createPool(3)], slot }, signal)
    await subscribeToAttestationSubnets(ports, [{ attester: {} as AttesterDuty, isAggregator: false }], signal)
    await subscribeToSyncSubnets(ports, [{} as SyncPeriod], signal)
    assert.equal(warnings.length, 3)
  })

  it('prepareProposers warns after Gloas too, if the route exists and fails', async () => {
    const { ports, warnings } = setUp({ refuses: true, status: 500 })
    await prepareProposers(ports, { pools: [createPool(3)], slot: GLOAS }, signal)
    assert.deepEqual(warnings, [
      'cannot register the fee recipients: the beacon node may build blocks that the cluster refuses',
    ])
  })
})
