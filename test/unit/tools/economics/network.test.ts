import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { repriceForGlamsterdam } from '#client/economics/gas.ts'
import { toModelNetwork } from '#client/economics/network.ts'
import { readParameters } from '#deploy/parameters.ts'
import { computeHarm } from '#tools/economics/blocking.ts'
import { modelGrowth } from '#tools/economics/growth.ts'

const mainnet = toModelNetwork(readParameters('mainnet'))

function assertNear(actual: number, expected: number, part: number): void {
  assert.ok(Math.abs(actual / expected - 1) < part, `${actual}, expected ${expected}`)
}

// The expected figures are from two simulations with random flows and draws, written apart from this model.
describe('the model of a network', () => {
  it('grows as a simulation with uneven deposits does', () => {
    for (const { inflow, totalAssets, pools, idle, earned } of [
      { inflow: 10, totalAssets: 8_209, pools: 26, idle: 0.042, earned: 0.0238 },
      { inflow: 100, totalAssets: 82_170, pools: 165, idle: 0.005, earned: 0.0247 },
    ]) {
      const growth = modelGrowth(mainnet, inflow, { rewards: 0.03, gasPrice: 2 })
      assertNear(growth.totalAssets, totalAssets, 0.02)
      assertNear(growth.pools, pools, 0.1)
      assertNear(growth.idle, idle, 0.1)
      assertNear(growth.stakerYield, earned, 0.02)
    }
  })

  it('loses as much to an owner that blocks clusters as a simulation of terms does', () => {
    // ETH of a pool’s 14.4 a year.
    for (const { share, byVetoes, byIdling } of [
      { share: 1 / 5, byVetoes: 1.22, byIdling: 2.99 },
      { share: 1 / 3, byVetoes: 6.25, byIdling: 12.57 },
    ]) {
      assertNear(computeHarm(mainnet, share).byVetoes * 14.4, byVetoes, 0.1)
      assertNear(computeHarm(mainnet, share).byIdling * 14.4, byIdling, 0.1)
    }
  })

  it('prices storage as geth does with Amsterdam’s rules', () => {
    // A first request, a snapshot and a transfer to a new holder, each measured before and after.
    assertNear(repriceForGlamsterdam(122_048, { added: 3, changed: 2 }), 394_908, 0.05)
    assertNear(repriceForGlamsterdam(92_103, { added: 2, changed: 1 }), 270_143, 0.05)
    assertNear(repriceForGlamsterdam(60_352, { added: 1, changed: 1 }), 149_572, 0.05)
  })
})
