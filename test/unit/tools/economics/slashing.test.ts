import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { toModelNetwork } from '#client/economics/network.ts'
import { readParameters } from '#deploy/parameters.ts'
import { coveredByBonds, lossesOfAll, slashingLoss } from '#tools/economics/slashing.ts'

/** 32 million staked ETH: the reward for each ETH and epoch is 64 × 10^9 / √(32 × 10^15) = 357 gwei. */
const STAKED = 32_000_000

describe('the loss of a slashed validator', () => {
  it('is a 4,096th of its balance, and 8,192 epochs of missed attestations, when nobody else is slashed', () => {
    const initial = 32 / 4_096
    const missed = (((357 * 32 * 14) / 64 + (357 * 32 * 26) / 64) * 8_192) / 1e9
    assert.equal(slashingLoss({ balance: 32, together: 0 }, STAKED), initial + missed)
  })

  it('grows by three times the part of all ETH that is slashed with it', () => {
    const more =
      slashingLoss({ balance: 480, together: 0.01 }, STAKED) - slashingLoss({ balance: 480, together: 0 }, STAKED)
    assert.ok(Math.abs(more - 480 * 0.03) < 1e-9)
  })

  it('takes the whole balance from a third on, and no more', () => {
    const third = slashingLoss({ balance: 32, together: 0.34 }, STAKED)
    assert.ok(third > 32)
    assert.equal(slashingLoss({ balance: 32, together: 1 }, STAKED), third)
  })
})

describe('a slashing of all pools', () => {
  const mainnet = toModelNetwork(readParameters('mainnet'))

  it('reaches the stakers of a full network when some 1.3 % of all Ethereum is slashed', () => {
    const covered = coveredByBonds(mainnet, 23)
    assert.equal(covered.toFixed(3), '0.013')
    assert.equal(lossesOfAll(mainnet, 23, covered * 0.99).stakers, 0)
    assert.ok(lossesOfAll(mainnet, 23, covered * 1.01).stakers > 0)
  })

  it('costs bonds and stakers together what Ethereum takes', () => {
    for (const together of [0.001, 0.05, 0.3]) {
      const { bonds, stakers } = lossesOfAll(mainnet, 23, together)
      assert.ok(Math.abs(20 * bonds + 460 * stakers - slashingLoss({ balance: 480, together })) < 1e-9)
    }
  })
})
