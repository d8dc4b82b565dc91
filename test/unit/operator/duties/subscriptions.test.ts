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
const FULU_SLOT = 1 as Slot
const GLOAS_SLOT = 2 as Slot
const NO_SUCH_ROUTE = 404
const SERVER_ERROR = 500

/** Returns a mock beacon node that records each request's body, or refuses it with the HTTP status `refusesWith`. */
function setUp({ refusesWith }: { readonly refusesWith?: number } = {}) {
  const requests: unknown[] = []
  const warnings: string[] = []
  const log: Log = { debug() {}, info() {}, warn: (message) => warnings.push(message), error() {}, child: () => log }

  const handle = async (body: unknown): Promise<void> => {
    if (refusesWith !== undefined) throw new BeaconError('REFUSED', 'no', { status: refusesWith })
    requests.push(body)
  }

  const beacon = partialMock<BeaconNode>({
    hasSeparatePayloads: (slot) => slot >= GLOAS_SLOT,
    prepareProposers: handle,
    subscribeToCommittees: handle,
    subscribeToSyncCommittee: handle,
  })
  return { ports: { beacon, log }, requests, warnings }
}

describe('prepareProposers', () => {
  const WARNING = 'cannot register the fee recipients: the beacon node may build blocks that the cluster refuses'

  it('sends each validator once, even if two clusters serve it in turn', async () => {
    const { ports, requests } = setUp()

    await prepareProposers(ports, { pools: [createPool(3), createPool(5), createPool(3)], slot: FULU_SLOT }, signal)

    assert.deepEqual(requests, [[createPool(3), createPool(5)]])
  })

  it('sends no request without pools', async () => {
    const { ports, requests } = setUp()

    await prepareProposers(ports, { pools: [], slot: FULU_SLOT }, signal)

    assert.deepEqual(requests, [])
  })

  it('warns instead of rejecting if the beacon node lacks the route before Gloas', async () => {
    const { ports, warnings } = setUp({ refusesWith: NO_SUCH_ROUTE })

    await prepareProposers(ports, { pools: [createPool(3)], slot: FULU_SLOT }, signal)

    assert.deepEqual(warnings, [WARNING])
  })

  it('does not warn if the beacon node lacks the route in Gloas, where it is optional', async () => {
    const { ports, warnings } = setUp({ refusesWith: NO_SUCH_ROUTE })

    await prepareProposers(ports, { pools: [createPool(3)], slot: GLOAS_SLOT }, signal)

    assert.deepEqual(warnings, [])
  })

  it('warns in Gloas too if the route exists and fails', async () => {
    const { ports, warnings } = setUp({ refusesWith: SERVER_ERROR })

    await prepareProposers(ports, { pools: [createPool(3)], slot: GLOAS_SLOT }, signal)

    assert.deepEqual(warnings, [WARNING])
  })
})

describe('subscribeToAttestationSubnets', () => {
  const attester = partialMock<AttesterDuty>({ validatorIndex: 3, committeeIndex: 7, committeesAtSlot: 64, slot: 9 })

  it('sends the committee of each duty, and whether its validator aggregates', async () => {
    const { ports, requests } = setUp()

    await subscribeToAttestationSubnets(ports, [{ attester, isAggregator: true }], signal)

    assert.deepEqual(requests, [[{ ...attester, isAggregator: true }]])
  })

  it('sends no request without duties', async () => {
    const { ports, requests } = setUp()

    await subscribeToAttestationSubnets(ports, [], signal)

    assert.deepEqual(requests, [])
  })

  it('warns instead of rejecting if the beacon node refuses', async () => {
    const { ports, warnings } = setUp({ refusesWith: NO_SUCH_ROUTE })

    await subscribeToAttestationSubnets(ports, [{ attester, isAggregator: false }], signal)

    assert.equal(warnings.length, 1)
  })
})

describe('subscribeToSyncSubnets', () => {
  const period = partialMock<SyncPeriod>({ from: 0, until: 255, duties: [{ validatorIndex: 3, positions: [7] }] })

  it('sends the sync committee period with our validators in it', async () => {
    const { ports, requests } = setUp()

    await subscribeToSyncSubnets(ports, [period], signal)

    assert.deepEqual(requests, [period])
  })

  it('sends no request without periods', async () => {
    const { ports, requests } = setUp()

    await subscribeToSyncSubnets(ports, [], signal)

    assert.deepEqual(requests, [])
  })

  it('warns instead of rejecting if the beacon node refuses', async () => {
    const { ports, warnings } = setUp({ refusesWith: NO_SUCH_ROUTE })

    await subscribeToSyncSubnets(ports, [period], signal)

    assert.equal(warnings.length, 1)
  })
})
