import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Hex, MemberIndex, PoolId } from '#common/ids.ts'
import { getQbftInstance } from '#operator/ceremonies/agreement.ts'
import { countServed, rankDealings } from '#operator/ceremonies/dealing-selection.ts'

const ALL = [1, 2, 3, 4]
const getJoinKey = (member: number): Hex => `0x0${member}`
const JOINS = ALL.map((member) => ({ joinKey: getJoinKey(member) }))
const serving = (members: readonly number[]) => ({
  joinKeys: ALL.map((member) => (members.includes(member) ? getJoinKey(member) : null)),
})

/** Ranks dealings that serve these members, and returns their positions with the best first. */
function rank(
  served: readonly (readonly number[])[],
  joined: readonly number[],
  joins: readonly ({ joinKey: Hex } | null)[] = JOINS,
) {
  const candidates = served.map((members, at) => ({ position: at + 1, dealing: serving(members) }))
  return rankDealings(candidates, { joins, joined: joined as readonly MemberIndex[] }).map(({ position }) => position)
}

describe('the choice of dealings', () => {
  it('A33 ranks dealings that serve every member first, whatever the order of their dealers', () => {
    assert.deepEqual(rank([[1, 3, 4], ALL, ALL, ALL], ALL), [2, 3, 4, 1])
  })

  it('A33 prefers serving one early member to serving any number of later ones', () => {
    assert.deepEqual(rank([[1, 3, 4], ALL, [1, 2], [1, 2, 3]], ALL), [2, 4, 3, 1])
    assert.deepEqual(rank([[1, 3, 4], ALL, [1, 2], [1, 2, 3]], [4, 3, 1, 2]), [2, 1, 4, 3])
  })

  it('does not count a member with two joins as left out', () => {
    assert.deepEqual(
      rank(
        [
          [1, 2, 3],
          [2, 3, 4],
        ],
        ALL,
        [null, ...JOINS.slice(1)],
      ),
      [2, 1],
    )
  })

  it('counts the members that all dealings serve, with the keys of their joins', () => {
    assert.equal(countServed(JOINS, [[1, 2, 3], [2, 3, 4], ALL].map(serving)), 2)
    assert.equal(countServed(JOINS.with(0, { joinKey: getJoinKey(9) }), [serving(ALL)]), 3)
  })

  it('uses a separate QBFT instance for each attempt of each draw', () => {
    const attempts = [1, 2, 255].flatMap((attempt) =>
      [1, 2, 3].map((drawId) => ({ poolId: 5 as PoolId, drawId, attempt })),
    )
    assert.equal(new Set(attempts.map((attempt) => JSON.stringify(getQbftInstance(attempt)))).size, attempts.length)
  })
})
