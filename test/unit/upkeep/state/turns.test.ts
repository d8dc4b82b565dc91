import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { toProducerId } from '#common/parse.ts'
import { computeRank, getBlocksUntilTurn, listTurnCandidates, TURN_BLOCKS } from '#upkeep/state/turns.ts'

const producers = Array.from({ length: 50 }, (_, at) => toProducerId(at + 1))
const getOrder = (taskId: string) => producers.map((self) => computeRank({ taskId, self, producers }))

describe('computeRank', () => {
  it('gives each producer another rank', () => {
    const sorted = getOrder('draw').toSorted((a, b) => a - b)
    assert.deepEqual(
      sorted,
      producers.map((_, at) => at),
    )
  })

  it('differs from task to task', () => {
    const first = new Set(Array.from({ length: 200 }, (_, task) => getOrder(`task/${task}`).indexOf(0)))
    assert.ok(first.size > 40, `${first.size} producers were first`)
  })

  it('ranks a producer last that is not in the list', () => {
    assert.equal(computeRank({ taskId: 'draw', self: toProducerId(51), producers }), producers.length)
  })
})

describe('listTurnCandidates', () => {
  const getFirsts = (last: number) =>
    Array.from({ length: last }, (_, turn) => listTurnCandidates('proveBalances', 1_000 + turn, last)[0] ?? 0)

  it('puts each producer first once per round', () => {
    for (const last of [1, 2, 6, 32, 210, 1_000]) {
      assert.deepEqual(
        getFirsts(last).toSorted((a, b) => a - b),
        Array.from({ length: last }, (_, at) => at + 1),
      )
    }

    assert.deepEqual(listTurnCandidates('proveBalances', 1, 0), [])
  })

  it('gives the owner of 90 % of the ids at most 13 consecutive turns', () => {
    const runs = getFirsts(1_000)
      .map((id) => (id <= 900 ? 'x' : ' '))
      .join('')
      .split(' ')
    assert.ok(Math.max(...runs.map(({ length }) => length)) <= 13)
  })
})

describe('getBlocksUntilTurn', () => {
  it('returns 0 for exactly one rank in each block, in rotation', () => {
    for (const turnBlocks of [TURN_BLOCKS, 8]) {
      for (let block = 0; block < 60; block++) {
        const inTurn = [0, 1, 2].filter((rank) => getBlocksUntilTurn({ rank, count: 3, turnBlocks }, block) === 0)
        assert.deepEqual(inTurn, [Math.floor(block / turnBlocks) % 3])
      }
    }
  })

  it('returns the exact number of blocks until the turn', () => {
    for (let block = 0; block < 60; block++) {
      for (const rank of [0, 1, 2]) {
        const wait = getBlocksUntilTurn({ rank, count: 3 }, block)
        assert.equal(getBlocksUntilTurn({ rank, count: 3 }, block + wait), 0)
        for (let before = 1; before < wait; before++)
          assert.ok(getBlocksUntilTurn({ rank, count: 3 }, block + before) > 0)
      }
    }
  })
})
