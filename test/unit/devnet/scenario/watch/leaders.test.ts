import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { listBlockLeaders } from '#devnet/scenario/watch/leaders.ts'
import { listTurns } from '#operator/duties/block-offers.ts'
import { partialMock } from '#test/support/mock.ts'

describe('listBlockLeaders', () => {
  it('returns the leaders that the operators choose, soonest first, and ignores other validators', () => {
    const pools = [
      { poolId: 3, validatorIndex: 17, members: [4, 2, 7, 1] },
      { poolId: 5, validatorIndex: 20, members: [6, 5, 3, 2] },
    ]
    const proposers = [
      { slot: 90, index: 20 },
      { slot: 88, index: 2 },
      ...Array.from({ length: 8 }, (_, i) => ({ slot: 80 + i, index: i % 2 === 0 ? 17 : 20 })),
    ]
    const expected = proposers
      .toSorted((a, b) => a.slot - b.slot)
      .flatMap(({ slot, index }) => {
        const pool = pools.find(({ validatorIndex }) => validatorIndex === index)
        if (pool === undefined) return []

        const [leader = 0] = listTurns({ pool: partialMock(pool), slot })
        return [pool.members[leader - 1]]
      })
    assert.equal(expected.length, 9)
    assert.deepEqual(listBlockLeaders(pools, proposers), expected)
  })
})
