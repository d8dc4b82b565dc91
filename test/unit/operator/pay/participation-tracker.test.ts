import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { EcdsaSignature, Epoch, MemberIndex, PoolId, ProducerId, Slot } from '#common/ids.ts'
import { ParticipationTracker } from '#operator/pay/participation-tracker.ts'
import type { ObservedDuty } from '#operator/ports/participation.ts'
import { memoryStore } from '#test/support/operator/pay.ts'

const SLOTS = 32
const ids = (...members: readonly number[]) => members as readonly ProducerId[]
const members = ids(4, 2, 9, 11)
const createDuty = (epoch: number, change: Partial<ObservedDuty> = {}): ObservedDuty => ({
  poolId: 1 as PoolId,
  type: 'attestation',
  slot: (epoch * SLOTS + 5) as Slot,
  members,
  ...change,
})
const createTerm = (epoch: number, poolId = 1) => ({ poolId: poolId as PoolId, termStart: epoch as Epoch })
const TERM = createTerm(10)

function setUp() {
  const store = memoryStore()
  const pool = { termStart: 10 as Epoch, terms: [{ drawId: 1, from: 0 as Epoch }] }
  const open = (): ParticipationTracker =>
    new ParticipationTracker({ store, slotsPerEpoch: SLOTS, getPool: () => pool })
  const participation = open()

  const take = (duty: ObservedDuty, signers: readonly ProducerId[]): void => {
    participation.onSigned(duty, signers)
    participation.onIncluded(duty)
  }

  return { store, pool, open, participation, take }
}

describe('ParticipationTracker', () => {
  it('returns the fraction of included duties that each member signed in time', () => {
    const { participation, take } = setUp()
    take(createDuty(10), members)
    take(createDuty(11), ids(4, 2, 9))
    take(createDuty(12), ids(4, 2, 11))
    // The chain does not have it, so nobody was late.
    participation.onSigned(createDuty(13), ids(4))
    assert.deepEqual(participation.getObserved(TERM, members), [10_000, 10_000, 6_666, 6_666])
  })

  it('counts a duty once its signers and its inclusion are known, in either order, and matches them exactly', () => {
    const { participation } = setUp()
    participation.onIncluded(createDuty(10))
    participation.onSigned(createDuty(10, { type: 'proposal' }), ids(4))
    participation.onSigned(createDuty(10, { poolId: 2 as PoolId }), ids(4))
    participation.onSigned(createDuty(11), ids(4))
    assert.equal(participation.getObserved(TERM, members), undefined)

    participation.onSigned(createDuty(10), ids(4, 2, 9))
    assert.deepEqual(participation.getObserved(TERM, members), [10_000, 10_000, 10_000, 0])
  })

  it('does not credit a member of both clusters for duties that it signed with its old share', () => {
    const { participation, pool, take } = setUp()
    take(createDuty(29), members)
    Object.assign(pool, { termStart: 30, terms: [...pool.terms, { drawId: 2, from: 34 }] })
    take(createDuty(33), members)

    const next = ids(11, 5, 4, 2)
    take(createDuty(34, { members: next }), ids(5, 4, 2))
    assert.deepEqual(participation.getObserved(createTerm(30), next), [0, 10_000, 10_000, 10_000])
    assert.deepEqual(participation.getObserved(TERM, members), [10_000, 10_000, 10_000, 10_000])
  })

  it('stores a signed participation under the JSON keys that are on disk already', () => {
    const { store, open, participation } = setUp()
    const signature = '0x01' as EcdsaSignature
    const signed = { participation: [1, 2], votes: [{ memberIndex: 2 as MemberIndex, signature }] }
    participation.saveSigned(TERM, signed)

    const stored = JSON.parse(store.get('terms', '1/10') ?? '')
    assert.deepEqual(stored.signed, { attendance: [1, 2], votes: [{ place: 2, signature }] })
    assert.deepEqual(open().getSigned(TERM), signed)
  })

  it('starts from zero when the same cluster begins a last term', () => {
    const { participation, pool, take } = setUp()
    take(createDuty(29), members)
    pool.termStart = 80 as Epoch
    take(createDuty(79), members)
    take(createDuty(80), ids(4, 2, 9))
    assert.deepEqual(participation.getObserved(createTerm(80), members), [10_000, 10_000, 10_000, 0])
  })

  it('keeps a whole mainnet term in one record across restarts, and deletes it once the term is paid', () => {
    const { store, open } = setUp()

    for (let first = 10; first < 12_610; first += 900) {
      const participation = open()

      for (let epoch = first; epoch < first + 900; epoch++) {
        participation.onSigned(createDuty(epoch), epoch % 2 === 0 ? members : ids(4, 2, 9))
        participation.onIncluded(createDuty(epoch))
      }

      participation.save(() => false)
    }

    const signed = { participation: [1, 2, 3, 4], votes: [] }
    open().saveSigned(TERM, signed)
    assert.deepEqual(open().getObserved(TERM, members), [10_000, 10_000, 10_000, 5_000])
    assert.deepEqual(open().getSigned(TERM), signed)
    assert.equal(store.size(), 1)

    open().save(({ poolId, termStart }) => poolId === 1 && termStart === 10)
    assert.equal(store.size(), 0)
  })
})
