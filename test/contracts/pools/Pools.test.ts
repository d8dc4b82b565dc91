import assert from 'node:assert/strict'
import { compressed } from '#test/support/contracts/deposits.ts'
import { assertGasBelow } from '#test/support/contracts/gas-bounds.ts'
import { assertNear, assertReverts, ETH, GWEI } from '#test/support/network/checks.ts'
import { finalizeRequests, move, noPools, running, slash } from '#test/support/network/fixtures.ts'
import { getEvents, type Network, STAGE } from '#test/support/network/network.ts'
import { toScalar, toSecretKey } from '#test/support/network/signing.ts'

const FAULT = { slashed: 2n, unrequestedExit: 3n, fall: 4n }

const readStage = async ({ pools }: Network, poolId: number) => (await pools.pool(poolId)).stage
/** Returns the faults for which members were penalized so far, and the shares that each paid. */
const readPenalties = async ({ producers }: Network) =>
  (await producers.queryFilter(producers.filters.BondPenalized())).map(({ args }) => [args[1], args[2]])
const four = (fault: bigint, { parameters }: Network) => Array(4).fill([fault, parameters.poolPenalty])

async function requested(): Promise<Network> {
  const net = await noPools()
  await net.stake(76n * ETH)
  await net.requestPool()
  return net
}

/** Lets a pool's validator exit. Reports that in each of its stages. */
async function followExit(net: Network, poolId: number): Promise<void> {
  await net.wait({ epochs: 1 })
  await net.report(poolId)
  assert.equal(await readStage(net, poolId), STAGE.exiting)

  await assertReverts(net.report(poolId), 'NothingToReport', poolId)
  await net.toEpoch((await net.getValidator(poolId)).exit)
  await net.report(poolId)
  assert.equal(await readStage(net, poolId), STAGE.stopped)

  await net.wait({ days: 11 })
  // The last term was measured when the pool stopped.
  assert.deepEqual(await getEvents(net.report(poolId), net.payroll, 'TermMeasured'), [])
  assert.equal(await readStage(net, poolId), STAGE.closed)
}

describe('Pools.pools', () => {
  it('returns exactly the ABI encoding of its list, which it writes in assembly', async () => {
    const { pools, ethers } = await running()
    const returned = await ethers.provider.call(await pools.pools.populateTransaction(2, 3))
    assert.equal(returned, pools.interface.encodeFunctionResult('pools', [await pools.pools(2, 3)]))
  })
})

describe('A request for a pool', () => {
  it('sets aside all free ETH in whole gwei, from 64 ETH up to maxPoolSize', async () => {
    const net = await noPools()
    const { stakingPool, pools } = net
    await net.stake(40n * ETH - GWEI - 1n)
    await assertReverts(pools.requestPool(), 'NotEnoughFreeEther', 64n * ETH, 64n * ETH - 1n)
    await net.stake(ETH + 6n)
    assert.deepEqual([...((await getEvents(pools.requestPool(), pools, 'PoolRequested'))[0] ?? [])], [1n, 65n * ETH])
    assert.equal(await stakingPool.allocatedEther(), 65n * ETH)
    assert.equal(await stakingPool.freeEther(), 5n)

    await net.stake(500n * ETH)
    await net.requestPool()
    assert.equal((await pools.pool(2)).sent * GWEI, 480n * ETH)
    assert.equal(await stakingPool.freeEther(), 20n * ETH + 5n)
  })

  it('needs an eighth of the total assets without open requests, and no more than maxPoolSize', async () => {
    const net = await running()
    const { stakingPool } = net
    assert.equal(await stakingPool.minPoolSize(), 180n * ETH)

    await net.stake(200n * ETH)
    await assertReverts(net.requestPool(), 'NotEnoughFreeEther', 205n * ETH, 200n * ETH)
    await net.request(40n * ETH)
    assert.equal(await stakingPool.minPoolSize(), 200n * ETH)

    await net.register(25)
    await net.stake(2_400n * ETH)
    assert.equal(await stakingPool.minPoolSize(), 480n * ETH)
  })

  it('A60 takes no ETH that open requests wait for, and no withdrawal takes what it has set aside', async () => {
    const net = await noPools()
    await net.stake(100n * ETH)
    await net.request(100n * ETH)
    await assertReverts(net.requestPool(), 'NotEnoughFreeEther')
    await net.stake(40n * ETH)
    await net.requestPool()

    const second = await net.request(40n * ETH)
    await finalizeRequests(net)

    const first = await net.withdrawalQueue.request(1)
    const last = await net.withdrawalQueue.request(second)
    assert.equal(first.isPaid, true)
    assert.equal(last.claimable, 0n)

    await net.draw()
    await net.completeDkg(1)
    await net.deposit(1)
  })

  it('expires after the deadline: its ETH is free again, and nobody is penalized', async () => {
    const net = await requested()
    const { pools, stakingPool, parameters } = net
    await net.draw()
    await net.completeDkg(1)

    const last = (await pools.pool(1)).requested + parameters.deadline
    await net.toEpoch(last)
    await net.proveBalances()
    await assertReverts(pools.expire(1), 'TooEarly', last + 1n, last)

    const restore = await net.save()
    await net.deposit(1)
    await restore()
    await net.toEpoch(last + 1n)
    await assertReverts(net.deposit(1), 'TooLate', last, last + 1n)
    assert.deepEqual((await getEvents(pools.expire(1), pools, 'PoolExpired')).flat(), [1n])
    assert.equal(await readStage(net, 1), STAGE.expired)
    assert.equal(await net.clusters.isRetired(1), true)
    assert.equal(await stakingPool.allocatedEther(), 0n)
    assert.equal(await stakingPool.freeEther(), 100n * ETH + GWEI)
    assert.deepEqual(await readPenalties(net), [])
    for (const poolId of [1, 2]) await assertReverts(pools.expire(poolId), 'NotRequested', poolId)
    await assertReverts(net.deposit(1), 'NotRequested', 1)
  })

  it('expires at once when its draw finds too few producers', async () => {
    const net = await noPools()
    net.absent.add(1n)
    await net.advance({ epochs: net.parameters.checkInValidity })
    await net.stake(76n * ETH)
    await net.requestPool()
    await net.draw()
    assert.equal(await readStage(net, 1), STAGE.expired)
    assert.equal(await net.stakingPool.allocatedEther(), 0n)
  })

  it('is neither made nor deposited while the price is out of date, or after the end', async () => {
    const net = await noPools()
    await net.stake(540n * ETH)
    await net.wait({ days: 6 })
    await net.requestPool()
    await net.draw()
    await net.completeDkg(1)
    await net.wait({ days: 1 })
    for (const call of [() => net.requestPool(), () => net.deposit(1)]) await assertReverts(call(), 'StalePrice')
    await net.stakingPool.connect(await net.as(net.windDown)).beginWindDown()
    for (const call of [() => net.requestPool(), () => net.deposit(1)]) await assertReverts(call(), 'WoundDown')
  })
})

describe('The deposit of a pool', () => {
  it('A56 sends all its ETH at once, for the key P + k·G, and only once', async () => {
    const net = await requested()
    const { pools, stakingPool, beacon } = net
    await net.draw()
    assert.deepEqual([...(await pools.keys(1))].toSorted(), [0n, '0x', '0x'].toSorted())

    await net.completeDkg(1)
    await assertReverts(pools.publicKey(1), 'NotDeposited', 1)

    const [event] = await getEvents(net.deposit(1), pools, 'PoolDeposited')
    const { groupKey, tweak, publicKey } = await pools.keys(1)
    const groupSecret = await net.getGroupSecret(1)
    assert.deepEqual(groupKey, compressed(groupSecret))
    assert.deepEqual(publicKey, compressed(toSecretKey(toScalar(groupSecret) + tweak)))
    assert.deepEqual([...(event ?? [])], [1n, publicKey, tweak, 100n * ETH + GWEI])
    assert.equal(await stakingPool.allocatedEther(), 0n)
    assert.deepEqual(await pools.firstDepositAt(), BigInt(net.ethereum.now))
    assert.equal(beacon.getTotalOwed(net.addresses.stakingPool), 100e9 + 1)

    await assertReverts(net.deposit(1), 'NotRequested', 1)
    await assertReverts(pools.expire(1), 'NotRequested', 1)
  })

  it('leaves firstDepositAt at the time of the first one', async () => {
    const net = await running()
    const first = await net.pools.firstDepositAt()
    await net.stake(400n * ETH)
    await net.makePools()
    assert.equal(await net.pools.firstDepositAt(), first)
  })

  it('is refused if it names another parent block', async () => {
    const net = await requested()
    await net.draw()
    await net.completeDkg(1)

    const [poolId, groupKey, parentNumber, count, signature] = (await net.buildDepositArgs(1)).call
    await assertReverts(net.pools.deposit(poolId, groupKey, parentNumber - 1, count, signature), 'StaleDeposit')
  })

  it('fails for little gas when it comes a block late', async () => {
    const net = await requested()
    await net.draw()
    await net.completeDkg(1)

    const { call } = await net.buildDepositArgs(1)
    await net.ethereum.mine()
    await assertReverts(net.pools.deposit(...call), 'StaleDeposit')
    assertGasBelow((await net.ethers.provider.getBlock('latest'))?.gasUsed, 40_000, 'a late deposit')
  })

  it('A06 accepts keys only from Ceremonies, and gives serial numbers only to Accounting', async () => {
    const { pools, deployer } = await requested()

    for (const call of [() => pools.setGroupKey(1, `0x${'11'.repeat(48)}`), () => pools.nextSerial()]) {
      await assertReverts(call(), 'Unauthorized', deployer.address)
    }
  })
})

describe('A report of a pool', () => {
  it('A05 gives it its index once, by the record of its own key', async () => {
    const net = await noPools()
    await net.stake(540n * ETH)
    await net.makePools(2)
    await net.wait({ days: 1 })
    await assertReverts(net.pools.report(1, await net.provePool(2)), 'WrongValidator', 1)
    await assertReverts(net.pools.report(3, await net.provePool(2)), 'NotDeposited', 3)

    const proof = await net.provePool(1)
    await assertReverts(
      net.pools.report(1, { ...proof, record: { ...proof.record, index: proof.record.index + 1n } }),
      'LeafNotProven',
    )

    const reported = await getEvents(net.report(1), net.pools, 'PoolReported')
    assert.deepEqual(reported.flat(), [1n, STAGE.indexed, proof.record.index, false])

    const { stage, validator } = await net.pools.pool(1)
    assert.equal(stage, STAGE.indexed)
    assert.deepEqual(validator, proof.record.index)
    assert.equal(await net.payroll.earningEther(), 480n * ETH)

    await assertReverts(net.report(1), 'NothingToReport', 1)
  })

  it('A05 refuses a record with its key and other credentials, which only a fork could make', async () => {
    const net = await running()
    Object.assign(await net.getValidator(1), { withdrawalCredentials: `0x02${'11'.repeat(31)}` })
    await net.ethereum.mine()
    await assertReverts(net.report(1), 'WrongValidator', 1)
  })

  it('A25 A46 penalizes nobody for an exit that the contract asked for, however long the exit queue is', async () => {
    const net = await running()
    net.beacon.change({ exitQueueDays: 100 })
    await net.request(470n * ETH)
    await net.withdrawFromPools()
    await followExit(net, 1)
    assert.deepEqual(await readPenalties(net), [])
    assert.equal(await net.payroll.earningEther(), 960n * ETH)

    const { poolWithdrawals } = net
    assert.equal((await poolWithdrawals.queryFilter(poolWithdrawals.filters.BeaconWithdrawalConfirmed())).length, 1)
  })

  it('A25 penalizes nobody for a requested exit that is paid out in its first withdrawable epoch', async () => {
    const net = await running()
    await net.request(470n * ETH)
    await net.withdrawFromPools()
    await net.wait({ epochs: 1 })
    await net.toEpoch((await net.getValidator(1)).withdrawable)
    await move(net, 1, -480n * ETH)
    await net.report(1)
    assert.equal(await readStage(net, 1), STAGE.closed)
    assert.deepEqual(await readPenalties(net), [])
  })

  it('A28 A46 penalizes each member once for an exit that nobody asked for, and not again for a slashing', async () => {
    const net = await running()
    for (const poolId of [1, 2]) net.beacon.exit(await net.pools.publicKey(poolId))
    await net.ethereum.mine()
    await net.report(2)
    await slash(net, [2])
    await net.report(2)
    assert.deepEqual(await readPenalties(net), four(FAULT.unrequestedExit, net))
    assert.ok((await net.pools.pool(2)).penaltyEpoch > 0n && (await net.clusters.isRetired(2)))

    await followExit(net, 1)
    assert.equal((await readPenalties(net)).length, 8)
  })

  it('A46 applies the same penalty if the unrequested exit is reported only after the withdrawal', async () => {
    const net = await running()
    net.beacon.exit(await net.pools.publicKey(1))
    await net.wait({ days: 11 })
    await net.report(1)
    assert.equal(await readStage(net, 1), STAGE.closed)
    assert.deepEqual(await readPenalties(net), four(FAULT.fall, net))
  })

  it('A46 penalizes the cluster of an ejected validator for its balance loss, but not for the exit', async () => {
    const net = await running()
    await move(net, 1, -465n * ETH)
    await net.wait({ epochs: 2 })
    await net.report(1)
    assert.equal(await readStage(net, 1), STAGE.exiting)
    assert.deepEqual(await readPenalties(net), [])

    await net.wait({ epochs: 8 })
    await net.report(1)
    assert.deepEqual(await readPenalties(net), four(FAULT.fall, net))
  })

  for (const [balance, fault] of [
    [16n, undefined],
    [17n, FAULT.unrequestedExit],
  ] as const) {
    it(`A46 takes an unrequested exit at ${balance} ETH for ${fault ? 'a fault' : 'an ejection'}`, async () => {
      const net = await running()
      net.beacon.exit(await net.pools.publicKey(1))
      await move(net, 1, (balance - 480n) * ETH)
      await net.wait({ epochs: 2 })
      await net.report(1)
      assert.deepEqual(await readPenalties(net), fault ? four(fault, net) : [])
    })
  }

  it('stops the pay of a slashed pool at once, and names the first epoch that has its correlated penalty', async () => {
    const net = await running()
    net.beacon.slashStrangers(0.01)
    await slash(net, [1])
    assert.equal((await getEvents(net.report(1), net.pools, 'PoolReported'))[0]?.[3], true)

    await assertReverts(net.report(1), 'NothingToReport', 1)
    assert.equal(await readStage(net, 1), STAGE.stopped)
    assert.deepEqual(await readPenalties(net), four(FAULT.slashed, net))

    const { penaltyEpoch } = await net.pools.pool(1)
    const validator = await net.getValidator(1)
    await net.toEpoch(penaltyEpoch - 1n)
    assertNear(BigInt(validator.lost) * GWEI, 0n, ETH)
    await net.toEpoch(penaltyEpoch)
    assertNear(BigInt(validator.lost) * GWEI, 15n * ETH, ETH)
  })

  it('A56 A58 closes it only when it is withdrawable and has less than 1 ETH, and never takes it back', async () => {
    const net = await running()
    net.beacon.exit(await net.pools.publicKey(1))

    const validator = await net.getValidator(1)
    await net.toEpoch(validator.withdrawable - 1)
    validator.balance = 0
    await net.ethereum.mine()

    const old = await net.provePool(1)
    await net.report(1)
    assert.equal(await readStage(net, 1), STAGE.stopped)

    await net.toEpoch(validator.withdrawable)
    await move(net, 1, ETH)
    await assertReverts(net.report(1), 'NothingToReport', 1)
    await move(net, 1, -GWEI)
    await net.report(1)
    await assertReverts(net.pools.report(1, old), 'NothingToReport', 1)
    assert.equal(await readStage(net, 1), STAGE.closed)
  })

  it('A59 changes nothing for a pool that only loses balance, as in an inactivity leak', async () => {
    const net = await running()
    net.beacon.stallFinality()
    Object.assign(await net.getValidator(1), { isOffline: true })
    await net.wait({ days: 5 })
    assert.ok((await net.getValidator(1)).lost > 10e9)

    await assertReverts(net.report(1), 'NothingToReport', 1)
    await assertReverts(net.exitPool(1), 'NotOverdue', 1)
  })
})
