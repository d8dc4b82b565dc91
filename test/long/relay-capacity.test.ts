// The diagnostics are the first row of the table in docs/decisions/0066-peers-and-relays.md.

import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { listIds } from '#client/rules/network-state.ts'
import { RELAY_LIMITS } from '#operator/adapters/p2p/limits.ts'
import { modelRelays, type RelayScenario } from '#test/support/p2p/relay-model.ts'

const AIM = 0.03

/** Returns the share of clusters without a connected quorum, in enough networks to have 5,000 clusters. */
function measure(scenario: Omit<RelayScenario, 'seed'>): number {
  const seeds = listIds(Math.ceil(5_000 / scenario.pools))
  return seeds.reduce((sum, seed) => sum + modelRelays({ ...scenario, seed }).withoutQuorum, 0) / seeds.length
}

describe('with three producers per operator and 20% open ports', () => {
  const network = { producersPerOperator: 3, openShare: 0.2 }

  for (const pools of [10, 1_250, 18_750]) {
    it(`at most 3% of ${pools} clusters lack a connected quorum`, (t) => {
      const share = measure({ ...network, pools })

      t.diagnostic(`${(100 * share).toFixed(1)}%`)
      assert.ok(share <= AIM, String(share))
    })
  }

  it('more than a quarter of 1250 clusters would lack it with 256 circuits per relay', (t) => {
    t.mock.property(RELAY_LIMITS, 'circuits', 256)

    const { withoutQuorum } = modelRelays({ ...network, pools: 1_250, seed: 1 })

    assert.ok(withoutQuorum > 0.25, String(withoutQuorum))
  })
})
