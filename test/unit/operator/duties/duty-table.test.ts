import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Epoch, Slot } from '#common/ids.ts'
import type { BeaconNode, HeadEvent } from '#ethereum/ports/beacon.ts'
import { BeaconError } from '#ethereum/ports/beacon.ts'
import { DutyTable } from '#operator/duties/duty-table.ts'
import { partialMock } from '#test/support/mock.ts'
import { attestationDuty, recordingLog, root, slot, testPool } from '#test/support/operator/duties.ts'

const { signal } = new AbortController()
const epoch = (value: number): Epoch => value as Epoch

const firstSlotOf = (epochNumber: number): Slot => slot(32 * epochNumber)
/** Unless a test says otherwise, the head is in this epoch, which is before Fulu and Gloas. */
const EPOCH = epoch(3)
const FULU_EPOCH = 5
const GLOAS_EPOCH = 9

// A list of duties comes with its dependent root: the block that has determined it. Each head event names the dependent
// roots of its own chain, so a mismatch shows that a reorg has changed the duties.
const ORIGINAL_ROOT = root('original')
const REORG_ROOT = root('after a reorg')
const UNRELATED_ROOT = root('unrelated')

/** Returns a table for one pool. A test changes `node` to change the beacon node's answers. */
function setUp() {
  const { pool } = testPool()
  const pools = [pool]
  const { log, lines } = recordingLog()
  /** Such as "attester 3" for the attester duties of epoch 3. */
  const requests: string[] = []
  const node = {
    head: { root: root('head'), slot: slot(98) },
    dependentRoot: ORIGINAL_ROOT,
    attestationSlot: slot(100),
    failure: undefined as Error | undefined,
  }
  const beacon = partialMock<BeaconNode>({
    spec: { slotsPerEpoch: 32, values: { FULU_FORK_EPOCH: String(FULU_EPOCH) } },
    hasSeparatePayloads: (of: Slot) => of >= firstSlotOf(GLOAS_EPOCH),
    getHeader: async (id: string) => {
      assert.equal(id, 'head')
      return node.head
    },
    getAttesterDuties: async (of: Epoch) => {
      requests.push(`attester ${of}`)
      if (node.failure !== undefined) throw node.failure

      const duties = [{ ...attestationDuty(pool).attester, slot: node.attestationSlot }]
      return { dependentRoot: node.dependentRoot, duties }
    },
    getProposerDuties: async (of: Epoch) => {
      requests.push(`proposer ${of}`)

      const strangers = { validatorIndex: 1, slot: slot(97) }
      const ours = { validatorIndex: pool.validatorIndex, slot: slot(98) }
      return { dependentRoot: node.dependentRoot, duties: [strangers, ours] }
    },
  })
  const table = new DutyTable({ beacon, pools: { at: () => pools }, log })

  /** Delivers a head event. Its epoch's attesters depend on `previous`, and those of the next epoch on `current`. */
  const receiveHead = ({ previous = UNRELATED_ROOT, current = UNRELATED_ROOT, inEpoch = EPOCH }) =>
    table.onHead(
      partialMock<HeadEvent>({ currentDutyDependentRoot: current, previousDutyDependentRoot: previous }),
      inEpoch,
      signal,
    )

  return {
    table,
    pools,
    pool,
    requests,
    node,
    lines,
    receiveHead,
    ensureAttesters: (of = EPOCH) => table.ensure('attester', of, signal),
    ensureProposers: (of = EPOCH) => table.ensure('proposer', of, signal),
    listAttestationSlots: () => table.getAttestations(EPOCH).map((duty) => duty.slot),
  }
}

describe('DutyTable.ensure', () => {
  it('requests an epoch’s duties once, for concurrent and for later calls', async () => {
    const { ensureProposers, requests } = setUp()

    await Promise.all([ensureProposers(), ensureProposers()])
    await ensureProposers()

    assert.deepEqual(requests, ['proposer 3'])
  })

  it('keeps our validator’s proposal in slot 98, and not a stranger’s in slot 97', async () => {
    const { table, ensureProposers } = setUp()

    await ensureProposers()

    const proposalSlots = table.getProposals(EPOCH).map((duty) => duty.slot)
    assert.deepEqual(proposalSlots, [98])
  })

  it('requests the duties again when a pool is added', async () => {
    const { ensureAttesters, requests, pools, pool } = setUp()
    await ensureAttesters()

    pools.push({ ...pool, validatorIndex: 78 as typeof pool.validatorIndex })
    await ensureAttesters()

    assert.equal(requests.length, 2)
  })

  it('sends no request without pools', async () => {
    const { ensureAttesters, requests, pools } = setUp()
    pools.length = 0

    await ensureAttesters()

    assert.deepEqual(requests, [])
  })

  it('logs a failed request, and retries at the next call', async () => {
    const { ensureAttesters, listAttestationSlots, requests, node, lines } = setUp()
    node.failure = new Error('no answer')
    await ensureAttesters()

    node.failure = undefined
    await ensureAttesters()

    const logged = lines.map(({ message }) => message)
    assert.deepEqual(logged, ['cannot fetch duties from the beacon node, will retry'])
    assert.equal(requests.length, 2)
    assert.deepEqual(listAttestationSlots(), [100])
  })

  it('requests the duties of epoch 36 only once the beacon node’s head has reached epoch 35', async () => {
    const { table, ensureAttesters, ensureProposers, node, requests } = setUp()
    node.attestationSlot = slot(firstSlotOf(36) + 5)

    async function ensureWithHeadAt(headSlot: number): Promise<void> {
      node.head = { ...node.head, slot: slot(headSlot) }
      await ensureAttesters(epoch(36))
      await ensureProposers(epoch(36))
    }

    await ensureWithHeadAt(firstSlotOf(34) - 1)
    await ensureWithHeadAt(firstSlotOf(35) - 1)
    assert.deepEqual(requests, [])
    assert.deepEqual(table.getAttestations(epoch(36)), [])
    assert.deepEqual(table.getProposals(epoch(36)), [])

    await ensureWithHeadAt(firstSlotOf(35))
    assert.deepEqual(requests, ['attester 36', 'proposer 36'])
    assert.equal(table.getAttestations(epoch(36)).length, 1)
    assert.equal(table.getProposals(epoch(36)).length, 1)
  })
})

it('DutyTable.ensurePast retries while the beacon node is unreachable, and gives up once it refuses', async () => {
  const { table, requests, node } = setUp()
  node.failure = new BeaconError('UNREACHABLE', 'no answer')
  await table.ensurePast(epoch(2), signal)

  node.failure = new BeaconError('REFUSED', 'too old')
  await table.ensurePast(epoch(2), signal)
  assert.equal(requests.length, 2)

  await table.ensurePast(epoch(2), signal)
  assert.equal(requests.length, 2)
})

describe('DutyTable, comparing attester duties with head events', () => {
  it('sends no new request for a head with the same dependent root', async () => {
    const { ensureAttesters, receiveHead, requests } = setUp()
    await ensureAttesters()

    await receiveHead({ previous: ORIGINAL_ROOT })

    assert.deepEqual(requests, ['attester 3'])
  })

  it('fetches the new duties once after a reorg has changed the dependent root', async () => {
    const { ensureAttesters, receiveHead, listAttestationSlots, requests, node } = setUp()
    await ensureAttesters()
    Object.assign(node, { attestationSlot: 101, dependentRoot: REORG_ROOT })

    await receiveHead({ previous: REORG_ROOT })
    await receiveHead({ previous: REORG_ROOT })

    assert.deepEqual(requests, ['attester 3', 'attester 3'])
    assert.deepEqual(listAttestationSlots(), [101])
  })

  it('keeps asking while the beacon node still returns the duties from before the reorg', async () => {
    const { ensureAttesters, receiveHead, listAttestationSlots, requests, node } = setUp()
    await ensureAttesters()
    requests.length = 0

    await receiveHead({ previous: REORG_ROOT })
    assert.equal(requests.length, 2, 'a request, and an immediate retry')

    Object.assign(node, { attestationSlot: 101, dependentRoot: REORG_ROOT })
    await ensureAttesters()
    await ensureAttesters()
    assert.equal(requests.length, 3, 'one more request, whose answer matches')
    assert.deepEqual(listAttestationSlots(), [101])
  })

  it('drops the old duties as soon as it sees a reorg, even if it cannot fetch the new ones yet', async () => {
    const { ensureAttesters, receiveHead, listAttestationSlots, node } = setUp()
    await ensureAttesters()
    node.failure = new Error('no answer')

    const refetch = receiveHead({ previous: REORG_ROOT })
    assert.deepEqual(listAttestationSlots(), [], 'during the request')

    await refetch
    assert.deepEqual(listAttestationSlots(), [], 'after the request has failed')

    node.failure = undefined
    await ensureAttesters()
    assert.deepEqual(listAttestationSlots(), [100], 'after the beacon node has recovered')
  })

  it('asks again if its very first answer contradicts the event of the beacon node’s current head', async () => {
    const { table, ensureAttesters, listAttestationSlots, requests, node } = setUp()
    const dependentRoots = { previousDutyDependentRoot: REORG_ROOT, currentDutyDependentRoot: UNRELATED_ROOT }
    await table.onHead({ ...dependentRoots, slot: node.head.slot, block: node.head.root }, EPOCH, signal)

    await ensureAttesters()
    assert.equal(requests.length, 2)

    Object.assign(node, { attestationSlot: 101, dependentRoot: REORG_ROOT })
    await ensureAttesters()
    assert.deepEqual(listAttestationSlots(), [101])
  })

  it('asks again if the answer contradicts a head event that arrived during the request', async () => {
    const { ensureAttesters, receiveHead, requests } = setUp()
    const pending = ensureAttesters()

    await receiveHead({ previous: REORG_ROOT })
    await pending

    assert.equal(requests.length, 2)
  })

  it('does not ask again if the answer contradicts only an earlier head, which the beacon node has left', async () => {
    const { ensureAttesters, receiveHead, requests } = setUp()
    await receiveHead({ previous: root('abandoned') })

    await ensureAttesters()

    assert.equal(requests.length, 1)
  })
})

describe('DutyTable, for proposers that it has fetched in the last slot before their epoch, before Fulu', () => {
  const END_OF_EPOCH_1 = root('last block of epoch 1')
  const END_OF_EPOCH_2 = root('last block of epoch 2')

  /** The beacon node labels the proposers of epoch 3 with the dependent root of epoch 2, as some clients do. */
  async function fetchAhead() {
    const context = setUp()
    context.node.head = { root: END_OF_EPOCH_2, slot: slot(firstSlotOf(3) - 1) }
    context.node.dependentRoot = END_OF_EPOCH_1
    await context.ensureProposers(epoch(3))
    return context
  }

  it('does not ask again if their epoch builds on the block that was the head then', async () => {
    const { receiveHead, requests, lines } = await fetchAhead()

    const refetch = receiveHead({ current: END_OF_EPOCH_2, previous: END_OF_EPOCH_1 })

    assert.equal(refetch, undefined)
    assert.deepEqual(requests, ['proposer 3'])
    assert.deepEqual(lines, [])
  })

  it('asks again if their epoch builds on a block that arrived later', async () => {
    const { receiveHead, requests, node } = await fetchAhead()
    const lateBlock = root('late block of epoch 2')
    node.dependentRoot = lateBlock

    await receiveHead({ current: lateBlock, previous: END_OF_EPOCH_1 })

    assert.deepEqual(requests, ['proposer 3', 'proposer 3'])
  })
})

// From Fulu on, an epoch's proposers are fixed an epoch ahead, and depend on the same block as its attesters.
for (const [fork, now] of Object.entries({ Fulu: epoch(FULU_EPOCH + 1), Gloas: epoch(GLOAS_EPOCH) })) {
  describe(`DutyTable, with the proposers of this epoch and the next in ${fork}`, () => {
    const next = epoch(now + 1)

    async function fetchBothEpochs() {
      const context = setUp()
      context.node.head = { root: root('head'), slot: firstSlotOf(now) }
      await context.ensureProposers(now)
      await context.ensureProposers(next)
      assert.deepEqual(context.requests.splice(0), [`proposer ${now}`, `proposer ${next}`])
      return context
    }

    it('sends no new request for a head with the same dependent roots', async () => {
      const { receiveHead, requests } = await fetchBothEpochs()

      await receiveHead({ current: ORIGINAL_ROOT, previous: ORIGINAL_ROOT, inEpoch: now })

      assert.deepEqual(requests, [])
    })

    it('requests only the next epoch’s proposers again if a reorg changes the current dependent root', async () => {
      const { receiveHead, requests, node } = await fetchBothEpochs()
      node.dependentRoot = REORG_ROOT

      await receiveHead({ current: REORG_ROOT, previous: ORIGINAL_ROOT, inEpoch: now })

      assert.deepEqual(requests, [`proposer ${next}`])
    })
  })
}

// From Gloas on, a proposer tells builders its fee recipient and gas limit in advance. These are its "preferences".
describe('DutyTable.getPreferences', () => {
  it('returns nothing for a proposal before Gloas, which introduces preferences', async () => {
    const { table, ensureProposers } = setUp()

    await ensureProposers(EPOCH)

    assert.deepEqual(table.getPreferences(EPOCH), [])
  })

  it('returns a duty with the dependent root for a proposal of the next epoch in Gloas', async () => {
    const { table, ensureProposers, node } = setUp()
    const next = epoch(GLOAS_EPOCH + 1)
    node.head = { root: root('head'), slot: firstSlotOf(GLOAS_EPOCH) }

    await ensureProposers(next)

    const duties = table.getPreferences(next).map(({ type, dependentRoot }) => ({ type, dependentRoot }))
    assert.deepEqual(duties, [{ type: 'preferences', dependentRoot: ORIGINAL_ROOT }])
  })
})
