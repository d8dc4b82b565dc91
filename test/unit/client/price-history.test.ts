import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { parseEther } from 'ethers'
import { canAnnualize, computeNetRate, type PricePoint } from '#client/reads/price-history.ts'

const ETH = parseEther('1')
const DAY = 86_400

/** A price of `price` in millionths. */
const createPoint = (day: number, price: number): PricePoint => ({
  time: day * DAY,
  totalAssets: BigInt(price) * ETH,
  totalShares: 1_000_000n * ETH,
})

describe('computeNetRate', () => {
  const points = Array.from({ length: 41 }, (_, day) => createPoint(day, 1_000_000 + 100 * day))

  it('annualizes the growth of the price, and returns the measured period', () => {
    const rate = computeNetRate(points, 7)
    assert.equal(rate?.days, 7)
    assert.ok(Math.abs((rate?.yearly ?? 0) - (700 / 1_003_300 / 7) * 365) < 1e-9)
  })

  it('returns a shorter period for a young network, and undefined before two balance proofs', () => {
    assert.equal(computeNetRate(points.slice(0, 4), 30)?.days, 3)
    assert.equal(computeNetRate(points.slice(0, 1), 7), undefined)
    assert.equal(computeNetRate([], 7), undefined)
  })
})

it('canAnnualize is false for a period of hours, for a loss, and on a chain with short slots', () => {
  const rate = { growth: 0.01, yearly: 3, days: 7 }
  assert.equal(canAnnualize({ secondsPerEpoch: 384 }, rate), true)
  assert.equal(canAnnualize({ secondsPerEpoch: 384 }, { ...rate, days: 0.2 }), false)
  assert.equal(canAnnualize({ secondsPerEpoch: 384 }, { growth: -0.1, yearly: -5.2, days: 7 }), false)
  assert.equal(canAnnualize({ secondsPerEpoch: 4 }, rate), false)
})
