import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { PriceReplay, type ReplayStart } from '#client/ledger/price-replay.ts'
import type { Network } from '#client/network.ts'
import { partialMock } from '#test/support/mock.ts'

const ETH = 10n ** 18n

/** An epoch has 10 seconds, the reserve is spread over 4 epochs, and the cap is 10% an epoch. */
const network = partialMock<Network>({ secondsPerEpoch: 10, parameters: { releaseTime: 4n, maxGrowth: 100_000n } })

/** By default a share is worth 2 wei, and 10 wei are released in each epoch. */
const start = (changes: Partial<ReplayStart> = {}) =>
  new PriceReplay(network, { totalAssets: 1_000n, totalShares: 500n, reserve: 40n, proven: ETH, time: 0, ...changes })

describe('PriceReplay', () => {
  it('releases the reserve evenly, until it is empty', () => {
    // 10 wei an epoch: 25 after 2.5 epochs, and all 40 after 4.
    assert.deepEqual(start().getTotals(25), { totalAssets: 1_025n, totalShares: 500n, reserve: 15n })
    assert.deepEqual(start().getTotals(99), { totalAssets: 1_040n, totalShares: 500n, reserve: 0n })
  })

  it('keeps the rate after a mint', () => {
    const replay = start()

    replay.mint(200n, 100n)

    // 1,000 + 200 + 10
    assert.deepEqual(replay.getTotals(10), { totalAssets: 1_210n, totalShares: 600n, reserve: 30n })
  })

  it('burns shares into the reserve, and keeps the rate', () => {
    const replay = start()

    // 50 of 500 shares are a tenth of 1,010.
    assert.equal(replay.burn(10, 50n), 101n)

    // 1,010 − 101 + 10, and 30 + 101 − 10
    assert.deepEqual(replay.getTotals(20), { totalAssets: 919n, totalShares: 450n, reserve: 121n })
  })

  it('resets the rate at a payment', () => {
    const replay = start()

    replay.pay(10, 50n, 80n)

    // The reserve is 30 + 101 − 80 = 51, so the rate is ⌈51 / 4⌉ = 13.
    assert.deepEqual(replay.getTotals(20), { totalAssets: 922n, totalShares: 450n, reserve: 38n })
  })

  it('caps the rate by the total assets', () => {
    // 800 / 4 = 200, but 10% of 1,000 is 100.
    assert.equal(start({ reserve: 800n }).getTotals(10).reserve, 700n)
  })

  it('caps the rate by the validators’ balance in whole ETH', () => {
    const replay = start({ totalAssets: 50n * ETH, reserve: 8n * ETH, proven: 11n * ETH - 1n })

    // 8 / 4 = 2 ETH, but 10% of 10 ETH is 1 ETH.
    assert.equal(replay.getTotals(10).reserve, 7n * ETH)
  })

  it('releases nothing more after stop', () => {
    const replay = start()

    replay.stop(10)

    assert.deepEqual(replay.getTotals(99), { totalAssets: 1_010n, totalShares: 500n, reserve: 30n })
  })
})
