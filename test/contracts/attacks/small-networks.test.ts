import assert from 'node:assert/strict'
import { assertAtMost, assertNear, assertReverts, ETH, GWEI } from '#test/support/network/checks.ts'
import { getSharePrice, shared, slash } from '#test/support/network/fixtures.ts'
import { getEvents, type Network, REQUEST_FEE } from '#test/support/network/network.ts'

/** Two pools of 480 ETH and 32 producers. `thief` has 200 bETH. */
const twoPools = shared({}, async (net) => {
  await net.launch({ pools: 2 })
  await net.stakingPool.connect(net.staker).transfer(net.thief, 200n * ETH)
})

/** One pool of 225 ETH and 32 producers. `thief` has 5 bETH. */
const onePool = shared({}, async (net) => {
  await net.launch()
  await net.stake(92n * ETH)
  await net.stake(5n * ETH, net.thief)
  await net.activate(await net.makePools())
})

/** Proves the balances in the first epoch that has the correlated penalty of a pool. */
async function provePenalty(net: Network, poolId: number): Promise<void> {
  await net.toEpoch((await net.pools.pool(poolId)).penaltyEpoch)
  await net.proveBalances()
}

describe('A small network, with mainnet.json', () => {
  it('A68 pauses when both of its pools are slashed, so no newcomer pays the thief', async () => {
    const net = await twoPools()
    net.beacon.slashStrangers(0.1)
    await slash(net, [1, 2])
    await net.reportAll()

    const requestId = await net.request(undefined, net.thief)
    const { shares } = await net.withdrawalQueue.request(requestId)
    await net.advance({ days: 17 })
    await assertReverts(net.stake(200n * ETH, net.stranger), 'SlashingPauseActive')
    await provePenalty(net, 2)
    await net.advance({ days: 30 })

    const { isPaid, claimable } = await net.withdrawalQueue.request(requestId)
    assert.ok(isPaid)

    assertAtMost((claimable * ETH) / shares, await getSharePrice(net), 'a price')
    assertAtMost(claimable, 165n * ETH)
  })

  it('A47 A49 burns all bonds at a wind-down during a pause, so producers gain nothing by not proving a penalty', async () => {
    const net = await twoPools()
    const { stakingPool, windDown, poolWithdrawals, staker } = net
    const stake = await stakingPool.balanceOf(staker)
    net.beacon.slashStrangers(0.03)
    await slash(net, [1, 2])
    await net.reportAll()
    await net.proveBalances()
    await net.wait({ days: 27 })

    const restore = await net.save()

    const redeemAfterWindDown = async () => {
      await net.wait({ days: 29 })
      await windDown.declare()
      await poolWithdrawals.exitAll([1, 2], { value: 2n * REQUEST_FEE })
      return windDown.redeemable(staker)
    }

    assertAtMost(stake, await redeemAfterWindDown())
    assert.equal(await net.producers.totalBondShares(), 0n)
    assert.equal(await windDown.redeemable(net.producers), 0n)

    await restore()
    await net.proveBalances(staker)
    assertAtMost(stake - ETH, await redeemAfterWindDown())
    assert.ok((await windDown.redeemable(net.producers)) > 0n, 'a proven penalty leaves the rest of the bonds')
  })

  it('A73 loses less than 1 % of its working ETH to a dust request, and starts no pool with what dust can free', async () => {
    const net = await onePool()
    const { stakingPool, poolWithdrawals } = net
    await net.request(3n * GWEI, net.thief)
    await net.withdrawFromPools()
    assertNear(await poolWithdrawals.pendingEther(), (await stakingPool.totalSupply()) / 128n, ETH / 1_000n)
    // Dust can also make a drained pool exit, which frees little more than 32 ETH.
    await net.stake(63n * ETH)
    await assertReverts(net.requestPool(), 'NotEnoughFreeEther')
    await net.stake(2n * ETH)
    await net.requestPool()
  })

  it('A47 A83 cannot be ended while the beacon chain has confirmed that ETH comes, however long the exit queue is', async () => {
    const net = await onePool()
    net.beacon.change({ exitQueueDays: 100 })
    await net.request(3n * GWEI)
    await net.withdrawFromPools()
    await net.confirmWithdrawal(1)

    const requestId = await net.request(50n * ETH)
    await net.advance({ days: 102 })
    await net.withdrawFromPools()
    await net.confirmWithdrawal(1)
    await net.advance({ days: 98, epochs: 1 })
    await assertReverts(net.windDown.connect(net.thief).declare(), 'TooEarly')
    await net.advance({ days: 12 })
    assert.ok((await net.withdrawalQueue.request(requestId)).isPaid)

    await net.advance({ days: 14 })
    assert.equal(await net.poolWithdrawals.hasConfirmedWithdrawal(), false)
  })

  describe('whose exit is reported late', () => {
    /** Has pool 1 exit for a request, and lets the confirmation window pass. Returns a proof from before the exit. */
    async function exitUnreported(net: Network) {
      net.beacon.change({ exitQueueDays: 20 })
      await net.request(470n * ETH)

      const staleProof = await net.buildWithdrawArgs()
      await net.withdrawFromPools()
      await net.wait({ epochs: net.parameters.confirmationWindow + 1n })
      assert.equal(await net.poolWithdrawals.pendingEther(), 0n)
      return staleProof
    }

    it('lets one pool exit for one request, with a new state or an old one', async () => {
      const net = await twoPools()
      const { poolWithdrawals } = net
      await assertReverts(poolWithdrawals.withdrawFromPools(...(await exitUnreported(net))), 'NoWithdrawablePool')
      assert.deepEqual(await getEvents(net.withdrawFromPools(), poolWithdrawals, 'BeaconWithdrawalRequested'), [])

      await net.reportAll()
      assertNear(await poolWithdrawals.pendingEther(), 480n * ETH, ETH)
      await assertReverts(net.withdrawFromPools(), 'NoShortfall')
    })

    it('counts its ETH as pending again after the report', async () => {
      const net = await twoPools()
      await exitUnreported(net)
      await net.report(1)
      assertNear(await net.poolWithdrawals.pendingEther(), 480n * ETH, ETH)
    })
  })

  it('A26 gives the pay of a cluster that misses its deadline to the reserve, and none of it to the next distribution', async () => {
    const net = await onePool()
    const { payroll, stakingPool, parameters } = net
    await net.advance({ epochs: parameters.term })
    await net.clusters.requestDraw(1)
    await net.draw()
    await net.advance({ epochs: parameters.deadline + 1n })

    const { shares } = await payroll.earned(1)
    const held = await stakingPool.sharesOf(payroll)
    const reserve = await stakingPool.reserve()
    assert.ok(shares > ETH / 20n)

    await net.exitPool(1)
    assert.equal(await stakingPool.sharesOf(payroll), held - shares)

    assertNear(await stakingPool.reserve(), reserve + (await stakingPool.getPooledEthByShares(shares)), ETH / 1_000n)
    await net.proveBalances()
    assertAtMost((await payroll.earned(1)).shares, shares / 20n)
  })

  it('gives one locked CDT its part of the supply, unclaimed pay included, and the rest of the fee to producers', async () => {
    const net = await onePool()
    const { payroll, cdt, cdtStaking, parameters } = net
    await net.advance({ epochs: parameters.term })

    const [{ id, owner } = assert.fail()] = await net.getCluster(1)
    await net.rotate(1)
    await payroll.claimPay(id)

    const locker = await net.as(owner)
    const claimed = await cdt.balanceOf(owner)
    assert.equal(await cdt.totalSupply(), claimed * parameters.clusterSize)

    await cdt.connect(locker).approve(cdtStaking, claimed)
    await cdtStaking.connect(locker).lock(ETH)
    await net.wait({ days: 1 })

    const [{ fee, lockers } = assert.fail()] = await getEvents(net.proveBalances(), payroll, 'FeeShared')
    assert.equal(lockers, ((fee - (fee * parameters.commission) / 10_000n) * ETH) / (await cdt.totalSupply()))
    assert.ok(lockers > 0n)
  })
})
