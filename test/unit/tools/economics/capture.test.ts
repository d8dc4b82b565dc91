import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import {
  atLeastOnce,
  CLUSTER_SIZES,
  computeChance,
  computeOdds,
  everCaptured,
  toNumber,
} from '#tools/economics/capture.ts'

const close = (actual: number, expected: number) =>
  assert.ok(Math.abs(actual / expected - 1) < 1e-9, `${actual}, expected ${expected}`)

/** All sets of `drawn` of `all`, counted one by one; the first `bad` are malicious. */
function countCombinations(
  all: number,
  bad: number,
  drawn: number,
  min: number,
): { readonly ways: bigint; readonly of: bigint } {
  let ways = 0n
  let of = 0n

  for (let set = 0; set < 2 ** all; set++) {
    const members = Array.from({ length: all }, (_, i) => i).filter((i) => (set >> i) & 1)
    if (members.length !== drawn) continue
    of++
    if (members.filter((i) => i < bad).length >= min) ways++
  }

  return { ways, of }
}

describe('odds of a captured or blocked cluster', () => {
  it('are hypergeometric: the same as with Python’s fractions', () => {
    const { captured, blocked, slashable } = computeOdds(16, 0.2)
    assert.deepEqual(slashable, blocked, 'six of 16 members are enough for both')

    close(toNumber(captured), 2.7313549859883558e-5)
    close(toNumber(blocked), 0.08002494516975195)
  })

  it('rise with the share, and blocking is never harder than capturing', () => {
    for (const size of CLUSTER_SIZES) {
      let before = 0

      for (let step = 1; step <= 20; step++) {
        const share = step / 20
        const captured = toNumber(computeOdds(size, share).captured)
        assert.ok(
          captured >= before && captured <= toNumber(computeOdds(size, share).blocked),
          `${size} members, ${share}`,
        )

        before = captured
      }

      assert.equal(before, 1)
    }
  })

  it('add up over several draws', () => {
    const once = everCaptured(16, 1 / 3, 1)
    close(everCaptured(16, 1 / 3, 2), 1 - (1 - once) ** 2)
  })

  it('are those that counting every cluster one by one gives', () => {
    for (const [all, bad, drawn, min] of [
      [10, 3, 4, 3],
      [10, 4, 7, 3],
      [12, 4, 6, 4],
      [11, 2, 4, 3],
      [9, 9, 4, 3],
    ] as const) {
      assert.deepEqual(computeChance({ all, bad, drawn, min }), countCombinations(all, bad, drawn, min))
    }
  })

  it('of several tries are one less the chance that none succeeds', () => {
    assert.deepEqual(atLeastOnce({ ways: 1n, of: 6n }, 4), { ways: 671n, of: 1296n })
    assert.deepEqual(atLeastOnce({ ways: 0n, of: 6n }, 13).ways, 0n)
  })
})
