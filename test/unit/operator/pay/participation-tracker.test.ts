import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { EcdsaSignature, Epoch, MemberIndex, PoolId, ProducerId, Slot } from '#common/ids.ts'
import { ParticipationTracker } from '#operator/pay/participation-tracker.ts'
import type { ObservedDuty } from '#operator/ports/participation.ts'
import { memoryStore } from '#test/support/operator/pay.ts'

const SLOTS_PER_EPOCH = 32
const POOL_ID = 1 as PoolId
/** Participation is in basis points. */
const FULL = 10_000

const [ALICE, BOB, CAROL, DAVE, ERIN] = [4, 2, 9, 11, 5] as [ProducerId, ProducerId, ProducerId, ProducerId, ProducerId]
const MEMBERS = [ALICE, BOB, CAROL, DAVE]
const WITHOUT_DAVE = [ALICE, BOB, CAROL]

const termFrom = (epoch: number) => ({ poolId: POOL_ID, termStart: epoch as Epoch })
const TERM = termFrom(10)

const dutyIn = (epoch: number, change: Partial<ObservedDuty> = {}): ObservedDuty => ({
  poolId: POOL_ID,
  type: 'attestation',
  slot: (epoch * SLOTS_PER_EPOCH + 5) as Slot,
  members: MEMBERS,
  ...change,
})

/** Returns a tracker for a pool whose term began in epoch 10. `restart` opens a new one on the same store. */
function setUp() {
  const store = memoryStore()
  const pool = { termStart: TERM.termStart, terms: [{ drawId: 1, from: 0 as Epoch }] }
  const restart = () => new ParticipationTracker({ store, slotsPerEpoch: SLOTS_PER_EPOCH, getPool: () => pool })
  const tracker = restart()

  /** Reports who has signed a duty, and that a block has included it. */
  const completeDuty = (duty: ObservedDuty, signers: readonly ProducerId[]): void => {
    tracker.onSigned(duty, signers)
    tracker.onIncluded(duty)
  }

  return { store, pool, restart, tracker, completeDuty }
}

describe('ParticipationTracker.getObserved', () => {
  it('returns the share of the duties that each member has signed, rounded down', () => {
    const { tracker, completeDuty } = setUp()
    const TWO_THIRDS = 6_666

    completeDuty(dutyIn(10), [ALICE, BOB, CAROL, DAVE])
    completeDuty(dutyIn(11), [ALICE, BOB, CAROL])
    completeDuty(dutyIn(12), [ALICE, BOB, DAVE])

    assert.deepEqual(tracker.getObserved(TERM, MEMBERS), [FULL, FULL, TWO_THIRDS, TWO_THIRDS])
  })

  it('does not count a duty that no block has included', () => {
    const { tracker, completeDuty } = setUp()
    completeDuty(dutyIn(10), MEMBERS)

    tracker.onSigned(dutyIn(11), [ALICE])

    assert.deepEqual(tracker.getObserved(TERM, MEMBERS), [FULL, FULL, FULL, FULL])
  })

  it('counts a duty whose inclusion is reported before its signers', () => {
    const { tracker } = setUp()

    tracker.onIncluded(dutyIn(10))
    tracker.onSigned(dutyIn(10), WITHOUT_DAVE)

    assert.deepEqual(tracker.getObserved(TERM, MEMBERS), [FULL, FULL, FULL, 0])
  })

  it('counts a duty once, even if its inclusion is reported again', () => {
    const { tracker, completeDuty } = setUp()
    completeDuty(dutyIn(10), MEMBERS)
    completeDuty(dutyIn(11), WITHOUT_DAVE)

    tracker.onIncluded(dutyIn(11))

    assert.deepEqual(tracker.getObserved(TERM, MEMBERS), [FULL, FULL, FULL, FULL / 2])
  })

  for (const [difference, otherDuty] of Object.entries({
    type: dutyIn(10, { type: 'proposal' }),
    pool: dutyIn(10, { poolId: 2 as PoolId }),
    slot: dutyIn(11),
  })) {
    it(`does not match an inclusion with the signers of a duty of another ${difference}`, () => {
      const { tracker } = setUp()

      tracker.onIncluded(dutyIn(10))
      tracker.onSigned(otherDuty, [ALICE])

      assert.equal(tracker.getObserved(TERM, MEMBERS), undefined)
    })
  }

  it('does not credit a member of both clusters in its new term for a duty that it signed with its old share', () => {
    const { tracker, pool, completeDuty } = setUp()
    const nextMembers = [DAVE, ERIN, ALICE, BOB]
    completeDuty(dutyIn(29), MEMBERS)

    // The rotation ends the term in epoch 30, but the old cluster keeps signing until epoch 34.
    pool.termStart = 30 as Epoch
    pool.terms.push({ drawId: 2, from: 34 as Epoch })
    completeDuty(dutyIn(33), MEMBERS)
    completeDuty(dutyIn(34, { members: nextMembers }), [ERIN, ALICE, BOB])

    assert.deepEqual(tracker.getObserved(termFrom(30), nextMembers), [0, FULL, FULL, FULL])
    assert.deepEqual(tracker.getObserved(TERM, MEMBERS), [FULL, FULL, FULL, FULL])
  })

  it('counts only the duties from epoch 80 on if the same cluster begins a new term then', () => {
    const { tracker, pool, completeDuty } = setUp()
    completeDuty(dutyIn(29), MEMBERS)

    pool.termStart = 80 as Epoch
    completeDuty(dutyIn(79), MEMBERS)
    completeDuty(dutyIn(80), WITHOUT_DAVE)

    assert.deepEqual(tracker.getObserved(termFrom(80), MEMBERS), [FULL, FULL, FULL, 0])
  })
})

describe('ParticipationTracker’s store', () => {
  const signature = '0x01' as EcdsaSignature
  const signed = { participation: [1, 2], votes: [{ memberIndex: 2 as MemberIndex, signature }] }

  it('has a signed participation under the JSON keys that existing databases use', () => {
    const { store, tracker } = setUp()

    tracker.saveSigned(TERM, signed)

    const stored = JSON.parse(store.get('terms', `${POOL_ID}/${TERM.termStart}`) ?? '')
    assert.deepEqual(stored.signed, { attendance: [1, 2], votes: [{ place: 2, signature }] })
  })

  it('returns a signed participation after a restart', () => {
    const { tracker, restart } = setUp()

    tracker.saveSigned(TERM, signed)

    assert.deepEqual(restart().getSigned(TERM), signed)
  })

  it('keeps the counts of a whole mainnet term and its signed result in one record, across 14 restarts', () => {
    const { store, restart } = setUp()
    const EPOCHS_BETWEEN_RESTARTS = 900
    let epoch: number = TERM.termStart

    for (let run = 0; run < 14; run++) {
      const tracker = restart()

      for (let count = 0; count < EPOCHS_BETWEEN_RESTARTS; count++, epoch++) {
        tracker.onSigned(dutyIn(epoch), epoch % 2 === 0 ? MEMBERS : WITHOUT_DAVE)
        tracker.onIncluded(dutyIn(epoch))
      }

      tracker.save(() => false)
    }

    restart().saveSigned(TERM, signed)

    assert.deepEqual(restart().getObserved(TERM, MEMBERS), [FULL, FULL, FULL, FULL / 2])
    assert.deepEqual(restart().getSigned(TERM), signed)
    assert.equal(store.size(), 1)
  })

  it('drops a term’s record when `save` is told that this term is over', () => {
    const { store, tracker, restart } = setUp()
    tracker.saveSigned(TERM, signed)
    const isOver = ({ poolId, termStart }: typeof TERM) => poolId === TERM.poolId && termStart === TERM.termStart

    restart().save(isOver)

    assert.equal(store.size(), 0)
  })
})
