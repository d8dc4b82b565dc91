import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { BASELINE, ENTRY_QUEUE_SHARE } from '#client/economics/assumptions.ts'
import { toModelNetwork } from '#client/economics/network.ts'
import {
  computeExcessReturn,
  computeExitFeeDays,
  computeKeptPay,
  getMaxStakerLeverage,
} from '#client/economics/producer.ts'
import { readParameters } from '#deploy/parameters.ts'
import { fc } from '#test/support/properties.ts'
import { PEERS, peerReturn } from '#tools/economics/peers.ts'

const mainnet = toModelNetwork(readParameters('mainnet'))
const full = getMaxStakerLeverage(mainnet)

const anyLeverage = fc.double({ min: 0.5, max: full, noNaN: true })
const anyRewards = fc.double({ min: 0.02, max: 0.05, noNaN: true })
const anyGasPrice = fc.double({ min: 0.1, max: 20, noNaN: true })

describe('a producer’s return', () => {
  it('passes the bar: two thirds of the validators’ rewards more, with 10 staked ETH per bonded ETH', () => {
    assert.ok(
      computeExcessReturn(mainnet, { bond: mainnet.bond, leverage: 10 }, BASELINE) >= (2 / 3) * BASELINE.rewards,
    )
  })

  it('passes the bar: more than at every peer that is open to all, when the network is full', () => {
    for (let bond = mainnet.bond; bond <= 200; bond += 0.5) {
      const baseline = computeExcessReturn(mainnet, { bond, leverage: full }, BASELINE)

      for (const peer of PEERS.filter(({ open }) => open)) {
        assert.ok(baseline > (peerReturn(peer, bond, BASELINE) ?? 0), `${peer.name} pays more on ${bond} ETH`)
      }
    }
  })

  it('is a part of the fee on all ETH behind the bond, when gas is free', () => {
    const pay = 96 * 0.99 * (1 - ENTRY_QUEUE_SHARE) * 0.03 * 0.1 * 0.8 * 0.98
    const paid = computeExcessReturn(mainnet, { bond: 4, leverage: 23 }, { rewards: 0.03, gasPrice: 0 }) * 4
    assert.ok(Math.abs(paid - pay) < 1e-12)
  })

  it('rises with stakers’ ETH and rewards, and falls with the price of gas', () => {
    fc.assert(
      fc.property(anyLeverage, anyRewards, anyGasPrice, (leverage, rewards, gasPrice) => {
        const at = (overrides: object) =>
          computeExcessReturn(mainnet, { bond: 4, leverage, ...overrides }, { rewards, gasPrice, ...overrides })
        assert.ok(at({ rewards: rewards * 1.01 }) > at({}))
        assert.ok(at({ gasPrice: gasPrice * 1.01 }) < at({}))
        assert.ok(at({ leverage: leverage * 1.01 }) > at({}))
      }),
    )
  })

  it('does not depend on how many bonds one person has', () => {
    const at = (bond: number) => computeExcessReturn(mainnet, { bond, leverage: 10 }, BASELINE)
    assert.ok(Math.abs(at(40) - at(4)) < 1e-12)
  })
})

describe('the cap on pay', () => {
  it('spares a cluster that misses a tenth, and leaves nothing to one that misses two thirds', () => {
    assert.equal(computeKeptPay(mainnet, 0), 1)
    assert.equal(computeKeptPay(mainnet, 0.1), 1)
    assert.equal(computeKeptPay(mainnet, 2 / 3), 0)
  })

  it('is an eighth of what is left of the growth', () => {
    // Rewards of 100 ETH have a growth of 90. Missing 40 % earns 54, and costs 22.5. The pay is 8.
    assert.ok(Math.abs(computeKeptPay(mainnet, 0.4) - (54 - 22.5) / 8 / 8) < 1e-12)
  })
})

it('the exit fee is about a week’s rewards', () => {
  assert.equal(Math.round(computeExitFeeDays(mainnet, 0.03)), 7)
})
