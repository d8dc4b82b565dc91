import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Hex, MemberIndex, PoolId } from '#common/ids.ts'
import { getQbftInstance } from '#operator/ceremonies/agreement.ts'
import { countServed, rankDealings } from '#operator/ceremonies/dealing-selection.ts'

const EVERYONE = [1, 2, 3, 4]
const getJoinKey = (member: number): Hex => `0x0${member}`
const JOINS = EVERYONE.map((member) => ({ joinKey: getJoinKey(member) }))

/** Returns a dealing that "serves" these members: it has a share for each, encrypted to the member's join key. */
const dealingFor = (members: readonly number[]) => ({
  joinKeys: EVERYONE.map((member) => (members.includes(member) ? getJoinKey(member) : null)),
})

/** Takes the members that each named dealing serves, and returns the names with the best dealing first. */
function rank(
  dealings: Readonly<Record<string, readonly number[]>>,
  { joinOrder = EVERYONE, joins = JOINS as readonly ({ joinKey: Hex } | null)[] } = {},
) {
  const candidates = Object.entries(dealings).map(([name, members]) => ({ name, dealing: dealingFor(members) }))
  return rankDealings(candidates, { joins, joined: joinOrder as MemberIndex[] }).map(({ name }) => name)
}

describe('rankDealings', () => {
  it('A33 ranks dealings that serve every member first, whatever the order of their dealers', () => {
    const ranking = rank({ omits2: [1, 3, 4], completeA: EVERYONE, completeB: EVERYONE, completeC: EVERYONE })

    assert.deepEqual(ranking, ['completeA', 'completeB', 'completeC', 'omits2'])
  })

  it('A33 prefers omitting several members that joined late to omitting one that joined earlier', () => {
    const dealings = { omits2: [1, 3, 4], complete: EVERYONE, omits3And4: [1, 2], omits4: [1, 2, 3] }

    const ranking = rank(dealings, { joinOrder: [1, 2, 3, 4] })

    assert.deepEqual(ranking, ['complete', 'omits4', 'omits3And4', 'omits2'])
  })

  it('A33 goes by the order in which members joined, not by their indices', () => {
    const dealings = { omits2: [1, 3, 4], complete: EVERYONE, omits3And4: [1, 2], omits4: [1, 2, 3] }

    const ranking = rank(dealings, { joinOrder: [4, 3, 1, 2] })

    assert.deepEqual(ranking, ['complete', 'omits2', 'omits4', 'omits3And4'])
  })

  it('does not penalize a dealing for omitting a member that sent two conflicting joins', () => {
    // Null marks the conflicting joins of member 1.
    const joins = [null, ...JOINS.slice(1)]

    const ranking = rank({ omits4: [1, 2, 3], omits1: [2, 3, 4] }, { joins })

    assert.deepEqual(ranking, ['omits1', 'omits4'])
  })
})

describe('countServed', () => {
  it('counts only the members that every dealing serves', () => {
    const dealings = [dealingFor([1, 2, 3]), dealingFor([2, 3, 4]), dealingFor(EVERYONE)]

    assert.equal(countServed(JOINS, dealings), 2)
  })

  it('does not count a member whose share is encrypted to a different key from the one in its join', () => {
    const joins = JOINS.with(0, { joinKey: getJoinKey(9) })

    assert.equal(countServed(joins, [dealingFor(EVERYONE)]), 3)
  })
})

describe('getQbftInstance', () => {
  it('returns a separate instance for each attempt of each draw', () => {
    const attempts = [1, 2, 255].flatMap((attempt) =>
      [1, 2, 3].map((drawId) => ({ poolId: 5 as PoolId, drawId, attempt })),
    )

    const instances = new Set(attempts.map((attempt) => JSON.stringify(getQbftInstance(attempt))))

    assert.equal(instances.size, attempts.length)
  })
})
