import assert from 'node:assert/strict'
import { assertAtMost, assertNear, assertReverts, ETH } from '#test/support/network/checks.ts'
import { finalizeRequests, getSharePrice, move, running, slash, tenPools } from '#test/support/network/fixtures.ts'
import type { Network } from '#test/support/network/network.ts'

const SIX = [5, 6, 7, 8, 9, 10]
/** A tenth of Ethereum is slashed too. So each slashed pool loses 30 %, after 18 days. */
const withStrangers = ({ beacon }: Network) => beacon.slashStrangers(0.1)

/** Proves the balances in the first epoch after each penalty. Returns the wei that a request was paid for 10^18 shares. */
async function leaveAtTheBestMoment(net: Network, requestId: bigint, poolIds: readonly number[]): Promise<bigint> {
  const { shares } = await net.withdrawalQueue.request(requestId)
  const penalties = new Set<bigint>()
  for (const poolId of poolIds) penalties.add((await net.pools.pool(poolId)).penaltyEpoch)
  await net.toEpoch(Math.min(...[...penalties].map(Number)) - 1)
  await net.proveBalances()

  for (const epoch of penalties) {
    await net.toEpoch(epoch)
    await net.proveBalances()
  }

  const { claimable, isPaid } = await net.withdrawalQueue.request(requestId)
  assert.ok(isPaid)
  return (claimable * ETH) / shares
}

describe('After a mass slashing, with mainnet.json', () => {
  it('A68 a thief that reports three of six pools and proves the balances gets no more than those who stay', async () => {
    const net = await tenPools()
    withStrangers(net)
    await slash(net, [5, 6, 7])
    await net.wait({ days: 1 })
    await slash(net, [8, 9, 10])
    for (const poolId of [5, 6, 7]) await net.report(poolId)
    await net.proveBalances()
    await net.reportAll()

    const shares = await net.stakingPool.sharesOf(net.thief)
    const requestId = await net.request(undefined, net.thief)
    await net.withdrawFromPools()
    await net.wait({ epochs: 1 })
    await net.reportAll()
    await net.advance({ days: 30 })

    const { isPaid, claimable } = await net.withdrawalQueue.request(requestId)
    assert.ok(isPaid)

    assertAtMost((claimable * ETH) / shares, await getSharePrice(net), 'a price')
    assertAtMost(claimable, 850n * ETH)
  })

  it('A12 A68 a thief that is faster than all reports takes no free ETH at the old price', async () => {
    const net = await tenPools()
    await net.register(5)
    await net.stake(400n * ETH)
    withStrangers(net)
    await slash(net, SIX)

    const requestId = await net.request(400n * ETH, net.thief)
    await net.proveBalances()
    await net.wait({ epochs: net.parameters.minRequestAge - 1n })
    await net.proveBalances()
    await net.reportAll()
    await finalizeRequests(net)
    await net.withdrawalQueue.finalize()
    assert.equal((await net.withdrawalQueue.request(requestId)).claimable, 0n)

    assertAtMost(await leaveAtTheBestMoment(net, requestId, SIX), await getSharePrice(net), 'a price')
    assertAtMost(await getSharePrice(net), (ETH * 89n) / 100n)
  })

  it('A68 a balance proof between two penalties pays nobody, though only two pools still wait for theirs', async () => {
    const net = await tenPools()
    await net.register(5)
    await net.stake(400n * ETH)
    withStrangers(net)
    await slash(net, [5, 6, 7, 8])
    await net.wait({ epochs: 3 })
    await slash(net, [9, 10])
    await net.reportAll()

    const requestId = await net.request(400n * ETH, net.thief)
    assertAtMost(await leaveAtTheBestMoment(net, requestId, SIX), await getSharePrice(net), 'a price')
  })

  it('A68 nobody buys or leaves at a paused price, the feed shows it as old, and pools are still asked', async () => {
    const net = await tenPools()
    const { stakingPool, producers, rateAdapter, accounting, parameters } = net
    await net.register(10)
    await net.stake(800n * ETH)

    const poolId = await net.requestPool()
    await net.draw()
    await net.completeDkg(poolId)

    const { id, owner } = net.getMember(1)
    await producers.connect(await net.as(owner)).leaveNetwork(id)

    const updatedAt = async () => (await rateAdapter.latestRoundData())[3]
    const lastGood = await updatedAt()
    withStrangers(net)
    await slash(net, SIX)
    await net.reportAll()
    await net.proveBalances()
    await assertReverts(net.deposit(poolId), 'SlashingPauseActive')
    await net.advance({ days: 17 })

    assert.equal(await stakingPool.isSlashingPaused(), true)
    assert.equal(await stakingPool.maxDeposit(), 0n)
    assert.equal(await accounting.payableUntil(), 0n)
    assert.equal(await updatedAt(), lastGood)

    const charged = (await net.getCluster(5)).findLast((member) => member.id !== id)?.id ?? 0n
    const topUp = () => producers.addBond(charged, { value: 1n })
    for (const call of [() => net.stake(40n * ETH), () => net.register(), topUp, () => net.requestPool()])
      await assertReverts(call(), 'SlashingPauseActive')
    await net.request(2_000n * ETH)
    await net.withdrawFromPools()

    await net.advance({ days: 2 })
    assert.equal(await stakingPool.isSlashingPaused(), false)
    assert.equal(await updatedAt(), await stakingPool.lastProofAt())

    await net.register()
    assertNear(
      await stakingPool.getPooledEthByShares(await producers.totalBondShares()),
      parameters.bond,
      ETH / 1_000_000n,
    )
  })

  it('A68 all pools are slashed on one day, and no staker loses a wei of principal', async () => {
    const net = await tenPools()
    const { stakingPool, producers, staker, parameters } = net
    // The total assets is as large as the bonds allow, and nearly all of it is in pools.
    await net.stake(await stakingPool.maxDeposit())

    const poolIds = [1, 2, 3, 4, ...SIX]
    assertNear(
      await stakingPool.totalSupply(),
      (await stakingPool.balanceOf(producers)) * parameters.maxLeverage,
      ETH / 1_000n,
    )

    const price = await getSharePrice(net)
    const bonds = await producers.totalBondShares()
    net.beacon.slashStrangers(0.0128)
    await slash(net, poolIds)
    await net.reportAll()

    for (let days = 0; days < 48; days += 6) {
      await net.advance({ days: 6 })
      assertAtMost(price, await getSharePrice(net), 'an old price')
    }

    assert.ok((await producers.totalBondShares()) < bonds / 8n, 'the bonds have borne the loss')

    await net.reportAll()

    const before = await stakingPool.balanceOf(staker)
    const requestId = await net.request()
    await finalizeRequests(net)
    assertNear(
      (await net.withdrawalQueue.request(requestId)).claimable,
      (before * (10_000n - parameters.exitFee)) / 10_000n,
      ETH / 1_000n,
    )
  })
})

describe('The slashing pause', () => {
  it('A68 is not lifted by a deposit, so a thief with a loan gets no more than those who stay', async () => {
    const net = await tenPools()
    await net.register(110)
    net.beacon.slashStrangers(1 / 3)
    await slash(net, [8, 9, 10])
    await net.stake(await net.stakingPool.maxDeposit(), net.thief)

    const requestId = await net.request(undefined, net.thief)
    await net.reportAll()
    await finalizeRequests(net)
    assert.equal(await net.stakingPool.isSlashingPaused(), true)

    assertAtMost(await leaveAtTheBestMoment(net, requestId, [8, 9, 10]), await getSharePrice(net), 'a price')
  })

  it('A68 holds while the slashed ETH exceeds the bonds of producers that have not left, until the penalty', async () => {
    const net = await running()

    const proveAndReadPause = async () => {
      await net.proveBalances()
      return net.stakingPool.isSlashingPaused()
    }

    const [{ id, owner } = assert.fail()] = await net.register(101)
    withStrangers(net)
    await slash(net, [1])
    await net.reportAll()
    assert.equal(await proveAndReadPause(), false, '121 bonds cover a pool of 480 ETH')

    await net.producers.connect(await net.as(owner)).leaveNetwork(id)
    assert.equal(await proveAndReadPause(), true, '120 bonds, less the penalties of the members, do not')

    const { penaltyEpoch } = await net.pools.pool(1)
    await net.toEpoch(penaltyEpoch - 1n)
    assert.equal(await proveAndReadPause(), true)

    await net.toEpoch(penaltyEpoch)
    assert.equal(await proveAndReadPause(), false)
  })

  it('A68 is judged by the bonds as they are after the loss that the same proof books', async () => {
    const net = await running()
    await net.register(101)
    withStrangers(net)
    await slash(net, [1])
    await net.reportAll()
    await move(net, 2, -10n * ETH)
    await net.proveBalances()
    assert.equal(await net.stakingPool.isSlashingPaused(), true)
  })

  it('lasts for months behind a long exit queue, keeps bonds in, and gives nobody a reason to end the network', async () => {
    const net = await running()
    const { stakingPool, producers, windDown, accounting, parameters } = net
    const { id, owner } = net.getMember(1)
    await producers.connect(await net.as(owner)).leaveNetwork(id)
    net.beacon.change({ exitQueueDays: 230 })
    await net.request(ETH)
    await slash(net, [1, 2, 3])
    await net.reportAll()
    await net.wait({ days: 204 })
    // Only the slashings of the last 36 days count.
    withStrangers(net)
    await net.wait({ days: 1 })
    await net.proveBalances()
    assert.equal(await accounting.lastPausedAt(), await stakingPool.lastProofAt())

    await assertReverts(producers.withdrawBond(id), 'SlashingPauseActive')
    await assertReverts(windDown.declare(), 'TooEarly')

    // The end lifts the slashing pause.
    await net.wait({ epochs: parameters.windDownAfter })
    await windDown.declare()
    assert.equal(await stakingPool.isSlashingPaused(), false)

    await producers.withdrawBond(id)
  })
})
