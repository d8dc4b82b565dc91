import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { formatRates } from '#cli/staker/balance.ts'

const MAINNET = { secondsPerEpoch: 384 }
const createRate = (days: number, yearly = 0.026) => ({ days, yearly, growth: (yearly * days) / 365 })
const week = createRate(7)

describe('formatRates', () => {
  for (const days of [7, 8, 13]) {
    it(`shows only the week’s APR if the history has ${days} days`, () => {
      assert.equal(
        formatRates(MAINNET, [week, createRate(days)]),
        'stakers earned, after fees: 2.60% APR over the last 7 days',
      )
    })
  }

  for (const days of [14, 30]) {
    it(`shows both APRs if the history has ${days} days`, () => {
      assert.match(formatRates(MAINNET, [week, createRate(days)]), new RegExp(`last 7 days, .* last ${days} days$`))
    })
  }

  it('shows a much lower APR of a slightly longer period', () => {
    assert.match(formatRates(MAINNET, [week, createRate(13, 0.002)]), /0\.20% APR over the last 13 days$/)
  })

  it('shows a loss that came just before the last week', () => {
    const loss = createRate(10, -0.365)

    assert.match(formatRates(MAINNET, [week, loss]), /last 7 days, -1\.00% in the last 10 days$/)
  })
})
