// A share is worth one wei here, unless a test changes that. attacks/share-prices.test.ts has the rules on bonds and
// pauses at other prices.
import assert from 'node:assert/strict'
import { expect } from 'chai'
import { parseEther, ZeroAddress } from 'ethers'
import { assertNear, assertReverts, ETH, GWEI } from '#test/support/network/checks.ts'
import { derive, finalizeRequests, gain, noPools, unevenPrice } from '#test/support/network/fixtures.ts'
import { getEvents } from '#test/support/network/network.ts'

const eth = parseEther

/** A staker with 10 ETH, beside 24 ETH in bonds and 1 gwei in dead shares. `pool` sends calls as the staker. */
const staked = derive(noPools, async (net) => {
  await net.stake(eth('10'))

  const asAccounting = net.stakingPool.connect(await net.as(net.accounting))
  return {
    net,
    pool: net.stakingPool.connect(net.staker),
    asWindDown: net.stakingPool.connect(await net.as(net.windDown)),
    /** Plays a balance proof. `profit` is the sum of all gains and losses since the deployment, in wei. */
    book: (profit: bigint, { proven = 0n, expectedPenalty = 0n } = {}) =>
      asAccounting.bookProfit(profit, proven, net.ethereum.now, expectedPenalty),
  }
})

/** Like `staked`, after a gain of 1 ETH has raised the price. */
const afterGain = derive(staked, (net) => gain(net, ETH))

type Fixture = Awaited<ReturnType<typeof staked>>
/** Calls by the names that they have in titles. */
type Calls = Readonly<Record<string, (fixture: Fixture) => Promise<unknown>>>

describe('StakingPool', () => {
  describe('constructor', () => {
    const withFactory = derive(noPools, async ({ ethers }) => ({
      factory: await ethers.getContractFactory('contracts/staking/StakingPool.sol:StakingPool'),
    }))

    it('mints the dead shares to an address that nobody controls', async () => {
      const { factory, addresses, facts, parameters } = await withFactory()

      const pool = await factory.deploy(addresses, facts, parameters, { value: parameters.deadShares })

      await expect(pool.deploymentTransaction())
        .to.emit(pool, 'SharesTransferred')
        .withArgs(ZeroAddress, '0x000000000000000000000000000000000000dEaD', parameters.deadShares)
    })

    it('refuses less ETH than the dead shares cost', async () => {
      const { factory, addresses, facts, parameters } = await withFactory()
      const value = parameters.deadShares - 1n

      await expect(factory.deploy(addresses, facts, parameters, { value }))
        .to.be.revertedWithCustomError(factory, 'DepositTooSmall')
        .withArgs(parameters.deadShares, value)
    })

    for (const name of [
      'withdrawalQueue',
      'pools',
      'accounting',
      'poolWithdrawals',
      'producers',
      'payroll',
      'windDown',
    ]) {
      it(`refuses address 0 for ${name}`, async () => {
        const { factory, addresses, facts, parameters } = await withFactory()
        const incomplete = { ...addresses, [name]: ZeroAddress }

        const sent = factory.deploy(incomplete, facts, parameters, { value: parameters.deadShares })

        await expect(sent).to.be.revertedWithCustomError(factory, 'ZeroAddress')
      })
    }
  })

  describe('a deposit', () => {
    it('mints shares to the receiver that it names, and none to the sender', async () => {
      const { pool, staker, stranger } = await staked()

      await pool.depositFor(stranger, { value: eth('2') })

      assert.deepEqual(await pool.balanceOf(stranger), eth('2'))
      assert.deepEqual(await pool.balanceOf(staker), eth('10'))
    })

    it('emits Transfer, SharesTransferred and Deposited', async () => {
      const { pool, staker, stranger } = await staked()

      const sent = await pool.depositFor(stranger, { value: eth('2') })

      await expect(sent).to.emit(pool, 'Transfer').withArgs(ZeroAddress, stranger.address, eth('2'))
      await expect(sent).to.emit(pool, 'SharesTransferred').withArgs(ZeroAddress, stranger.address, eth('2'))
      await expect(sent).to.emit(pool, 'Deposited').withArgs(staker.address, stranger.address, eth('2'), eth('2'))
    })

    it('is accepted at exactly minDeposit', async () => {
      const { pool, parameters } = await staked()

      await assert.doesNotReject(pool.deposit({ value: parameters.minDeposit }))
    })

    it('is refused below minDeposit', async () => {
      const { pool, parameters } = await staked()
      const value = parameters.minDeposit - 1n

      await expect(pool.deposit({ value }))
        .to.be.revertedWithCustomError(pool, 'DepositTooSmall')
        .withArgs(parameters.minDeposit, value)
    })
  })

  for (const [name, getReceiver] of [
    ['address 0', () => ZeroAddress],
    ['the withdrawal queue', ({ addresses }: Fixture) => addresses.withdrawalQueue],
  ] as const) {
    describe(`${name}, where shares would be stuck,`, () => {
      it('cannot receive a deposit', async () => {
        const net = await staked()
        const receiver = getReceiver(net)

        const sent = net.pool.depositFor(receiver, { value: net.parameters.minDeposit })

        await expect(sent).to.be.revertedWithCustomError(net.pool, 'ERC20InvalidReceiver').withArgs(receiver)
      })

      it('cannot receive a transfer', async () => {
        const net = await staked()

        const sent = net.pool.transferShares(getReceiver(net), 1n)

        await expect(sent).to.be.revertedWithCustomError(net.pool, 'ERC20InvalidReceiver')
      })
    })
  }

  describe('the capacity for deposits', () => {
    const full = derive(staked, async ({ pool }) => {
      await pool.deposit({ value: await pool.maxDeposit() })
    })

    it('A88 ends where the total assets are 24 times the bonds', async () => {
      const { pool } = await staked()
      const capacity = 24n * eth('24') - (await pool.totalSupply())

      await assertReverts(pool.deposit({ value: capacity + 1n }), 'MaxDepositExceeded', capacity, capacity + 1n)
    })

    it('A88 is used up by a deposit of maxDeposit', async () => {
      const { pool } = await full()

      assert.equal(await pool.maxDeposit(), 0n)
    })

    for (const [newcomers, capacity] of [
      [1, '0'],
      [2, '88'],
    ] as const) {
      it(`A88 counts no bond of a producer that has left: it is ${capacity} ETH if 1 has left and ${newcomers} joined`, async () => {
        const { net, pool, producers } = await full()
        const { id, owner } = net.getMember(1)

        await producers.connect(await net.as(owner)).leaveNetwork(id)
        await net.register(newcomers)

        assert.equal(await pool.maxDeposit(), eth(capacity))
      })
    }

    it('A64 does not limit bonds, which add to it', async () => {
      const { net, pool } = await full()

      await net.register()

      assert.equal(await pool.maxDeposit(), 92n * ETH)
    })
  })

  describe('without a new balance proof', () => {
    /** The next block is the last one in which the price is current. */
    const almostStale = derive(staked, async ({ net, pool, parameters }) => {
      const provenAt = await pool.lastProofAt()
      const currentUntil = Number(provenAt) + net.toSeconds(parameters.staleAfter)
      await net.wait({ seconds: currentUntil - net.ethereum.now - 12 })
      return { provenAt, currentUntil }
    })

    it('accepts a deposit exactly staleAfter after the last proof', async () => {
      const { pool } = await almostStale()

      await assert.doesNotReject(pool.deposit({ value: ETH }))
    })

    it('refuses a deposit in the first block in which the price is stale', async () => {
      const { pool, ethereum, provenAt, currentUntil } = await almostStale()
      await ethereum.mine()

      await assertReverts(pool.deposit({ value: ETH }), 'StalePrice', provenAt, currentUntil + 12)
    })

    it('refuses a bond once the price is stale', async () => {
      const { net, ethereum } = await almostStale()
      await ethereum.mine()

      await assertReverts(net.register(), 'StalePrice')
    })

    it('shows no capacity once the price is stale', async () => {
      const { net, pool } = await almostStale()

      await net.wait({ seconds: 24 })

      assert.equal(await pool.maxDeposit(), 0n)
    })
  })

  describe('when shares are nearly worthless', () => {
    const totalLoss = derive(staked, async ({ book }) => {
      await book(-(10n ** 30n))
    })
    /** The total assets at which a share has a millionth of its first price, once the bonds are burned. */
    const MILLIONTH = (10n * ETH + GWEI) / 1_000_000n

    it('accepts a bond at exactly a millionth of the first price', async () => {
      const { net, pool, book } = await staked()
      await book(MILLIONTH - (await pool.totalSupply()))

      await assert.doesNotReject(net.register())
    })

    it('refuses a bond below a millionth of the first price', async () => {
      const { net, pool, book } = await staked()
      await book(MILLIONTH - 1n - (await pool.totalSupply()))

      await assertReverts(net.register(), 'SharesWorthless')
    })

    it('refuses a bond after a total loss', async () => {
      const { net } = await totalLoss()

      await assertReverts(net.register(), 'SharesWorthless')
    })

    it('refuses a deposit after a total loss', async () => {
      const { pool } = await totalLoss()

      await assertReverts(pool.deposit({ value: ETH }), 'MaxDepositExceeded')
    })

    it('converts wei to 0 shares when no assets are left', async () => {
      const { pool } = await totalLoss()

      assert.equal(await pool.totalSupply(), 0n)
      assert.equal(await pool.getSharesByPooledEth(1n), 0n)
    })

    it('takes no fee, so that the whole gain waits in the reserve', async () => {
      const { pool, book, payroll } = await staked()
      const all = await pool.totalSupply()
      await book(1n - all)

      await book(ETH - all)

      assert.equal(await pool.sharesOf(payroll), 0n)
      assert.equal(await pool.reserve(), ETH - 1n)
    })
  })

  describe('a transfer', () => {
    it('is refused for more wei than the account has', async () => {
      const { pool, staker, stranger } = await afterGain()
      const balance = await pool.balanceOf(staker)

      const sent = pool.transfer(stranger, balance * 2n)

      await expect(sent).to.be.revertedWithCustomError(pool, 'ERC20InsufficientBalance')
    })

    it('is refused for more shares than the account has', async () => {
      const { pool, staker, stranger } = await afterGain()
      const shares = await pool.sharesOf(staker)

      await expect(pool.transferShares(stranger, shares + 1n))
        .to.be.revertedWithCustomError(pool, 'NotEnoughShares')
        .withArgs(staker.address, shares + 1n, shares)
    })

    it('of the whole balance moves all shares, also after a gain', async () => {
      const { pool, staker, stranger } = await afterGain()
      const [balance, shares] = [await pool.balanceOf(staker), await pool.sharesOf(staker)]
      assert.ok(balance > eth('10'))

      await pool.transfer(stranger, balance)

      assert.equal(await pool.sharesOf(staker), 0n)
      assert.deepEqual(await pool.sharesOf(stranger), shares)
    })
  })

  describe('an allowance, at an uneven share price,', () => {
    it('does not cover shares if it is only their value rounded down', async () => {
      const { stakingPool: pool, staker, stranger } = await unevenPrice()
      await pool.connect(staker).approve(stranger, await pool.getPooledEthByShares(ETH))

      const sent = pool.connect(stranger).transferSharesFrom(staker, stranger, ETH)

      await assertReverts(sent, 'ERC20InsufficientAllowance')
    })

    it('falls by the value of the shares that transferSharesFrom moves, rounded up', async () => {
      const { stakingPool: pool, staker, stranger } = await unevenPrice()
      const cost = (await pool.getPooledEthByShares(ETH)) + 1n
      await pool.connect(staker).approve(stranger, cost + eth('0.6'))

      await pool.connect(stranger).transferSharesFrom(staker, stranger, ETH)

      assert.deepEqual(await pool.allowance(staker, stranger), eth('0.6'))
      assert.equal(await pool.sharesOf(stranger), ETH)
    })

    it('lets transferFrom add the shares of its amount to the receiver’s, rounded up', async () => {
      const { stakingPool: pool, staker, stranger } = await unevenPrice()
      await pool.connect(staker).transferShares(stranger, ETH)
      await pool.connect(staker).approve(stranger, eth('0.6'))

      await pool.connect(stranger).transferFrom(staker, stranger, eth('0.6'))

      const shares = ETH + (await pool.getSharesByPooledEth(eth('0.6'))) + 1n
      assert.equal(await pool.allowance(staker, stranger), 0n)
      assert.deepEqual(await pool.sharesOf(stranger), shares)
    })
  })

  describe('a withdrawal request', () => {
    it('is refused if it is worth less than minRequest after the exit fee', async () => {
      const { net, parameters } = await staked()

      await assertReverts(net.request(GWEI), 'RequestTooSmall', parameters.minRequest, 999_500_000n)
    })

    it('is accepted if it is worth exactly minRequest after the exit fee', async () => {
      const { net, parameters, withdrawalQueue } = await staked()

      const requestId = await net.request(1_000_500_251n)

      assert.equal((await withdrawalQueue.request(requestId)).value, parameters.minRequest)
    })

    it('reduces the free ETH by its amount less the exit fee', async () => {
      const { net, pool } = await staked()
      const free = await pool.freeEther()

      await net.request(2n * GWEI)

      assert.equal(await pool.freeEther(), free - 1_999_000_000n)
    })

    it('for everything takes all that an earlier request has left', async () => {
      const { net, pool, staker } = await staked()
      const free = await pool.freeEther()
      await net.request(2n * GWEI)

      await net.request()

      assert.equal(await pool.balanceOf(staker), 0n)
      assert.equal(await pool.lastRequestId(), 2n)

      assertNear(await pool.freeEther(), free - eth('9.995'), 0n)
    })
  })

  describe('payRequests', () => {
    /** Returns the payments, and the shares and value left of the last paid request, if the pool had `balance` wei. */
    async function previewPayments(net: Fixture, balance: bigint, requests: { shares: bigint; value: bigint }[]) {
      await net.networkHelpers.setBalance(net.addresses.stakingPool, balance)

      const asQueue = net.pool.connect(await net.as(net.withdrawalQueue))
      const [payments, rest] = await asQueue.payRequests.staticCall(requests)
      return [[...payments], [...rest]]
    }

    const request = { shares: 2n * ETH, value: eth('1.999') }

    for (const [where, balance, payments, rest] of [
      ['before the first request', 0n, [], [0n, 0n]],
      ['after 1 wei of a request', 1n, [1n], [request.shares - 2n, request.value - 1n]],
      ['2 wei before the end of a request', request.value - 2n, [request.value - 2n], [2n, 2n]],
      ['1 wei before the end of a request', request.value - 1n, [request.value - 1n], [1n, 1n]],
      ['exactly at the end of a request', request.value, [request.value], [0n, 0n]],
    ] as const) {
      it(`stops if the ETH is used up ${where}`, async () => {
        const net = await staked()
        await net.request(4n * ETH)

        assert.deepEqual(await previewPayments(net, balance, [request, request]), [payments, rest])
      })
    }

    it('leaves nothing of a request if less than the value of one share is lacking', async () => {
      const net = await afterGain()
      const { shares, value } = await net.withdrawalQueue.request(await net.request(ETH))
      assert.ok(value > shares)

      assert.deepEqual(await previewPayments(net, value - 1n, [{ shares, value }]), [[value - 1n], [0n, 0n]])
    })
  })

  describe('bookProfit', () => {
    // Profits are cumulative: 10 and then 1 are a gain of 10 wei and a loss of 9 wei.
    for (const [behaviour, profits, fee, reserve, bonds] of [
      ['takes a tenth of a gain as the fee, and puts the rest into the reserve', [10n], 1n, 9n, 24n * ETH],
      ['takes a loss from the reserve first', [10n, 1n], 1n, 0n, 24n * ETH],
      ['takes a loss from the bonds once the reserve is empty', [10n, 1n, 0n], 1n, 0n, 24n * ETH - 1n],
      ['gives the bonds nothing back from a later gain', [10n, 1n, 0n, 10n * ETH], ETH + 1n, 9n * ETH, 24n * ETH - 1n],
    ] as const) {
      it(behaviour, async () => {
        const { pool, book, payroll, producers } = await staked()

        for (const profit of profits) await book(profit)

        assert.deepEqual(await pool.sharesOf(payroll), fee)
        assert.deepEqual(await pool.reserve(), reserve)
        assert.deepEqual(await pool.sharesOf(producers), bonds)
      })
    }

    it('emits no Transfer for a loss that the reserve covers exactly', async () => {
      const { pool, book } = await staked()
      await book(10n)

      await expect(book(1n)).not.to.emit(pool, 'Transfer')
    })

    it('makes the bonds emit LossCovered even for 1 wei', async () => {
      const { book, producers } = await staked()

      await expect(book(-1n)).to.emit(producers, 'LossCovered').withArgs(1n, false)
    })

    it('takes from the bonds only the part of a loss that the reserve lacks', async () => {
      const { pool, book, producers } = await staked()
      await book(10n * ETH)

      await expect(book(-ETH))
        .to.emit(producers, 'LossCovered')
        .withArgs(2n * ETH, false)
      assert.equal(await pool.reserve(), 0n)
    })

    it('books a loss up to the total assets plus the reserve, and no more', async () => {
      const { pool, book } = await staked()
      await book(10n * ETH)

      const [booked] = await getEvents(book(-100n * ETH), pool, 'ProfitBooked')

      assert.equal(booked?.[0], -44n * ETH - GWEI)
      assert.equal(await pool.totalSupply(), 0n)
      assert.equal(await pool.reserve(), 0n)
    })

    it('burns nothing for a loss when no bonds are left', async () => {
      const { pool, book, producers } = await staked()
      await book(-24n * ETH)

      const sent = await book(-25n * ETH)

      assert.deepEqual(await getEvents(sent, pool, 'Transfer'), [])
      assert.deepEqual(await getEvents(sent, producers, 'LossCovered'), [])
      assert.equal(await pool.totalSupply(), 9n * ETH + GWEI)
    })
  })

  describe('the reserve', () => {
    for (const [limit, profit, proven, perEpoch] of [
      ['releaseTime', 250n * GWEI, 20n * ETH, GWEI],
      ['maxGrowth of the proven ETH', ETH, 20n * ETH, (20n * ETH * 3n) / 1_000_000n],
      ['maxGrowth of the total assets', 10n * ETH, 1_000n * ETH, ((35n * ETH + GWEI) * 3n) / 1_000_000n],
    ] as const) {
      it(`is released at the rate of ${limit} if that is the lowest, also across a deposit`, async () => {
        const { net, pool, book } = await staked()
        await book(profit, { proven })

        const since = net.ethereum.now
        const [total, reserve] = [await pool.totalSupply(), await pool.reserve()]

        await net.wait({ epochs: 5 })
        await net.stake(ETH)
        await net.wait({ epochs: 5 })

        const released = (perEpoch * BigInt(net.ethereum.now - since)) / BigInt(net.toSeconds(1n))
        assert.equal(await pool.totalSupply(), total + ETH + released)
        assert.equal(await pool.reserve(), reserve - released)
      })
    }
  })

  describe('burnToReserve', () => {
    it('emits no Transfer if the maximum is 0 shares', async () => {
      const { net, pool, producers } = await staked()
      const asProducers = pool.connect(await net.as(producers))

      await expect(asProducers.burnToReserve(ETH, 0n)).not.to.emit(pool, 'Transfer')
    })

    it('burns the shares of an amount, but no more than the maximum', async () => {
      const { net, pool, producers } = await staked()
      const asProducers = pool.connect(await net.as(producers))

      await asProducers.burnToReserve(ETH, 1n)
      await asProducers.burnToReserve(ETH, 2n * ETH)

      assert.equal(await pool.reserve(), ETH + 1n)
      assert.equal(await pool.sharesOf(producers), 23n * ETH - 1n)
    })
  })

  describe('allocate', () => {
    it('funds a pool if exactly the minimum of 64 ETH is free', async () => {
      const { net, pool } = await staked()
      await net.stake(30n * ETH - GWEI)

      await net.requestPool()

      assert.equal(await pool.allocatedEther(), 64n * ETH)
    })
  })

  describe('the slashing pause', () => {
    const paused = derive(staked, async ({ book }) => {
      await book(0n, { expectedPenalty: 24n * ETH + 1n })
    })

    for (const [name, profit, limit] of [
      ['the bonds', 0n, 24n * ETH],
      ['the exit fee on all assets, when no bonds are left', -24n * ETH, ((10n * ETH + GWEI) * 5n) / 10_000n],
    ] as const) {
      for (const [behaviour, load, expectedPenalty, isPaused] of [
        ['begins if the expected penalty exceeds', staked, limit + 1n, true],
        ['does not begin if the expected penalty equals', staked, limit, false],
        ['ends if the expected penalty falls to', paused, limit, false],
      ] as const) {
        it(`${behaviour} ${name}`, async () => {
          const { pool, book } = await load()

          await book(profit, { expectedPenalty })

          assert.equal(await pool.isSlashingPaused(), isPaused)
        })
      }
    }

    it('leaves no capacity for deposits', async () => {
      const { pool } = await paused()

      assert.equal(await pool.maxDeposit(), 0n)
    })

    const stopped: Calls = {
      deposits: (net) => net.stake(ETH),
      bonds: (net) => net.register(),
      'new pools': (net) => net.requestPool(),
    }

    for (const [name, call] of Object.entries(stopped)) {
      it(`stops ${name}`, async () => {
        await assertReverts(call(await paused()), 'SlashingPauseActive')
      })
    }

    it('ends with the wind-down, even if no bonds are left to burn', async () => {
      const { pool, book, asWindDown } = await staked()
      await book(-24n * ETH, { expectedPenalty: ETH })
      assert.equal(await pool.isSlashingPaused(), true)

      await asWindDown.beginWindDown()

      assert.equal(await pool.isSlashingPaused(), false)
    })
  })

  describe('before the wind-down', () => {
    const refused: Calls = {
      sweep: ({ asWindDown }) => asWindDown.sweep(),
      surrender: ({ asWindDown, staker }) => asWindDown.surrender(staker),
    }

    for (const [name, call] of Object.entries(refused)) {
      it(`refuses ${name}`, async () => {
        await assertReverts(call(await staked()), 'NotWoundDown')
      })
    }
  })

  describe('after the wind-down', () => {
    const woundDown = derive(staked, async ({ asWindDown }) => {
      await asWindDown.beginWindDown()
    })

    it('releases no more of the reserve into the price', async () => {
      const { net, pool, book, asWindDown } = await staked()
      await book(ETH, { proven: 20n * ETH })
      await asWindDown.beginWindDown()

      const total = await pool.totalSupply()

      await net.wait({ days: 1 })

      assert.equal(await pool.totalSupply(), total)
    })

    it('shows that it is closed for deposits', async () => {
      const { pool } = await woundDown()

      assert.equal(await pool.maxDeposit(), 0n)
      assert.equal(await pool.isWoundDown(), true)
    })

    const refused: Calls = {
      'a deposit': (net) => net.stake(ETH),
      'a bond': (net) => net.register(),
      'a withdrawal request': (net) => net.request(ETH),
      'to pay requests': async (net) => net.pool.connect(await net.as(net.withdrawalQueue)).payRequests([]),
      'a second wind-down': ({ asWindDown }) => asWindDown.beginWindDown(),
      'to book a profit': ({ book }) => book(1n),
    }

    for (const [name, call] of Object.entries(refused)) {
      it(`refuses ${name}`, async () => {
        await assertReverts(call(await woundDown()), 'WoundDown')
      })
    }
  })

  describe('after a transfer, a gain, a payment, a loss, a returned request and a redemption', () => {
    const afterAllMoves = derive(staked, async ({ net, pool, staker, stranger, withdrawalQueue, windDown }) => {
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
      return { moves: (await pool.queryFilter(pool.filters.SharesTransferred())).map(({ args }) => args) }
    })

    it('owes no ETH to requests', async () => {
      const { pool, ethers } = await afterAllMoves()

      assert.equal(await pool.freeEther(), await ethers.provider.getBalance(pool))
    })

    it('has emitted one Transfer for each SharesTransferred', async () => {
      const { pool, moves } = await afterAllMoves()

      const transfers = (await pool.queryFilter(pool.filters.Transfer())).map(({ args }) => args)

      assert.deepEqual(
        transfers.map(([from, to]) => [from, to]),
        moves.map(([from, to]) => [from, to]),
      )
    })

    it('has emitted no transfer of 0 shares', async () => {
      const { moves } = await afterAllMoves()

      for (const [from, to, shares] of moves) assert.ok(shares > 0n, `an empty transfer from ${from} to ${to}`)
    })

    it('has logs that add up to the shares of each account', async () => {
      const { pool, moves } = await afterAllMoves()

      const balances = new Map<string, bigint>()

      for (const [from, to, shares] of moves) {
        balances.set(from, (balances.get(from) ?? 0n) - shares)
        balances.set(to, (balances.get(to) ?? 0n) + shares)
      }

      for (const [account, shares] of balances) {
        assert.equal(shares, account === ZeroAddress ? -(await pool.totalShares()) : await pool.sharesOf(account))
      }
    })
  })

  describe('a caller that is no contract of the deployment', () => {
    const key = `0x${'11'.repeat(48)}`
    const request = { shares: 1n, value: 1n }
    const privileged: Calls = {
      depositBond: ({ pool }) => pool.depositBond({ value: 1n }),
      burnToReserve: ({ pool }) => pool.burnToReserve(1n, 1n),
      openRequest: ({ pool, staker }) => pool.openRequest(staker, 1n),
      payRequests: ({ pool }) => pool.payRequests([request]),
      bookProfit: ({ pool }) => pool.bookProfit(1n, 0n, 1n, 0n),
      depositToBeacon: ({ pool }) => pool.depositToBeacon(key, `0x${'11'.repeat(96)}`, 1n),
      allocate: ({ pool }) => pool.allocate(),
      deallocate: ({ pool }) => pool.deallocate(1n),
      sendBeaconWithdrawal: ({ pool }) => pool.sendBeaconWithdrawal(key, 1n),
      beginWindDown: ({ pool }) => pool.beginWindDown(),
      returnRequest: ({ pool, staker }) => pool.returnRequest(staker, request),
      sweep: ({ pool }) => pool.sweep(),
      surrender: ({ pool, staker }) => pool.surrender(staker),
    }

    for (const [name, call] of Object.entries(privileged)) {
      it(`A01 cannot call ${name}`, async () => {
        const net = await staked()

        await expect(call(net)).to.be.revertedWithCustomError(net.pool, 'Unauthorized').withArgs(net.staker.address)
      })
    }
  })
})
