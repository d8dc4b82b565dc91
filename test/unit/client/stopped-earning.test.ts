import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { PricePoint } from '#client/history.ts'
import { getStoppedEarningWarning } from '#client/notices.ts'

const DAY = 86_400
const SHARES = 10n ** 21n

/** Returns a price history with one balance proof a day. Each number is the APR of one day, in percent. */
function createHistory(rates: readonly number[]): readonly PricePoint[] {
  let totalAssets = SHARES
  return [0, ...rates].map((rate, day) => {
    totalAssets += BigInt(Math.round((Number(totalAssets) * rate) / 100 / 365))
    return { time: day * DAY, totalAssets, totalShares: SHARES }
  })
}

const getWarning = (rates: readonly number[], isWoundDown = false) =>
  getStoppedEarningWarning({ balanceProofInterval: DAY }, { isWoundDown }, createHistory(rates))

describe('getStoppedEarningWarning', () => {
  for (const [history, rates] of Object.entries({
    'no reward for four days': [2, 2, 0, 0, 0, 0],
    'no reward for a year': [2, ...Array<number>(365).fill(0)],
    'only a few exit fees': [2, 0, 0.2, 0, 0],
    'only losses': [2, -1, -1, -1, -1],
  })) {
    it(`warns after ${history}`, () => assert.match(getWarning(rates) ?? '', /stopped earning.* 4 days/))
  }

  for (const [history, rates] of Object.entries({
    'a single balance proof': [],
    'months in the entry queue': Array<number>(60).fill(0),
    'the first small rewards': [0, 0, 0, 0, 0, 0.01],
    'no reward for three days': [2, 2, 0, 0, 0],
    'one large loss among rewards': [2, 2, 2, -500, 2, 2],
    'new rewards after a gap': [2, 0, 0, 0, 0, 0, 2],
  })) {
    it(`does not warn after ${history}`, () => assert.equal(getWarning(rates), undefined))
  }

  it('does not warn after the wind-down, which ends deposits', () => {
    assert.equal(getWarning([2, 0, 0, 0, 0], true), undefined)
  })
})
