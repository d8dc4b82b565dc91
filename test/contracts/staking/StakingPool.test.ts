import assert from 'node:assert/strict'
import { expect } from 'chai'
import { parseEther, ZeroAddress } from 'ethers'
import { assertNear, assertReverts, ETH, GWEI } from '#test/support/network/checks.ts'
import { finalizeRequests, gain, noPools, unevenPrice } from '#test/support/network/fixtures.ts'
import { getEvents } from '#test/support/network/network.ts'

const eth = parseEther

/** Returns a staker with 10 ETH beside 24 in bonds, and signers for the contracts that may call the staking pool. */
async function load() {
  const net = await noPools()
  await net.stake(eth('10'))
  const accounting = net.stakingPool.connect(await net.as(net.accounting))
  const end = net.stakingPool.connect(await net.as(net.windDown))
  const book = (profit: bigint, { proven = 0n, atRisk = 0n } = {}) =>
    accounting.bookProfit(profit, proven, net.ethereum.now, atRisk)
  return { ...net, net, pool: net.stakingPool.connect(net.staker), book, end }
}

describe('StakingPool', () => {
  it('is deployed with the ETH of its dead shares, and with every contract that it needs', async () => {
    const { pool, addresses, facts, parameters, ethers } = await load()
    const factory = await ethers.getContractFactory('contracts/staking/StakingPool.sol:StakingPool')
    const value = parameters.deadShares
    await expect(factory.deploy(addresses, facts, parameters, { value: value - 1n }))
      .to.be.revertedWithCustomError(pool, 'DepositTooSmall')
      .withArgs(value, value - 1n)
    for (const name of [
      'withdrawalQueue',
      'pools',
      'accounting',
      'poolWithdrawals',
      'producers',
      'payroll',
      'windDown',
    ]) {
      const incomplete = { ...addresses, [name]: ZeroAddress }
      await expect(factory.deploy(incomplete, facts, parameters, { value }), name).to.be.revertedWithCustomError(
        factory,
        'ZeroAddress',
      )
    }
    const deploying = await factory.deploy(addresses, facts, parameters, { value })
    await expect(deploying.deploymentTransaction())
      .to.emit(deploying, 'SharesTransferred')
      .withArgs(ZeroAddress, '0x000000000000000000000000000000000000dEaD', value)
  })

  it('mints shares for a deposit, to the sender or to the receiver that it names', async () => {
    const { pool, staker, stranger, stakingPool } = await load()
    const sent = pool.depositFor(stranger, { value: eth('2') })
    for (const event of ['Transfer', 'SharesTransferred']) {
      await expect(sent).to.emit(stakingPool, event).withArgs(ZeroAddress, stranger.address, eth('2'))
    }
    await expect(sent).to.emit(stakingPool, 'Deposited').withArgs(staker.address, stranger.address, eth('2'), eth('2'))
    assert.deepEqual([await pool.balanceOf(stranger), await pool.balanceOf(staker)], [eth('2'), eth('10')])
  })

  it('refuses dust, and deposits for an address that could never use them', async () => {
    const { pool, parameters, addresses } = await load()
    const value = parameters.minDeposit
    await expect(pool.deposit({ value: value - 1n }))
      .to.be.revertedWithCustomError(pool, 'DepositTooSmall')
      .withArgs(value, value - 1n)
    for (const receiver of [ZeroAddress, addresses.withdrawalQueue]) {
      await expect(pool.depositFor(receiver, { value }))
        .to.be.revertedWithCustomError(pool, 'ERC20InvalidReceiver')
        .withArgs(receiver)
      await expect(pool.transferShares(receiver, 1n)).to.be.revertedWithCustomError(pool, 'ERC20InvalidReceiver')
    }
    await pool.deposit({ value })
  })

  it('A88 takes deposits until the total assets is 24 times the bonds of producers that have not left', async () => {
    const { net, pool, producers } = await load()
    const capacity = 24n * 24n * ETH - (await pool.totalSupply())
    await assertReverts(pool.deposit({ value: capacity + 1n }), 'MaxDepositExceeded', capacity, capacity + 1n)
    await pool.deposit({ value: await pool.maxDeposit() })
    assert.equal(await pool.maxDeposit(), 0n)
    const { id, owner } = net.getMember(1)
    await producers.connect(await net.as(owner)).leaveNetwork(id)
    await net.register()
    assert.equal(await pool.maxDeposit(), 0n)
    await net.register()
    assert.equal(await pool.maxDeposit(), 88n * ETH)
  })

  it('A64 takes a bond when there is no capacity for deposits', async () => {
    const { net, pool } = await load()
    await pool.deposit({ value: await pool.maxDeposit() })
    await net.register()
    assert.equal(await pool.maxDeposit(), 92n * ETH)
  })

  it('refuses deposits once the last balance proof is stale', async () => {
    const { net, pool, parameters } = await load()
    const counted = await pool.lastProofAt()
    const last = Number(counted) + net.toSeconds(parameters.staleAfter)
    await net.wait({ seconds: last - net.ethereum.now - 12 })
    await pool.deposit({ value: ETH })
    await assertReverts(pool.deposit({ value: ETH }), 'StalePrice', counted, last + 12)
    await assertReverts(net.register(), 'StalePrice')
    assert.equal(await pool.maxDeposit(), 0n)
  })

  it('refuses deposits while shares are nearly worthless', async () => {
    const { net, pool, book } = await load()
    await book(-(10n ** 30n))
    await assertReverts(net.register(), 'SharesWorthless')
    await assertReverts(pool.deposit({ value: ETH }), 'MaxDepositExceeded')
    assert.deepEqual([await pool.totalSupply(), await pool.getSharesByPooledEth(1n)], [0n, 0n])
  })

  it('takes no fee in shares that are worth next to nothing: the whole gain waits in the reserve', async () => {
    const { pool, book, payroll } = await load()
    const all = await pool.totalSupply()
    await book(1n - all)
    await book(ETH - all)
    assert.deepEqual([await pool.sharesOf(payroll), await pool.reserve()], [0n, ETH - 1n])
  })

  it('pays a request whole when less than a share is lacking', async () => {
    const { net, pool, withdrawalQueue, networkHelpers } = await load()
    await gain(net, ETH)
    const { shares, value } = await withdrawalQueue.request(await net.request(ETH))
    assert.ok(value > shares)
    await networkHelpers.setBalance(String(pool.target), value - 1n)
    const [payments, rest] = await pool
      .connect(await net.as(withdrawalQueue))
      .payRequests.staticCall([{ shares, value }])
    assert.deepEqual([[...payments], [...rest]], [[value - 1n], [0n, 0n]])
  })

  it('moves what an account has and no more, by amounts and by shares', async () => {
    const { pool, staker, stranger, net } = await load()
    await gain(net, ETH)
    const balance = await pool.balanceOf(staker)
    const shares = await pool.sharesOf(staker)
    assert.ok(balance > eth('10'))
    await expect(pool.transfer(stranger, balance * 2n)).to.be.revertedWithCustomError(pool, 'ERC20InsufficientBalance')
    await expect(pool.transferShares(stranger, shares + 1n))
      .to.be.revertedWithCustomError(pool, 'NotEnoughShares')
      .withArgs(staker.address, shares + 1n, shares)
    await pool.transfer(stranger, balance)
    // A whole balance takes all shares with it.
    assert.deepEqual([await pool.sharesOf(staker), await pool.sharesOf(stranger)], [0n, shares])
  })

  it('lets others move shares up to their value as approved, at an uneven share price', async () => {
    const { stakingPool: pool, staker, stranger } = await unevenPrice()
    const other = pool.connect(stranger)
    // The allowance that a share costs rounds up.
    const cost = (await pool.getPooledEthByShares(ETH)) + 1n
    await pool.connect(staker).approve(stranger, cost - 1n)
    await assertReverts(other.transferSharesFrom(staker, stranger, ETH), 'ERC20InsufficientAllowance')
    await pool.connect(staker).approve(stranger, cost + eth('0.6'))
    await other.transferSharesFrom(staker, stranger, ETH)
    assert.deepEqual([await pool.allowance(staker, stranger), await pool.sharesOf(stranger)], [eth('0.6'), ETH])
    await other.transferFrom(staker, stranger, eth('0.6'))
    const shares = ETH + (await pool.getSharesByPooledEth(eth('0.6'))) + 1n
    assert.deepEqual([await pool.allowance(staker, stranger), await pool.sharesOf(stranger)], [0n, shares])
  })

  it('takes withdrawal requests of a size that is worth paying, less the exit fee', async () => {
    const { net, pool, staker, parameters } = await load()
    const free = await pool.freeEther()
    await assertReverts(net.request(GWEI), 'RequestTooSmall', parameters.minRequest, 999_500_000n)
    await net.request(2n * GWEI)
    assert.equal(await pool.freeEther(), free - 1_999_000_000n)
    await net.request()
    assert.deepEqual([await pool.balanceOf(staker), await pool.lastRequestId()], [0n, 2n])
    assertNear(await pool.freeEther(), free - eth('9.995'), 0n)
  })

  it('emits Transfer and SharesTransferred for every move of shares, so that the logs add up to the balances', async () => {
    const { net, pool, staker, stranger, withdrawalQueue, windDown } = await load()
    await pool.transfer(stranger, ETH)
    await net.request(2n * ETH)
    await net.addRewards(ETH)
    await finalizeRequests(net)
    await net.addRewards(-3n * ETH)
    await net.proveBalances()
    const open = await net.request(3n * ETH)
    await net.wait({ days: 201 })
    await windDown.declare()
    await withdrawalQueue.connect(staker).reclaimShares(open)
    await windDown.connect(staker).redeem()
    assert.equal(await pool.freeEther(), await net.ethers.provider.getBalance(pool))

    const moves = (await pool.queryFilter(pool.filters.SharesTransferred())).map(({ args }) => args)
    const transfers = (await pool.queryFilter(pool.filters.Transfer())).map(({ args }) => args)
    assert.deepEqual(
      transfers.map(([from, to]) => [from, to]),
      moves.map(([from, to]) => [from, to]),
    )
    const balances = new Map<string, bigint>()
    for (const [from, to, shares] of moves) {
      assert.ok(shares > 0n, `an empty transfer from ${from} to ${to}`)
      balances.set(from, (balances.get(from) ?? 0n) - shares)
      balances.set(to, (balances.get(to) ?? 0n) + shares)
    }
    for (const [account, shares] of balances) {
      assert.equal(shares, account === ZeroAddress ? -(await pool.totalShares()) : await pool.sharesOf(account))
    }
  })

  it('bookProfit takes a tenth of a gain as the fee, and a loss from the reserve and then the bonds, to the wei', async () => {
    const { pool, book, payroll, producers } = await load()
    const read = async () => [await pool.sharesOf(payroll), await pool.reserve(), await pool.sharesOf(producers)]
    await book(10n)
    assert.deepEqual(await read(), [1n, 9n, 24n * ETH])
    await expect(book(1n)).not.to.emit(pool, 'Transfer')
    assert.deepEqual(await read(), [1n, 0n, 24n * ETH])
    await expect(book(0n)).to.emit(producers, 'LossCovered').withArgs(1n, false)
    assert.deepEqual(await read(), [1n, 0n, 24n * ETH - 1n])
    await book(10n * ETH)
    assert.deepEqual(await read(), [ETH + 1n, 9n * ETH, 24n * ETH - 1n])
  })

  it('bookProfit takes from the bonds only the part of a loss that the reserve lacks', async () => {
    const { pool, book, producers } = await load()
    await book(10n * ETH)
    await expect(book(-ETH))
      .to.emit(producers, 'LossCovered')
      .withArgs(2n * ETH, false)
    assert.equal(await pool.reserve(), 0n)
  })

  it('bookProfit books a loss up to the total assets plus the reserve, and no more', async () => {
    const { pool, book } = await load()
    await book(10n * ETH)
    const [booked] = await getEvents(book(-100n * ETH), pool, 'ProfitBooked')
    assert.deepEqual([booked?.[0], await pool.totalSupply(), await pool.reserve()], [-44n * ETH - GWEI, 0n, 0n])
  })

  it('bookProfit burns nothing for a loss when no bonds are left', async () => {
    const { pool, book, producers } = await load()
    await book(-24n * ETH)
    const sent = await book(-25n * ETH)
    assert.deepEqual(
      [await getEvents(sent, pool, 'Transfer'), await getEvents(sent, producers, 'LossCovered')],
      [[], []],
    )
    assert.equal(await pool.totalSupply(), 9n * ETH + GWEI)
  })

  for (const [limit, profit, proven, perEpoch] of [
    ['releaseTime', 250n * GWEI, 20n * ETH, GWEI],
    ['maxGrowth of the proven ETH', ETH, 20n * ETH, (20n * ETH * 3n) / 1_000_000n],
    ['maxGrowth of the total assets', 10n * ETH, 1_000n * ETH, ((35n * ETH + GWEI) * 3n) / 1_000_000n],
  ] as const) {
    it(`releases the reserve at the rate of ${limit} if that is the lowest, also across a deposit`, async () => {
      const { net, pool, book } = await load()
      await book(profit, { proven })
      const since = net.ethereum.now
      const [total, reserve] = [await pool.totalSupply(), await pool.reserve()]
      await net.wait({ epochs: 5 })
      await net.stake(ETH)
      await net.wait({ epochs: 5 })
      const released = (perEpoch * BigInt(net.ethereum.now - since)) / BigInt(net.toSeconds(1n))
      assert.deepEqual([await pool.totalSupply(), await pool.reserve()], [total + ETH + released, reserve - released])
    })
  }

  it('pauses exactly while the expected penalty exceeds both the bonds and the exit fee on all assets', async () => {
    const { net, pool, book, end } = await load()
    const isPausedBy = (atRisk: bigint, profit = 0n) => book(profit, { atRisk }).then(() => pool.isSlashingPaused())
    assert.deepEqual([await isPausedBy(24n * ETH), await isPausedBy(24n * ETH + 1n)], [false, true])
    assert.equal(await pool.maxDeposit(), 0n)
    for (const call of [() => net.stake(ETH), () => net.register(), () => net.requestPool()])
      await assertReverts(call(), 'SlashingPauseActive')
    // Without any bonds, the floor decides: the exit fee on the staker's 10 ETH and on the dead shares.
    const floor = ((10n * ETH + GWEI) * 5n) / 10_000n
    assert.deepEqual([await isPausedBy(floor, -24n * ETH), await isPausedBy(floor + 1n, -24n * ETH)], [false, true])
    await end.beginWindDown()
    assert.equal(await pool.isSlashingPaused(), false)
  })

  it('beginWindDown freezes the price', async () => {
    const { net, pool, book, end } = await load()
    await book(ETH, { proven: 20n * ETH })
    await end.beginWindDown()
    const total = await pool.totalSupply()
    await net.wait({ days: 1 })
    assert.equal(await pool.totalSupply(), total)
  })

  it('burnToReserve burns the shares of an amount, but no more than the maximum', async () => {
    const { net, pool, producers } = await load()
    const bonds = pool.connect(await net.as(producers))
    await expect(bonds.burnToReserve(ETH, 0n)).not.to.emit(pool, 'Transfer')
    await bonds.burnToReserve(ETH, 1n)
    await bonds.burnToReserve(ETH, 2n * ETH)
    assert.deepEqual([await pool.reserve(), await pool.sharesOf(producers)], [ETH + 1n, 23n * ETH - 1n])
  })

  it('accepts a request, a pool and a price that are exactly at their limits', async () => {
    const { net, pool, book, parameters, withdrawalQueue } = await load()
    const restore = await net.save()
    const smallest = await withdrawalQueue.request(await net.request(1_000_500_251n))
    assert.equal(smallest.value, parameters.minRequest)
    await restore()
    await net.stake(30n * ETH - GWEI)
    await net.requestPool()
    assert.equal(await pool.allocatedEther(), 64n * ETH)
    await restore()
    // The bonds burn, and the other shares keep a millionth of their price.
    const left = (10n * ETH + GWEI) / 1_000_000n
    await book(left - (await pool.totalSupply()))
    await net.register()
    await restore()
    await book(left - 1n - (await pool.totalSupply()))
    await assertReverts(net.register(), 'SharesWorthless')
  })

  it('payRequests stops when the ETH is used up, also exactly at the end of a request', async () => {
    const { net, pool, withdrawalQueue, networkHelpers } = await load()
    await net.request(4n * ETH)
    const queue = pool.connect(await net.as(withdrawalQueue))
    const pending = { shares: 2n * ETH, value: eth('1.999') }
    const pay = async (balance: bigint) => {
      await networkHelpers.setBalance(String(pool.target), balance)
      const [payments, rest] = await queue.payRequests.staticCall([pending, pending])
      return [[...payments], [...rest]]
    }
    assert.deepEqual(await pay(0n), [[], [0n, 0n]])
    assert.deepEqual(await pay(1n), [[1n], [pending.shares - 2n, pending.value - 1n]])
    assert.deepEqual(await pay(pending.value - 2n), [[pending.value - 2n], [2n, 2n]])
    assert.deepEqual(await pay(pending.value - 1n), [[pending.value - 1n], [1n, 1n]])
    assert.deepEqual(await pay(pending.value), [[pending.value], [0n, 0n]])
  })

  it('A01 refuses privileged calls from anybody but the contracts of its deployment', async () => {
    const { pool, staker } = await load()
    const key = `0x${'11'.repeat(48)}`
    const ask = { shares: 1n, value: 1n }
    const calls = [
      () => pool.depositBond({ value: 1n }),
      () => pool.burnToReserve(1n, 1n),
      () => pool.openRequest(staker, 1n),
      () => pool.payRequests([ask]),
      () => pool.bookProfit(1n, 0n, 1n, 0n),
      () => pool.depositToBeacon(key, `0x${'11'.repeat(96)}`, 1n),
      () => pool.allocate(),
      () => pool.deallocate(1n),
      () => pool.sendBeaconWithdrawal(key, 1n),
      () => pool.beginWindDown(),
      () => pool.returnRequest(staker, ask),
      () => pool.sweep(),
      () => pool.surrender(staker),
    ]
    for (const call of calls)
      await expect(call()).to.be.revertedWithCustomError(pool, 'Unauthorized').withArgs(staker.address)
  })

  it('refuses deposits and payments after the wind-down, and wind-down calls before it', async () => {
    const { net, pool, book, end, staker } = await load()
    for (const call of [() => end.sweep(), () => end.surrender(staker)]) await assertReverts(call(), 'NotWoundDown')
    await end.beginWindDown()
    const queue = pool.connect(await net.as(net.withdrawalQueue))
    const calls = [
      () => net.stake(ETH),
      () => net.register(),
      () => net.request(ETH),
      () => queue.payRequests([]),
      () => end.beginWindDown(),
      () => book(1n),
    ]
    for (const call of calls) await assertReverts(call(), 'WoundDown')
    assert.deepEqual([await pool.maxDeposit(), await pool.isWoundDown()], [0n, true])
  })
})
