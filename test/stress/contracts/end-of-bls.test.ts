// A fork that replaces BLS signatures ends every deployment, because the contracts cannot register another key for a
// pool. As in Izar's draft, the fork exits all validators, and their records can no longer be proven.
import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { BlsRemoval } from '#test/support/ethereum/beacon-chain.ts'
import { assertNear, ETH } from '#test/support/network/checks.ts'
import {
  assertRepaid,
  type Departure,
  describeDepartures,
  letEverybodyLeave,
  letProducersLeave,
  threeHolders,
} from '#test/support/network/departure.ts'
import type { Network } from '#test/support/network/network.ts'

/** Izar's draft releases the ETH of the exited validators after 2,048 epochs, or 9 days. */
const REMOVAL: BlsRemoval = { delay: 2_048, reshaped: ['validators', 'finalizedCheckpoint'] }

/** Leaves an eleventh pool in the entry queue. */
async function queuePool(net: Network): Promise<void> {
  await net.register(5, { owner: net.stranger.address })
  await net.stake(net.parameters.maxPoolSize - 5n * net.parameters.bond)
  await net.checkIn()
  await net.makePools()
}

async function runFork(net: Network, removal: BlsRemoval, keeper: 'upkeep' | 'rescue', isEtherLost = false) {
  net.beacon.removeBls(removal)
  await letProducersLeave(net)
  return letEverybodyLeave(net, keeper, { isEtherLost })
}

const sumLosses = (departures: Readonly<Record<string, Departure>>): bigint =>
  Object.values(departures).reduce((sum, { had, got }) => sum + had - got, 0n)

for (const isQueued of [false, true]) {
  describe(`The end of BLS with ${isQueued ? 'a' : 'no'} pool in the entry queue, with mainnet.json`, () => {
    for (const keeper of ['upkeep', 'rescue'] as const) {
      it(`repays every staker and every producer, by the ${keeper}`, async (t) => {
        const net = await threeHolders()
        if (isQueued) await queuePool(net)

        const departures = await runFork(net, REMOVAL, keeper)
        t.diagnostic(describeDepartures(departures))
        // A queued pool needs its record, so balance proofs stop.
        assert.equal(await net.stakingPool.isWoundDown(), isQueued)

        assertRepaid(departures.staker)
        assertRepaid(departures.thief)
        assertRepaid(departures.producers)
      })
    }
  })
}

describe('The accepted risks of a fork that removes BLS, with mainnet.json', () => {
  it('spreads the loss of a deposit that the fork drops from the entry queue over all holders', async (t) => {
    const net = await threeHolders()
    await queuePool(net)

    const departures = await runFork(net, { ...REMOVAL, dropsDeposits: true }, 'rescue', true)
    t.diagnostic(describeDepartures(departures))
    assertNear(sumLosses(departures), net.parameters.maxPoolSize, 2n * ETH)
  })
})
