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

function setUp() {
  const { pool } = testPool()
  const pools = [pool]
  const { log, lines } = recordingLog()
  const calls: string[] = []
  const answer = {
    slot: 100,
    root: root('first'),
    fails: undefined as Error | undefined,
    head: { root: root('head'), slot: slot(98) },
  }
  const beacon = partialMock<BeaconNode>({
    spec: { slotsPerEpoch: 32, values: { FULU_FORK_EPOCH: '5' } },
    hasSeparatePayloads: (of: Slot) => of >= 32 * 9,
    getHeader: async (id: string) => {
      assert.equal(id, 'head')
      return answer.head
    },
    getAttesterDuties: async (of: Epoch) => {
      calls.push(`attester ${of}`)
      if (answer.fails !== undefined) throw answer.fails
      return { dependentRoot: answer.root, duties: [{ ...attestationDuty(pool).attester, slot: slot(answer.slot) }] }
    },
    getProposerDuties: async (of: Epoch) => {
      calls.push(`proposer ${of}`)

      const stranger = { validatorIndex: 1, slot: slot(97) }
      return {
        dependentRoot: answer.root,
        duties: [stranger, { ...stranger, validatorIndex: pool.validatorIndex, slot: slot(98) }],
      }
    },
  })
  const table = new DutyTable({ beacon, pools: { at: () => pools }, log })
  const head = (current: string, previous: string, of = 3) =>
    table.onHead(
      partialMock<HeadEvent>({ currentDutyDependentRoot: root(current), previousDutyDependentRoot: root(previous) }),
      epoch(of),
      signal,
    )
  return { table, pools, pool, calls, answer, lines, head }
}

describe('DutyTable', () => {
  it('requests duties once per epoch, and returns only those of its own validators', async () => {
    const { table, calls } = setUp()
    await Promise.all([table.ensure('proposer', epoch(3), signal), table.ensure('proposer', epoch(3), signal)])
    await table.ensure('proposer', epoch(3), signal)
    assert.deepEqual(calls, ['proposer 3'])
    assert.deepEqual(
      table.getProposals(epoch(3)).map((duty) => duty.slot),
      [98],
    )
  })

  it('requests duties again if, and only if, the dependent root changes', async () => {
    const { table, calls, answer, head } = setUp()
    await table.ensure('attester', epoch(3), signal)
    await head('whatever', 'first')
    assert.deepEqual(calls, ['attester 3'])

    answer.slot = 101
    answer.root = root('second')
    await head('whatever', 'second')
    await head('whatever', 'second')
    assert.deepEqual(calls, ['attester 3', 'attester 3'])
    assert.deepEqual(
      table.getAttestations(epoch(3)).map((duty) => duty.slot),
      [101],
    )
  })

  it('asks again until the duties have the dependent root of the head event', async () => {
    const { table, calls, answer, head } = setUp()
    await table.ensure('attester', epoch(3), signal)
    await head('whatever', 'second')
    assert.equal(calls.length, 3)

    answer.slot = 101
    answer.root = root('second')
    for (let slots = 0; slots < 2; slots++) await table.ensure('attester', epoch(3), signal)
    assert.equal(calls.length, 4)
    assert.equal(table.getAttestations(epoch(3))[0]?.slot, 101)
  })

  it('returns proposals and preferences one epoch ahead from Gloas on', async () => {
    const { table, calls, answer, head } = setUp()
    answer.head = { root: root('head'), slot: slot(32 * 9) }
    await table.ensure('proposer', epoch(3), signal)
    await table.ensure('proposer', epoch(10), signal)
    assert.deepEqual(table.getPreferences(epoch(3)), [])
    assert.deepEqual(
      table.getPreferences(epoch(10)).map(({ type, dependentRoot }) => [type, dependentRoot]),
      [['preferences', root('first')]],
    )

    // The same block decides the committees of that epoch.
    await head('first', 'whatever', 9)
    assert.deepEqual(calls, ['proposer 3', 'proposer 10'])

    answer.root = root('second')
    await head('second', 'whatever', 9)
    assert.deepEqual(calls, ['proposer 3', 'proposer 10', 'proposer 10'])
  })

  it('takes the proposers’ dependent root from the epoch before, once Fulu has fixed them ahead', async () => {
    const { table, calls, answer, head } = setUp()
    answer.head = { root: root('head'), slot: slot(32 * 6) }
    for (const epochNumber of [6, 7]) await table.ensure('proposer', epoch(epochNumber), signal)
    await head('first', 'first', 6)
    answer.root = root('second')
    await head('second', 'first', 6)
    assert.deepEqual(calls, ['proposer 6', 'proposer 7', 'proposer 7'])
  })

  it('drops reorganized duties until the beacon node has returned the new ones', async () => {
    const { table, answer, head } = setUp()
    await table.ensure('attester', epoch(3), signal)
    answer.fails = new Error('no answer')

    const repeated = head('whatever', 'second')
    assert.deepEqual(table.getAttestations(epoch(3)), [])

    await repeated
    assert.deepEqual(table.getAttestations(epoch(3)), [])

    answer.fails = undefined
    await table.ensure('attester', epoch(3), signal)
    assert.equal(table.getAttestations(epoch(3)).length, 1)
  })

  it('requests no duties while the beacon node’s head is before the epoch that determines them', async () => {
    const { table, answer, calls } = setUp()

    for (const [headSlot, known] of [
      [33 * 32 + 31, 0],
      [34 * 32 + 31, 0],
      [35 * 32, 1],
    ] as const) {
      answer.head = { root: root('head'), slot: slot(headSlot) }
      answer.slot = 36 * 32 + 5
      for (const kind of ['attester', 'proposer'] as const) await table.ensure(kind, epoch(36), signal)
      assert.equal(table.getAttestations(epoch(36)).length, known, `head ${headSlot}`)
      assert.equal(table.getProposals(epoch(36)).length, known, `head ${headSlot}`)
    }

    assert.deepEqual(calls, ['attester 36', 'proposer 36'])
  })

  it('requests the next epoch’s proposers once, even if the node returns the current epoch’s dependent root', async () => {
    const { table, answer, calls, lines, head } = setUp()
    answer.head = { root: root('last of epoch 2'), slot: slot(95) }
    answer.root = root('last of epoch 1')
    await table.ensure('proposer', epoch(3), signal)
    assert.equal(head('last of epoch 2', 'last of epoch 1'), undefined)
    assert.deepEqual(calls, ['proposer 3'])
    assert.deepEqual(lines, [])

    // Another block came after all: it decides.
    answer.root = root('late one of epoch 2')
    await head('late one of epoch 2', 'last of epoch 1')
    assert.deepEqual(calls, ['proposer 3', 'proposer 3'])
  })

  it('requests duties again when a pool is added', async () => {
    const { table, calls, pools, pool } = setUp()
    await table.ensure('attester', epoch(3), signal)
    pools.push({ ...pool, validatorIndex: 78 as typeof pool.validatorIndex })
    await table.ensure('attester', epoch(3), signal)
    assert.equal(calls.length, 2)
  })

  it('requests a first list again if its dependent root contradicts the head', async () => {
    const { table, calls, answer } = setUp()
    const roots = { previousDutyDependentRoot: root('second'), currentDutyDependentRoot: root('next') }
    await table.onHead({ ...roots, slot: slot(98), block: answer.head.root }, epoch(3), signal)
    await table.ensure('attester', epoch(3), signal)
    assert.equal(calls.length, 2)

    Object.assign(answer, { slot: 101, root: root('second') })
    await table.ensure('attester', epoch(3), signal)
    assert.equal(table.getAttestations(epoch(3))[0]?.slot, 101)
  })

  it('compares a list with a head that arrives during the request', async () => {
    const { table, calls, head } = setUp()
    const pending = table.ensure('attester', epoch(3), signal)
    await head('next', 'second')
    await pending
    assert.equal(calls.length, 2)
  })

  it('does not compare a list with a head that the beacon node has left', async () => {
    const { table, calls, head } = setUp()
    await head('next', 'abandoned')
    await table.ensure('attester', epoch(3), signal)
    assert.equal(calls.length, 1)
  })

  it('retries after the beacon node has failed', async () => {
    const { table, calls, answer, lines } = setUp()
    answer.fails = new Error('no answer')
    await table.ensure('attester', epoch(3), signal)
    assert.deepEqual(
      lines.map(({ message }) => message),
      ['cannot fetch duties from the beacon node, will retry'],
    )

    answer.fails = undefined
    await table.ensure('attester', epoch(3), signal)
    assert.equal(calls.length, 2)
    assert.equal(table.getAttestations(epoch(3)).length, 1)
  })

  it('retries a past epoch until the beacon node refuses it', async () => {
    const { table, calls, answer } = setUp()
    answer.fails = new BeaconError('UNREACHABLE', 'no answer')
    await table.ensurePast(epoch(2), signal)
    answer.fails = new BeaconError('REFUSED', 'too old')
    await table.ensurePast(epoch(2), signal)
    await table.ensurePast(epoch(2), signal)
    assert.equal(calls.length, 2)
  })

  it('sends no request without pools', async () => {
    const { table, calls, pools } = setUp()
    pools.length = 0
    await table.ensure('attester', epoch(3), signal)
    assert.deepEqual(calls, [])
  })
})
