import assert from 'node:assert/strict'
import systemContracts from '#ethereum/execution/system-contracts.json' with { type: 'json' }
import { NEVER } from '#test/support/ethereum/beacon-rules.ts'
import { assertNear, assertReverts, ETH, GWEI } from '#test/support/network/checks.ts'
import { finalizeRequests, move, noPools, running } from '#test/support/network/fixtures.ts'
import { getEvents, type Network, REQUEST_FEE } from '#test/support/network/network.ts'

/** Requests a withdrawal that leaves a shortfall of exactly `amount` wei, after the exit fee. */
async function createShortfall(net: Network, amount: bigint): Promise<bigint> {
  const free = await net.stakingPool.freeEther()
  const requestId = await net.request(((free + amount + ETH / 1_000n) * 10_000n) / (10_000n - net.parameters.exitFee))
  await net.addRewards(-(await net.stakingPool.freeEther()) - amount)
  return requestId
}

/** Asks pools. Returns the pool, the wei and whether it exits, for each. */
const requestFromPools = async (net: Network, limit?: number) =>
  (await getEvents(net.withdrawFromPools(limit), net.poolWithdrawals, 'BeaconWithdrawalRequested')).map((event) => [
    ...event,
  ])

/** How late a confirmed partial withdrawal may be. */
const GRACE_EPOCHS = 15n

describe('Withdrawals from pools', () => {
  it('takes what is lacking from the oldest pool, if 32 ETH stay in it', async () => {
    const net = await running()
    const { poolWithdrawals, parameters, beacon } = net
    await assertReverts(net.withdrawFromPools(), 'NoShortfall', 0, 0)

    const requestId = await createShortfall(net, 448n * ETH - 1n)
    assert.deepEqual(await requestFromPools(net), [[1n, 448n * ETH, false]])
    assert.deepEqual([...(await poolWithdrawals.candidates(8))], [2n, 3n])

    // Until it is confirmed, the ETH is taken to leave within a term.
    const { epoch, partialUntil } = await poolWithdrawals.lastBeaconWithdrawal(1)
    assert.equal(partialUntil, epoch + parameters.term)

    const confirmed = await getEvents(net.confirmWithdrawal(1), poolWithdrawals, 'BeaconWithdrawalConfirmed')
    const dueEpoch = BigInt(beacon.pendingPartials[0]?.withdrawable ?? 0)
    assert.deepEqual(confirmed.flat(), [1n, 448n * ETH, dueEpoch])
    assert.deepEqual((await poolWithdrawals.lastBeaconWithdrawal(1)).dueEpoch, dueEpoch)
    assert.equal(await poolWithdrawals.pendingEther(), 448n * ETH)

    const mayHaveWithdrawn = (epoch: bigint, poolId = 1) => poolWithdrawals.mayHaveWithdrawn(poolId, epoch)
    const last = dueEpoch + parameters.sweepTime
    assert.equal(await mayHaveWithdrawn(last), true)
    assert.equal(await mayHaveWithdrawn(last + 1n), false)
    assert.equal(await mayHaveWithdrawn(0n, 2), false)

    await net.toEpoch(dueEpoch + GRACE_EPOCHS + 1n)
    await net.proveBalances()
    assert.equal((await net.withdrawalQueue.request(requestId)).isPaid, true)
    assert.equal(await poolWithdrawals.pendingEther(), 0n)
  })

  it('has a pool exit that would keep less, and goes on with the next', async () => {
    const net = await running()
    const restore = await net.save()
    await createShortfall(net, 448n * ETH + 1n)
    assert.deepEqual(await requestFromPools(net), [[1n, 480n * ETH, true]])
    assert.equal(await net.clusters.isRetired(1), true)

    await restore()
    await createShortfall(net, 600n * ETH)
    assert.deepEqual(await requestFromPools(net), [
      [1n, 480n * ETH, true],
      [2n, 120n * ETH, false],
    ])
  })

  it('A61 a shortfall of a few wei makes no pool exit, and a withdrawal can be confirmed only once', async () => {
    const net = await running()
    await createShortfall(net, 5n)

    const minimum = (1_440n * ETH) / 128n
    assert.deepEqual(await requestFromPools(net), [[1n, minimum, false]])

    await net.confirmWithdrawal(1)
    await assertReverts(net.confirmWithdrawal(1), 'NothingToConfirm', 1)
    await assertReverts(net.withdrawFromPools(), 'NoShortfall', -5, minimum)
  })

  it('A61 raises a small shortfall to at most 32 ETH, and never so far that less than 32 ETH stay', async () => {
    const net = await running()
    const restore = await net.save()
    await move(net, 1, -440n * ETH)
    await createShortfall(net, 5n)
    assert.deepEqual(await requestFromPools(net), [[1n, 8n * ETH, false]])

    await restore()
    await net.register(30)
    await net.stake(2_760n * ETH)
    await net.makePools(6)
    await createShortfall(net, 5n)
    assert.deepEqual(await requestFromPools(net), [[1n, 32n * ETH, false]])
  })

  it('covers a shortfall of one wei with the one gwei that a pool can spare', async () => {
    const net = await running()
    await move(net, 1, GWEI - 448n * ETH)
    await createShortfall(net, 1n)
    assert.deepEqual(await requestFromPools(net), [[1n, GWEI, false]])
    assert.equal(await net.poolWithdrawals.pendingEther(), GWEI)
  })

  it('counts a withdrawal that is confirmed after its window as pending again, and once', async () => {
    const net = await running()
    const { poolWithdrawals, parameters } = net
    net.beacon.change({ exitQueueDays: 5 })
    await createShortfall(net, 60n * ETH)
    await net.withdrawFromPools()
    await net.wait({ epochs: parameters.confirmationWindow + 1n })
    assert.equal(await poolWithdrawals.pendingEther(), 0n)

    const restore = await net.save()
    await net.confirmWithdrawal(1)
    assert.equal(await poolWithdrawals.pendingEther(), 60n * ETH)

    // Here another pool's exit drops the first one from the list of pending pools meanwhile.
    await restore()
    await net.advance({ epochs: 1 })
    await net.clusters.connect(await net.as(poolWithdrawals)).retire(2)
    await net.exitPool(2)
    await net.confirmWithdrawal(1)
    assert.equal(await poolWithdrawals.pendingEther(), 540n * ETH)
  })

  it('lets no late confirmation grow the list of pending pools beyond 1,024', async () => {
    const net = await running()
    const { poolWithdrawals, networkHelpers, ethers } = net
    net.beacon.change({ exitQueueDays: 5 })
    await createShortfall(net, 60n * ETH)
    await net.withdrawFromPools()
    await net.wait({ epochs: net.parameters.confirmationWindow + 1n })
    // Makes `_pendingPools` (slot 1) a full list without this pool, as pruning and 1,024 other requests would.
    await networkHelpers.setStorageAt(String(poolWithdrawals.target), 1, 1_024)
    await networkHelpers.setStorageAt(String(poolWithdrawals.target), ethers.keccak256(ethers.toBeHex(1, 32)), 0)
    await net.confirmWithdrawal(1)
    assert.equal(BigInt(await ethers.provider.getStorage(poolWithdrawals, 1)), 1_024n)
  })

  it('takes a requested exit that nobody has reported for confirmed, and asks the next pool only for the rest', async () => {
    const net = await running()
    const { poolWithdrawals, parameters } = net
    net.beacon.change({ exitQueueDays: 5 })
    await createShortfall(net, 470n * ETH)

    const stale = await net.buildWithdrawArgs()
    await net.withdrawFromPools()
    await net.wait({ epochs: parameters.confirmationWindow + 1n })
    await assertReverts(poolWithdrawals.withdrawFromPools(...stale), 'NoWithdrawablePool')
    await createShortfall(net, 530n * ETH)
    assert.deepEqual(await requestFromPools(net), [[2n, 50n * ETH, false]])

    const { dueEpoch, partialUntil } = await poolWithdrawals.lastBeaconWithdrawal(1)
    assert.deepEqual(dueEpoch, BigInt((await net.getValidator(1)).withdrawable))
    assert.equal(partialUntil, 0n)
    assert.equal(await poolWithdrawals.pendingEther(), 530n * ETH)
  })

  it('counts an exit as pending from its report until the pool is closed', async () => {
    const net = await running()
    const { poolWithdrawals, parameters } = net
    await createShortfall(net, 470n * ETH)
    await net.withdrawFromPools()
    await net.wait({ epochs: 1 })
    await net.report(1)
    await net.wait({ epochs: parameters.confirmationWindow })
    assert.equal(await poolWithdrawals.pendingEther(), 480n * ETH)

    await net.wait({ days: 11 })
    await net.report(1)
    assert.equal(await poolWithdrawals.pendingEther(), 0n)
  })

  it('skipEnded moves the start of each search past the pools that have ended, and no further', async () => {
    const net = await running()
    const { poolWithdrawals } = net
    // `_oldest` has no getter, because it only saves gas.
    const readOldest = async () => BigInt.asUintN(128, BigInt(await net.ethers.provider.getStorage(poolWithdrawals, 2)))

    const end = async (poolId: number) => {
      net.beacon.exit(await net.pools.publicKey(poolId))
      await net.ethereum.mine()
      await net.report(poolId)
    }

    await end(2)
    await poolWithdrawals.skipEnded()
    assert.equal(await readOldest(), 1n)

    await end(1)
    await createShortfall(net, 60n * ETH)
    await net.withdrawFromPools()
    assert.equal(await readOldest(), 3n)
  })

  it('A05 refuses to withdraw or confirm with the proof of another validator, or with a state older than the request', async () => {
    const net = await running()
    const { poolWithdrawals, pools, deployer } = net
    const first = (await pools.pool(1)).validator
    const second = (await pools.pool(2)).validator
    await assertReverts(poolWithdrawals.recordExit(1, 1, true, false), 'Unauthorized', deployer.address)
    await createShortfall(net, 40n * ETH)

    const [timestamp, state, records, balances, fees] = await net.buildWithdrawArgs(2)
    await assertReverts(
      poolWithdrawals.withdrawFromPools(timestamp, state, records.toReversed(), balances, fees),
      'WrongValidator',
      first,
      second,
    )
    await net.toEpoch(net.beacon.epoch + 1)
    await net.withdrawFromPools()
    await createShortfall(net, 80n * ETH)
    await net.withdrawFromPools()
    await net.wait({ seconds: 36 })

    const early = await net.ethereum.stateAt()
    await assertReverts(
      poolWithdrawals.confirmWithdrawal(1, early.timestamp, early.state.state, early.state.pendingWithdrawal(0)),
      'NothingToConfirm',
      1,
    )

    const [, time, later, withdrawal] = await net.buildConfirmArgs(2)
    await assertReverts(poolWithdrawals.confirmWithdrawal(1, time, later, withdrawal), 'WrongValidator', first, second)
    await assertReverts(poolWithdrawals.confirmWithdrawal(3, time, later, withdrawal), 'NothingToConfirm', 3)

    const larger = { ...withdrawal, withdrawal: { ...withdrawal.withdrawal, amount: 400n * GWEI } }
    await assertReverts(poolWithdrawals.confirmWithdrawal(2, time, later, larger), 'LeafNotProven')
  })

  it('A23 an underpaid request changes nothing, and one that the beacon chain dropped is sent again', async () => {
    const net = await running()
    const { poolWithdrawals, beacon, parameters } = net
    await createShortfall(net, 60n * ETH)

    const [timestamp, state, records, balances] = await net.buildWithdrawArgs()
    await assertReverts(poolWithdrawals.withdrawFromPools(timestamp, state, records, balances), 'FeeTooLow', 1, 0)

    const { preset } = beacon.rules
    beacon.change({ preset: { ...preset, pendingPartialWithdrawalsLimit: 0 } })
    await poolWithdrawals.withdrawFromPools(timestamp, state, records, balances, { value: REQUEST_FEE })
    await net.ethereum.mine()
    beacon.change({ preset })
    assert.equal(await net.ethers.provider.getBalance(poolWithdrawals), 0n)

    const last = (await poolWithdrawals.lastBeaconWithdrawal(1)).epoch + parameters.confirmationWindow
    await net.toEpoch(last)
    await assertReverts(net.withdrawFromPools(), 'NoShortfall')
    await net.toEpoch(last + 1n)
    assert.deepEqual(await requestFromPools(net), [[1n, 60n * ETH, false]])

    await net.ethereum.mine()
    assert.equal(beacon.pendingPartials.length, 1)
    assert.equal(await poolWithdrawals.pendingEther(), 60n * ETH)
  })

  it('A23 records no withdrawal if the EIP-7002 contract is missing or reverts, or if the excess fee cannot be refunded', async () => {
    const net = await running()
    await createShortfall(net, 60n * ETH)

    const withoutReceive = net.poolWithdrawals.connect(await net.as(net.accounting))
    await assertReverts(
      withoutReceive.withdrawFromPools(...(await net.buildWithdrawArgs(1))),
      'RefundRefused',
      REQUEST_FEE - 1n,
    )

    // The second code tells a fee of 0, and refuses every request.
    for (const code of ['0x', '0x36156008575f5ffd5b60205ff3']) {
      await net.networkHelpers.setCode(systemContracts.withdrawalRequests.address, code)
      await assertReverts(net.withdrawFromPools(), 'BeaconWithdrawalFailed')
    }

    assert.equal(await net.poolWithdrawals.pendingEther(), 0n)
  })

  it('takes the exact fee from a contract that accepts no ETH', async () => {
    const net = await running()
    await createShortfall(net, 60n * ETH)

    const [timestamp, state, records, balances] = await net.buildWithdrawArgs(1)
    const withoutReceive = net.poolWithdrawals.connect(await net.as(net.accounting))
    await withoutReceive.withdrawFromPools(timestamp, state, records, balances, { value: 1n })
    assert.equal(await net.poolWithdrawals.pendingEther(), 60n * ETH)
  })

  it('A23 a pool that exits already is not asked, whether anybody has reported it or not', async () => {
    const net = await running()
    for (const poolId of [1, 2]) net.beacon.exit(await net.pools.publicKey(poolId))
    await net.ethereum.mine()
    await net.report(1)
    await createShortfall(net, 60n * ETH)
    await assertReverts(net.withdrawFromPools(1), 'NoWithdrawablePool')
    assert.deepEqual(await requestFromPools(net), [[3n, 60n * ETH, false]])
  })

  it('asks no pool without an index, and none that is too young to exit', async () => {
    const net = await noPools()
    await net.stake(76n * ETH)
    await net.makePools()
    await createShortfall(net, 10n * ETH)
    await net.wait({ epochs: 16 })
    assert.deepEqual([...(await net.poolWithdrawals.candidates(8))], [])

    await assertReverts(net.withdrawFromPools(), 'NoWithdrawablePool')
    await net.report(1)

    const oldEnough = (await net.getValidator(1)).active + net.beacon.rules.shardCommitteePeriod
    await net.toEpoch(oldEnough - 1)
    await assertReverts(net.withdrawFromPools(), 'NoWithdrawablePool')
    await net.toEpoch(oldEnough)
    await net.withdrawFromPools()
    await net.confirmWithdrawal(1)
  })

  it('A56 an old proof cannot request ETH that the pool has paid out since', async () => {
    const net = await running()
    await createShortfall(net, 448n * ETH)
    await net.withdrawFromPools()
    await net.confirmWithdrawal(1)

    const { dueEpoch } = await net.poolWithdrawals.lastBeaconWithdrawal(1)
    // The state of this very epoch may still have the ETH.
    await net.toEpoch(dueEpoch)

    const old = await net.buildWithdrawArgs(0)
    const { state } = await net.ethereum.stateAt()
    await net.toEpoch(dueEpoch + GRACE_EPOCHS + 1n)
    await net.proveBalances()
    await createShortfall(net, 10n * ETH)

    const { index } = await net.getValidator(1)
    const call = net.poolWithdrawals.withdrawFromPools(
      old[0],
      old[1],
      [state.validator(index)],
      state.balances([index]),
      { value: 9n },
    )
    await assertReverts(call, 'NoWithdrawablePool')
    assert.deepEqual(await requestFromPools(net), [[1n, 32n * ETH, true]])
  })

  it('A73 A74 gifts that keep an empty pool from being closed do not hold up requests for long', async () => {
    const net = await running()
    await createShortfall(net, 480n * ETH)
    await net.withdrawFromPools()
    await net.advance({ days: 11 })
    await move(net, 1, ETH)
    await net.report(1)
    await createShortfall(net, 60n * ETH)
    await assertReverts(net.withdrawFromPools(), 'NoShortfall')
    await net.toEpoch((await net.poolWithdrawals.lastBeaconWithdrawal(1)).dueEpoch + net.parameters.sweepTime + 1n)
    assert.equal((await requestFromPools(net))[0]?.[0], 2n)
  })

  it('A73 small withdrawals keep pools from being asked until their own ETH has come, and no longer', async () => {
    const net = await running()
    net.beacon.change({ exitQueueDays: 5 })

    for (const poolId of [1, 2, 3]) {
      await createShortfall(net, BigInt(poolId) * 32n * ETH)
      await net.withdrawFromPools()
      await net.confirmWithdrawal(poolId)
    }

    await net.request(1_000n * ETH)
    await assertReverts(net.withdrawFromPools(), 'NoWithdrawablePool')
    await net.advance({ days: 6.3 })
    await net.withdrawFromPools()
    assert.ok((await net.poolWithdrawals.pendingEther()) >= 999n * ETH)
  })

  it('A26 A71 A76 with all producers gone, one staker alone gets its ETH out', async () => {
    const net = await running()
    for (const poolId of [1, 2, 3]) Object.assign(await net.getValidator(poolId), { isOffline: true })

    const balance = await net.stakingPool.balanceOf(net.staker)
    const requestId = await net.request()
    await net.withdrawFromPools()
    await net.wait({ days: 11 })
    await finalizeRequests(net)

    const { isPaid, claimable } = await net.withdrawalQueue.request(requestId)
    assert.ok(isPaid)

    assertNear(claimable, (balance * (10_000n - net.parameters.exitFee)) / 10_000n, 1n)
  })

  it('a partial withdrawal and then an exit cost the members nothing', async () => {
    const net = await running()
    await net.request(400n * ETH)
    await net.withdrawFromPools()
    await net.confirmWithdrawal(1)
    await net.advance({ days: 2 })
    await net.request(70n * ETH)
    await net.withdrawFromPools()
    await net.wait({ epochs: 12 })
    assert.equal((await getEvents(net.report(1), net.producers, 'BondPenalized')).length, 0)
  })
})

describe('A pool whose term has not ended in time', () => {
  /** Returns a network in the last epoch in which the first pool's term may end. */
  async function inLastEpoch(): Promise<Network> {
    const net = await running()
    await net.advance({ epochs: net.parameters.term }, { proofs: false })
    await net.clusters.requestDraw(1)
    await net.draw()
    await net.toEpoch((await net.clusters.cluster(1)).latestDrawEpoch + net.parameters.deadline)
    return net
  }

  it('A26 exits when anybody asks, by a fresh proof of its own validator', async () => {
    const net = await inLastEpoch()
    const { poolWithdrawals, pools, parameters } = net
    await assertReverts(net.exitPool(1), 'NotOverdue', 1)

    const old = await net.provePool(1)
    await net.wait({ epochs: parameters.maxProofAge + 1n })
    await assertReverts(poolWithdrawals.exitPool(1, old, { value: 9n }), 'StateTooOld')

    const indices = [(await pools.pool(1)).validator, (await pools.pool(2)).validator]
    await assertReverts(
      poolWithdrawals.exitPool(1, await net.provePool(2), { value: 9n }),
      'WrongValidator',
      ...indices,
    )
    await assertReverts(poolWithdrawals.exitPool(4, await net.provePool(2), { value: 9n }), 'CannotExit', 4)
    await net.exitPool(1)
    await assertReverts(net.exitPool(1), 'CannotExit', 1)
    assert.notEqual((await net.getValidator(1)).exit, NEVER)
    assert.equal(await net.ethers.provider.getBalance(poolWithdrawals), 0n, 'the excess fee is refunded')
    assert.equal(await poolWithdrawals.pendingEther(), 480n * ETH)

    await net.wait({ epochs: parameters.confirmationWindow + 1n })
    await assertReverts(net.exitPool(1), 'CannotExit', 1)
  })

  for (const [name, amount] of [
    ['dust', 3n * GWEI],
    ['most of its ETH', 470n * ETH],
  ] as const) {
    it(`A26 A73 exits and loses its pay when a request for ${name} reaches it before exitPool does`, async () => {
      const net = await inLastEpoch()
      ;(await net.getValidator(1)).balance = Number((479n * ETH) / GWEI)
      await net.wait({ epochs: 1 })
      await net.request(amount)

      const sent = await net.withdrawFromPools()
      assert.equal((await net.poolWithdrawals.lastBeaconWithdrawal(1)).isExit, true)
      assert.equal((await getEvents(sent, net.payroll, 'PayReturned')).length, 1)
      assert.equal((await getEvents(sent, net.producers, 'BondPenalized')).length, Number(net.parameters.clusterSize))
    })
  }

  it('cannot be made to exit while it owes a partial withdrawal, because the beacon chain would drop the request', async () => {
    const net = await inLastEpoch()
    await createShortfall(net, 60n * ETH)
    await net.withdrawFromPools()
    await net.wait({ epochs: 2 })
    await assertReverts(net.exitPool(1), 'CannotExit', 1)
  })

  it('A23 is asked again when the beacon chain has dropped the request, and then gives no part', async () => {
    const net = await inLastEpoch()
    const { beacon, parameters } = net
    await net.wait({ epochs: 1 })

    const drop = async (send: () => Promise<unknown>) => {
      const { shardCommitteePeriod } = beacon.rules
      beacon.change({ shardCommitteePeriod: NEVER })
      await send()
      await net.ethereum.mine()
      beacon.change({ shardCommitteePeriod })
      await net.wait({ epochs: parameters.confirmationWindow + 1n })
    }

    await drop(() => net.exitPool(1))
    await drop(async () => {
      await net.exitPool(1)
      assert.equal(await net.poolWithdrawals.pendingEther(), 480n * ETH)
    })
    await createShortfall(net, ETH)
    assert.deepEqual(await requestFromPools(net), [[1n, 480n * ETH, true]])
    assert.equal(await net.poolWithdrawals.pendingEther(), 480n * ETH)
  })

  it('asks no pool by a record that is not proven', async () => {
    const net = await running()
    await net.request(60n * ETH)

    const [timestamp, state, [record = assert.fail()], balances, fees] = await net.buildWithdrawArgs(1)
    const forged = { ...record, validator: { ...record.validator, activationEpoch: 0n } }
    await assertReverts(
      net.poolWithdrawals.withdrawFromPools(timestamp, state, [forged], balances, fees),
      'LeafNotProven',
    )
  })
})
