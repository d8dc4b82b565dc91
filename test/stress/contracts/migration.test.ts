// The end of a network whose stakers and producers move to a new deployment (docs/network.md).
import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { assertNear, ETH } from '#test/support/network/checks.ts'
import {
  assertRepaid,
  describeDepartures,
  letEverybodyLeave,
  letProducersLeave,
  threeHolders,
} from '#test/support/network/departure.ts'
import { slash } from '#test/support/network/fixtures.ts'
import { type Network, STAGE } from '#test/support/network/network.ts'
import { createUpkeep } from '#test/support/network/upkeep.ts'

/** What a slashed pool of 480 ETH loses if few others are slashed, rounded up. */
const SLASHING_LOSS = (12n * ETH) / 10n

/** Slashes pool 1 together with this much ETH of other validators. */
async function slashWithStrangers(net: Network, ether: number): Promise<void> {
  net.beacon.slashStrangers((ether * 1e9) / net.beacon.rules.strangersStake)
  await slash(net, [1])
}

/** Lets the proofs stop for 28 days, as a fork or a bug would, and ends the network. */
async function stopProofs(net: Network): Promise<void> {
  await net.reportAll()
  await net.proveBalances()
  await net.wait({ epochs: net.parameters.windDownAfter + 1n })
  await net.windDown.declare()
}

describe('A migration by the documented procedure, with mainnet.json', () => {
  it('exits the last pool while 15 bonds still count as cover, and repays everybody', async () => {
    const net = await threeHolders()
    const upkeep = await createUpkeep(net)
    const countRunningPools = async () =>
      (await net.views.pools([1, 2, 3, 4, 5, 6, 7, 8, 9, 10])).filter(({ pool }) => pool.stage === STAGE.indexed).length
    for (const staker of [net.staker, net.thief]) await net.request(undefined, staker)
    await upkeep.settle()
    assert.equal(await countRunningPools(), 1, 'the bonds stay in the last pool')

    await letProducersLeave(net, net.members.slice(0, -15))

    for (let weeks = 0; (await countRunningPools()) > 0; weeks++) {
      assert.ok(weeks < 10, 'the last pool does not exit')

      await net.advance({ days: 7 })
      await upkeep.settle()
    }

    assertNear(await net.stakingPool.getPooledEthByShares(await net.producers.activeBondShares()), 60n * ETH, ETH)

    await letProducersLeave(net, net.members.slice(-15))
    assertRepaid((await letEverybodyLeave(net, 'upkeep')).producers)
    assert.equal(await net.pools.lastPoolId(), 10n)
  })
})

describe('A migration in which all producers leave early, with mainnet.json', () => {
  for (const keeper of ['upkeep', 'rescue'] as const) {
    it(`repays everybody without a pause after an isolated slashing, by the ${keeper}`, async (t) => {
      const net = await threeHolders()
      await letProducersLeave(net)
      await slash(net, [1])

      const departures = await letEverybodyLeave(net, keeper)
      t.diagnostic(describeDepartures(departures))
      assert.equal(await net.accounting.lastPausedAt(), 0n)

      assertRepaid(departures.staker)
      assertRepaid(departures.thief)
      assertRepaid(departures.producers, 16n * net.parameters.poolPenalty + SLASHING_LOSS)
    })
  }

  it('keeps the bonds if the proofs stop after an isolated slashing', async (t) => {
    const net = await threeHolders()
    await letProducersLeave(net)
    await slash(net, [1])
    await stopProofs(net)

    const departures = await letEverybodyLeave(net, 'rescue')
    t.diagnostic(describeDepartures(departures))
    assert.ok(departures.producers.got > 205n * ETH)
  })
})

describe('The accepted risks of a migration in which all producers leave early, with mainnet.json', () => {
  it('pauses once so many stakers have left that the floor falls below a small penalty, and still repays everybody', async (t) => {
    const net = await threeHolders()
    await letProducersLeave(net)
    await slashWithStrangers(net, 4_000)
    await net.reportAll()
    await net.proveBalances()
    assert.equal(await net.stakingPool.isSlashingPaused(), false)

    // The pause needs a proof after the first staker is paid, and before the penalty on day 18.
    const departures = await letEverybodyLeave(net, 'upkeep', { stepDays: 5 })
    t.diagnostic(describeDepartures(departures))
    assert.notEqual(await net.accounting.lastPausedAt(), 0n)

    assertRepaid(departures.staker)
    assertRepaid(departures.thief)
    assertRepaid(departures.producers, 16n * net.parameters.poolPenalty + SLASHING_LOSS)
  })

  it('burns all bonds if the proofs stop during such a pause', async () => {
    const net = await threeHolders()
    await letProducersLeave(net)
    await slashWithStrangers(net, 13_000)
    await stopProofs(net)
    assert.equal(await net.producers.totalBondShares(), 0n)
  })

  it('lets a producer whose bond unlocks before the penalty escape it, and stakers then bear less than the exit fee', async () => {
    const net = await threeHolders()
    await letProducersLeave(net)
    await net.advance({ days: 76 })
    await slashWithStrangers(net, 10_000)
    await net.reportAll()
    await net.advance({ days: 1.1 })
    for (const { id } of net.members) await net.producers.withdrawBond(id)

    const before = await net.stakingPool.balanceOf(net.thief)
    // Without rewards, which would hide the loss.
    net.beacon.change({ reward: 0 })
    await net.advance({ days: 20 })
    assert.equal(await net.accounting.lastPausedAt(), 0n)
    assert.ok((await net.getValidator(1)).lost > 0.5e9)

    assertNear(await net.stakingPool.balanceOf(net.thief), before, (before * net.parameters.exitFee) / 10_000n)
  })
})
