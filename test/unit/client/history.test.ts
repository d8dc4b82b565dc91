import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { parseEther } from 'ethers'
import { canAnnualize, computeGains, computeNetRate, type Movement, type PricePoint } from '#client/history.ts'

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

describe('computeGains', () => {
  const points = [createPoint(1, 1_000_000), createPoint(2, 1_001_000), createPoint(3, 1_003_000)]
  const now = createPoint(4, 1_003_000)

  it('returns the growth of the balance that the movements do not explain', () => {
    const movements: readonly Movement[] = [
      { time: 1.5 * DAY, shares: 2n * ETH, amount: 2n * ETH },
      // Half of it leaves when it is worth 1.002.
      { time: 2.5 * DAY, shares: -ETH, amount: (-ETH * 1_002n) / 1_000n },
    ]
    const gains = computeGains(points, movements, now)
    assert.deepEqual(
      gains.map(({ gain, balance }) => [gain, balance]),
      [
        [(ETH * 2n) / 1_000n, (2n * ETH * 1_001n) / 1_000n],
        // One share gained 0.002, the other 0.001 until it left.
        [(ETH * 3n) / 1_000n, (ETH * 1_003n) / 1_000n],
        [0n, (ETH * 1_003n) / 1_000n],
      ],
    )

    const sum = gains.reduce((total, { gain }) => total + gain, 0n)
    const netDeposits = movements.reduce((total, { amount = 0n }) => total + amount, 0n)
    assert.equal(sum + netDeposits, gains.at(-1)?.balance)
  })

  it('reports the exit fee separately from the gain', () => {
    const movements = [
      { time: 0, shares: ETH, amount: ETH },
      { time: 1.5 * DAY, shares: -ETH, amount: -ETH, exitFee: ETH / 2_000n },
    ]
    const last = computeGains(points, movements, now).at(-1)
    assert.deepEqual(last, {
      time: 2 * DAY,
      gain: 0n,
      exitFee: ETH / 2_000n,
      balance: 0n,
      movements: movements.slice(1),
    })
  })

  it('returns a loss as a negative gain', () => {
    const gains = computeGains(
      [createPoint(1, 1_000_000), createPoint(2, 990_000)],
      [{ time: 0, shares: ETH, amount: ETH }],
      createPoint(3, 990_000),
    )
    assert.deepEqual(
      gains.map(({ gain }) => gain),
      [0n, -ETH / 100n, 0n],
    )
  })

  it('values a transfer of wBondETH between the prices before and after it', () => {
    const first = createPoint(1, 1_000_000)
    const second = createPoint(3, 1_020_000)
    const transfer = { time: (first.time + second.time) / 2, shares: ETH }
    assert.deepEqual(
      computeGains([first], [transfer], second).map(({ gain }) => gain),
      [ETH / 100n],
    )
    // A loss comes at once, with the balance proof.
    assert.deepEqual(
      computeGains([first], [transfer], createPoint(3, 980_000)).map(({ gain }) => gain),
      [-ETH / 50n],
    )
  })

  it('returns nothing for an account without movements', () => assert.deepEqual(computeGains(points, [], now), []))
})

it('canAnnualize is false for a period of hours, for a loss, and on a chain with short slots', () => {
  const rate = { growth: 0.01, yearly: 3, days: 7 }
  assert.equal(canAnnualize({ secondsPerEpoch: 384 }, rate), true)
  assert.equal(canAnnualize({ secondsPerEpoch: 384 }, { ...rate, days: 0.2 }), false)
  assert.equal(canAnnualize({ secondsPerEpoch: 384 }, { growth: -0.1, yearly: -5.2, days: 7 }), false)
  assert.equal(canAnnualize({ secondsPerEpoch: 4 }, rate), false)
})
