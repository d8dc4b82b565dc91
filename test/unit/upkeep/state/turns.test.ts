import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { listIds } from '#client/rules/network-state.ts'
import type { ProducerId } from '#common/ids.ts'
import { toProducerId } from '#common/parse.ts'
import { computeRank, getBlocksUntilTurn, listTurnCandidates, TURN_BLOCKS } from '#upkeep/state/turns.ts'

const ascending = (a: number, b: number): number => a - b

describe('computeRank among 50 producers', () => {
  const producers = listIds<ProducerId>(50)
  const listRanks = (taskId: string) => producers.map((self) => computeRank({ taskId, self, producers }))

  it('gives each of the ranks 0 to 49 to one producer', () => {
    assert.deepEqual(listRanks('draw').toSorted(ascending), [...producers.keys()])
  })

  it('puts more than 40 different producers first over 200 tasks', () => {
    const taskIds = Array.from({ length: 200 }, (_, index) => `task/${index}`)

    const firstProducers = new Set(taskIds.map((taskId) => listRanks(taskId).indexOf(0)))

    assert.ok(firstProducers.size > 40, `${firstProducers.size} producers were first`)
  })

  it('ranks a producer that is not in the list after all others', () => {
    assert.equal(computeRank({ taskId: 'draw', self: toProducerId(51), producers }), producers.length)
  })
})

describe('listTurnCandidates', () => {
  /** Returns the first candidate of each turn in a round, which has as many turns as there are producers. */
  const listFirstCandidates = (producerCount: number) =>
    Array.from(
      { length: producerCount },
      (_, turn) => listTurnCandidates('proveBalances', 1_000 + turn, producerCount)[0] ?? 0,
    )

  for (const producerCount of [1, 2, 6, 32, 210, 1_000]) {
    it(`puts every producer first exactly once per round, in a network of ${producerCount}`, () => {
      assert.deepEqual(listFirstCandidates(producerCount).toSorted(ascending), listIds(producerCount))
    })
  }

  it('returns no candidates in a network without producers', () => {
    assert.deepEqual(listTurnCandidates('proveBalances', 1, 0), [])
  })

  it('gives the owner of the first 900 of 1,000 ids at most 13 consecutive turns', () => {
    let streak = 0
    let longestStreak = 0

    for (const id of listFirstCandidates(1_000)) {
      streak = id <= 900 ? streak + 1 : 0
      longestStreak = Math.max(longestStreak, streak)
    }

    assert.ok(longestStreak <= 13, `${longestStreak} consecutive turns`)
  })
})

describe('getBlocksUntilTurn with three participants', () => {
  const RANKS = [0, 1, 2]
  const count = RANKS.length

  for (const turnBlocks of [TURN_BLOCKS, 8]) {
    it(`returns 0 for exactly one of them in each block, and moves on to the next every ${turnBlocks} blocks`, () => {
      for (let block = 0; block < 60; block++) {
        const ranksInTurn = RANKS.filter((rank) => getBlocksUntilTurn({ rank, count, turnBlocks }, block) === 0)

        assert.deepEqual(ranksInTurn, [Math.floor(block / turnBlocks) % count], `block ${block}`)
      }
    })
  }

  for (const rank of RANKS) {
    it(`returns the exact number of blocks until the next turn of rank ${rank}`, () => {
      const isInTurn = (block: number): boolean => getBlocksUntilTurn({ rank, count }, block) === 0

      for (let block = 0; block < 60; block++) {
        const wait = getBlocksUntilTurn({ rank, count }, block)

        assert.ok(isInTurn(block + wait), `no turn ${wait} blocks after block ${block}`)
        for (let earlier = block; earlier < block + wait; earlier++)
          assert.ok(!isInTurn(earlier), `a turn in block ${earlier}`)
      }
    })
  }
})
