// The end of a network whose stakers and producers move to a new deployment (docs/network.md).
import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { assertNear, assertReverts, ETH } from '#test/support/network/checks.ts'
import {
  assertRepaid,
  describeDepartures,
  letEverybodyLeave,
  letProducersLeave,
  threeHolders,
} from '#test/support/network/departure.ts'
import { derive, slash } from '#test/support/network/fixtures.ts'
import { getEvents, type Network, STAGE } from '#test/support/network/network.ts'
import { createUpkeep, type Upkeep } from '#test/support/network/upkeep.ts'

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

const countPoolsIn = async (net: Network, stage: bigint): Promise<number> =>
  (await net.views.pools([1, 2, 3, 4, 5, 6, 7, 8, 9, 10])).filter(({ pool }) => pool.stage === stage).length

/** Lets the operators work, a week at a time, until `isDone`. */
async function runOperatorsUntil(net: Network, upkeep: Upkeep, isDone: () => Promise<boolean>): Promise<void> {
  for (let weeks = 0; !(await isDone()); weeks++) {
    assert.ok(weeks < 12, 'the pools do not exit')

    await net.advance({ days: 7 })
    await upkeep.settle()
  }
}

/** Steps 1 to 5: the stakers have asked for all their ETH, all producers have left, and a proof shows every pool closed. */
const allPoolsClosed = derive(threeHolders, async (net) => {
  const upkeep = await createUpkeep(net)
  const holders = [net.staker, net.thief, net.producers]
  const [staker = 0n, thief = 0n, bonds = 0n] = await Promise.all(
    holders.map((each) => net.stakingPool.balanceOf(each)),
  )
  for (const holder of [net.staker, net.thief]) await net.request(undefined, holder)
  await upkeep.settle()
  const poolsAfterStakers = await countPoolsIn(net, STAGE.indexed)

  await letProducersLeave(net, net.members.slice(0, -15))
  await runOperatorsUntil(net, upkeep, async () => (await countPoolsIn(net, STAGE.indexed)) === 0)
  const coverAtLastExit = await net.stakingPool.getPooledEthByShares(await net.producers.activeBondShares())

  await letProducersLeave(net, net.members.slice(-15))
  await runOperatorsUntil(net, upkeep, async () => (await countPoolsIn(net, STAGE.closed)) === 10)
  await net.proveBalances()
  return { had: { staker, thief, bonds }, poolsAfterStakers, coverAtLastExit }
})

/** A stranger funds three pools of its own producers, and gets them slashed while no bond counts as cover. */
const strangerStartsPause = derive(allPoolsClosed, async (net) => {
  const honestCount = net.members.length
  await net.register(32, { owner: net.thief.address })
  await net.advance({ days: 14 })
  await net.stake(1_440n * ETH - (await net.stakingPool.freeEther()), net.thief)
  const poolIds = await net.makePools(3)
  await net.activate(poolIds)

  for (const { id } of net.members.slice(honestCount)) await net.producers.connect(net.thief).leaveNetwork(id)
  await slash(net, poolIds)
  await net.reportAll()
  await net.proveBalances(net.thief)
})

/** Steps 6 and 8. */
async function waitAndDeclare(net: Network): Promise<void> {
  await net.wait({ days: 28 })
  await net.windDown.declare()
}

describe('A migration by the documented procedure, with mainnet.json', () => {
  it('exits the last pool while 15 bonds still count as cover', async () => {
    const { poolsAfterStakers, coverAtLastExit } = await allPoolsClosed()

    assert.equal(poolsAfterStakers, 1, 'the bonds stay in the last pool')
    assertNear(coverAtLastExit, 60n * ETH, ETH)
  })

  it('pays the stakers before the wind-down', async () => {
    const net = await allPoolsClosed()

    assertRepaid({ had: net.had.staker, got: (await net.withdrawalQueue.request(1)).claimable })
    assertRepaid({ had: net.had.thief, got: (await net.withdrawalQueue.request(2)).claimable })
  })

  it('returns all bonds by redemption, without a proof or the unbonding period', async () => {
    const net = await allPoolsClosed()
    const { windDown, stranger: owner } = net
    await waitAndDeclare(net)

    for (const { id } of net.members) await net.producers.withdrawBond(id)
    const [redeemed] = await getEvents(windDown.connect(owner).redeem(), windDown, 'Redeemed')

    assertRepaid({ had: net.had.bonds, got: redeemed?.amount })
  })

  it('leaves the free ETH to the pools of 32 new producers until the wind-down', async () => {
    const net = await allPoolsClosed()
    await net.register(32)
    await net.advance({ days: 14 })

    assert.equal(await net.requestPool(), 11)
  })

  it('gives those producers no pool after the wind-down', async () => {
    const net = await allPoolsClosed()
    await net.register(32)

    await waitAndDeclare(net)

    await assertReverts(net.requestPool(), 'WoundDown')
  })

  it('can be postponed by one balance proof of a stranger', async () => {
    const net = await allPoolsClosed()
    await net.wait({ days: 27 })

    await net.proveBalances(net.thief)

    await net.wait({ days: 27 })
    await assertReverts(net.windDown.declare(), 'TooEarly')
  })

  it('loses all bonds if no one proves during a pause that a stranger has started', async () => {
    const net = await strangerStartsPause()

    await waitAndDeclare(net)

    assert.equal(await net.producers.totalBondShares(), 0n)
  })

  it('keeps the bonds if the producers notice that pause and prove again', async () => {
    const net = await strangerStartsPause()
    await net.wait({ days: 20 })

    await net.proveBalances()

    assert.equal(await net.stakingPool.isSlashingPaused(), false)
    const bonds = await net.stakingPool.balanceOf(net.producers)
    assert.ok(bonds > 200n * ETH, `only ${bonds} wei of bonds are left`)
  })

  it('repays everyone through rescues if the wind-down never comes', async () => {
    const net = await allPoolsClosed()

    const { producers } = await letEverybodyLeave(net, 'upkeep')

    assertRepaid(producers)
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
