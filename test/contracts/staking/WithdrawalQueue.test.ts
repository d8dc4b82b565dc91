import assert from 'node:assert/strict'
import { parseEther, ZeroAddress } from 'ethers'
import { assertNear, assertReverts, ETH } from '#test/support/network/checks.ts'
import { finalizeRequests, gain, getSharePrice, move, noPools, running } from '#test/support/network/fixtures.ts'
import { getEvents } from '#test/support/network/network.ts'
import { randomWallet } from '#test/support/randomness.ts'

const eth = parseEther

/** Returns a staker with 30 ETH, and no pools. */
async function load() {
  const net = await noPools()
  await net.stake(eth('30'))
  return {
    net,
    pool: net.stakingPool,
    queue: net.withdrawalQueue.connect(net.staker),
    owner: net.staker,
    friend: net.stranger,
  }
}

/** Returns a network whose first request is paid in part. The second one is the thief's. */
async function loadPaidInPart() {
  const net = await running()
  await net.request(eth('20'))
  await net.stake(eth('5'), net.thief)
  await net.request(ETH, net.thief)
  await finalizeRequests(net)
  assert.equal((await net.withdrawalQueue.request(1)).claimable, eth('5'))
  return net
}

describe('WithdrawalQueue.transferFrom, for a request that is paid in part', () => {
  async function assertNotTransferable({ withdrawalQueue, staker, stranger }: Awaited<ReturnType<typeof running>>) {
    await withdrawalQueue.connect(staker).approve(stranger, 1)
    const market = withdrawalQueue.connect(stranger)
    await assertReverts(market.transferFrom(staker, stranger, 1), 'PartlyClaimed', 1)
    await assertReverts(market['safeTransferFrom(address,address,uint256)'](staker, stranger, 1), 'PartlyClaimed', 1)
    await assertReverts(
      market['safeTransferFrom(address,address,uint256,bytes)'](staker, stranger, 1, '0x'),
      'PartlyClaimed',
      1,
    )
  }

  it('gives the buyer the unclaimed part', async () => {
    const { withdrawalQueue, staker, stranger } = await loadPaidInPart()
    await withdrawalQueue.connect(staker).transferFrom(staker, stranger, 1)
    assert.equal(await withdrawalQueue.connect(stranger).claimWithdrawal.staticCall(1), eth('5'))
  })

  it('A92 reverts once the seller has claimed that part, also after the rest is paid', async () => {
    const net = await loadPaidInPart()
    const queue = net.withdrawalQueue.connect(net.staker)
    await queue.claimWithdrawal(1)
    await assertNotTransferable(net)
    await net.stake(eth('20'))
    assert.equal((await getEvents(queue.finalize(), queue, 'WithdrawalPaid')).length, 2)
    await assertNotTransferable(net)
    await queue.claimWithdrawal(1)
  })

  it('A92 reverts once the seller has taken the unpaid shares back after the wind-down', async () => {
    const net = await loadPaidInPart()
    await net.wait({ epochs: net.parameters.windDownAfter })
    await net.windDown.declare()
    await net.withdrawalQueue.connect(net.staker).reclaimShares(1)
    await assertNotTransferable(net)
  })
})

describe('WithdrawalQueue', () => {
  it('pays a request once, to the owner of its token alone; its exit fee goes to the stakers who stay', async () => {
    const { net, pool, queue, owner, friend } = await load()
    await queue.requestWithdrawal(eth('10'))
    assert.deepEqual([await pool.sharesOf(queue), await pool.sharesOf(owner)], [eth('10'), eth('20')])
    assert.equal(await queue.waitingSince(), BigInt(net.ethereum.now))
    await assertReverts(queue.claimWithdrawal(1n), 'NothingToClaim', 1)
    assert.equal(
      String(await getEvents(finalizeRequests(net), queue, 'WithdrawalPaid')),
      String([1n, eth('9.995'), true]),
    )
    assert.deepEqual(
      [await pool.reserve(), await pool.sharesOf(net.payroll), await queue.waitingSince()],
      [eth('0.005'), 0n, 0n],
    )
    await queue.transferFrom(owner, friend, 1n)
    await assertReverts(queue.claimWithdrawal(1n), 'NotRequestOwner', 1, friend.address, owner.address)
    const receiver = randomWallet().address
    await queue.connect(friend).claimWithdrawals([1n], receiver)
    assert.equal(await net.ethers.provider.getBalance(receiver), eth('9.995'))
    await assertReverts(queue.connect(friend).claimWithdrawal(1n), 'ERC721NonexistentToken')
  })

  it('pays what there is, and the rest later', async () => {
    const net = await running()
    const queue = net.withdrawalQueue.connect(net.staker)
    await net.request(eth('20'))
    await net.stake(eth('4.9975'))
    await finalizeRequests(net)
    const { claimable, value, shares, isPaid } = await queue.request(1n)
    assert.deepEqual([claimable, value, shares, isPaid], [eth('4.9975'), eth('14.9925'), eth('15'), false])
    assert.equal((await getEvents(queue.claimWithdrawal(1n), queue, 'WithdrawalClaimed'))[0]?.[2], eth('4.9975'))
    await assertReverts(queue.claimWithdrawal(1n), 'NothingToClaim')
    await net.stake(eth('4'))
    await queue.finalize()
    await net.stake(eth('40'))
    assert.equal(await queue.finalize.staticCall(), 1n)
    await queue.finalize()
    assert.deepEqual([(await queue.request(1n)).claimable, await queue.nextRequestId()], [eth('14.9925'), 2n])
    assert.equal(await queue.finalize.staticCall(), 0n)
  })

  it('A12 pays a request only by a snapshot taken at least minRequestAge after it, however late that is proven', async () => {
    const { net, queue } = await load()
    await net.request(ETH)
    await net.request(ETH)
    await net.wait({ seconds: net.toSeconds(net.parameters.minRequestAge) - 24 })
    const snapshotId = await net.snapshot()
    await net.wait({ days: 1 })
    await net.accounting.proveBalances(...(await net.buildProofArgs(snapshotId)))
    await queue.finalize()
    assert.deepEqual([(await queue.request(1n)).isPaid, (await queue.request(2n)).claimable], [true, 0n])
  })

  it('A12 a request bears the losses that are booked before it is paid', async () => {
    const net = await running()
    await net.request(eth('100'))
    await net.stake(eth('120'))
    // The bonds bear 80 ETH of it.
    await move(net, 1, -228n * ETH)
    await finalizeRequests(net)
    assertNear(await getSharePrice(net), eth('0.9'), 10n ** 6n)
    assertNear((await net.withdrawalQueue.request(1n)).claimable, eth('89.955'), 10n ** 8n)
  })

  it('A12 a request shares no gain after it was made: that goes into the reserve', async () => {
    const { net, pool, queue } = await load()
    await net.request(eth('27'))
    await gain(net, eth('6'))
    const queueBalance = await pool.balanceOf(queue)
    assert.ok(queueBalance > eth('29'))
    await finalizeRequests(net)
    assert.deepEqual(
      [(await queue.request(1n)).claimable, await pool.reserve()],
      [eth('26.9865'), queueBalance - eth('26.9865')],
    )
  })

  it('makes requests for somebody else, and finds them by their owner', async () => {
    const { net, queue, owner, friend } = await load()
    await queue.requestWithdrawal(eth('1'))
    await queue.requestWithdrawals([eth('4'), eth('6')], friend)
    assert.deepEqual([...(await queue.requestsOf(friend, 1n, 10n))], [2n, 3n])
    assert.deepEqual([...(await queue.requestsOf(owner, 1n, 10n))], [1n])
    assert.deepEqual([...(await queue.requestsOf(friend, 2n, 1n))], [2n])
    await assertReverts(queue.connect(friend).claimWithdrawal(3n), 'NothingToClaim', 3)
    await finalizeRequests(net)
    const receiver = randomWallet().address
    await queue.connect(friend).claimWithdrawals([2n, 3n], receiver)
    assert.equal(await net.ethers.provider.getBalance(receiver), eth('9.995'))
  })

  it('A29 A75 a receiver that refuses ETH, or calls back from inside of a payment, harms itself alone', async () => {
    const { net, pool, queue } = await load()
    const thief = await net.ethers.deployContract('Reenterer', net.thief)
    const claim = (id: number) => queue.interface.encodeFunctionData('claimWithdrawal', [id])
    await queue.requestWithdrawals([ETH, ETH, ETH], thief)
    await queue.requestWithdrawal(ETH)
    await finalizeRequests(net)
    const snapshotId = (await net.accounting.lastProvenSnapshotId()) + 1n
    const inside = [
      [queue, claim(1), false],
      [queue, claim(2), false],
      [net.accounting, net.accounting.interface.encodeFunctionData('takeSnapshot'), true],
    ] as const
    for (const [i, [target, data, isHarmless]] of inside.entries()) {
      await thief.arm(target, 0n, data)
      await thief.act(queue, 0n, claim(i + 1))
      assert.deepEqual(
        [await thief.succeeded(), await net.ethers.provider.getBalance(thief)],
        [isHarmless, BigInt(i + 1) * eth('0.9995')],
      )
    }
    // The snapshot from inside of the payment counts as any other.
    assert.equal(
      (
        await getEvents(net.accounting.proveBalances(...(await net.buildProofArgs(snapshotId))), pool, 'ProfitBooked')
      )[0]?.[0],
      0n,
    )
    await assertReverts(
      queue.claimWithdrawals([4n], net.accounting),
      'PaymentRefused',
      net.accounting.target,
      eth('0.9995'),
    )
    await queue.claimWithdrawal(4n)
  })

  it('refuses a claim to address 0, and calls only requests paid that were paid', async () => {
    const { net, queue } = await load()
    await queue.requestWithdrawal(eth('10'))
    const readPaid = () => Promise.all([0, 1, 2, 1_000].map(async (id) => (await queue.request(id)).isPaid))
    assert.deepEqual(await readPaid(), [false, false, false, false])
    await finalizeRequests(net)
    await assertReverts(queue.claimWithdrawals([1n], ZeroAddress), 'PaymentRefused', ZeroAddress, eth('9.995'))
    assert.deepEqual(await readPaid(), [false, true, false, false])
    await queue.claimWithdrawal(1n)
    assert.deepEqual(await readPaid(), [false, true, false, false])
  })

  it('lets no later request claim what was paid to the oldest', async () => {
    const net = await loadPaidInPart()
    await assertReverts(net.withdrawalQueue.connect(net.thief).claimWithdrawal(2), 'NothingToClaim', 2)
  })

  it('leaves the partial payment with the oldest request when a later one reclaims its shares', async () => {
    const { withdrawalQueue: queue, windDown, thief, wait } = await loadPaidInPart()
    await wait({ days: 29 })
    await windDown.declare()
    await queue.connect(thief).reclaimShares(2)
    assert.deepEqual([(await queue.request(1)).claimable, (await queue.request(2)).claimable], [eth('5'), 0n])
  })

  it('reclaimShares announces the shares, and turns what was paid of a request into a paid request', async () => {
    const { withdrawalQueue, windDown, staker, wait } = await loadPaidInPart()
    const queue = withdrawalQueue.connect(staker)
    const { shares } = await queue.request(1)
    await wait({ days: 29 })
    await windDown.declare()
    const [event = []] = await getEvents(queue.reclaimShares(1), queue, 'WithdrawalReturned')
    const { isPaid, claimable } = await queue.request(1)
    assert.deepEqual([[...event], isPaid, claimable], [[1n, staker.address, shares], true, eth('5')])
    await queue.claimWithdrawal(1)
    assert.equal((await queue.request(1)).claimable, 0n)
  })

  it('finalize pays at most 32 requests in a call, and only the last of them in part', async () => {
    const net = await running()
    const queue = net.withdrawalQueue.connect(net.staker)
    await queue.requestWithdrawals(Array(35).fill(ETH), net.staker)
    await finalizeRequests(net)
    await net.stake(eth('34.5'))
    assert.equal(await queue.finalize.staticCall(), 32n)
    await queue.finalize()
    const paid = await getEvents(queue.finalize(), queue, 'WithdrawalPaid')
    assert.deepEqual(
      paid.map(([id, , isWhole]) => [id, isWhole]),
      [
        [33n, true],
        [34n, true],
        [35n, false],
      ],
    )
  })

  it('owes open requests no more after a gain, also when earlier ones were paid', async () => {
    const { net, pool } = await load()
    await net.request(eth('10'))
    await finalizeRequests(net)
    const { value } = await net.withdrawalQueue.request(await net.request(eth('10')))
    await gain(net, ETH)
    assert.equal(await pool.freeEther(), (await net.ethers.provider.getBalance(pool)) - value)
  })

  it('finalize does nothing after the end of the network, if no request is payable', async () => {
    const net = await running()
    await net.wait({ days: 29 })
    await net.windDown.declare()
    assert.equal(await net.withdrawalQueue.finalize.staticCall(), 0n)
  })

  it('owes open requests less after a loss', async () => {
    const net = await running()
    await net.request(eth('100'))
    await move(net, 1, -eth('216'))
    await net.proveBalances()
    assertNear(await getSharePrice(net), eth('0.9'), 10n ** 6n)
    assertNear(await net.stakingPool.freeEther(), -eth('89.955'), 10n ** 9n)
  })

  it('lets the owner close a request that a total loss has left worthless', async () => {
    const { net, pool, queue, owner } = await load()
    await net.request(ETH)
    await net.addRewards(1n - (await net.ethers.provider.getBalance(pool)))
    await finalizeRequests(net)
    const claimed = await getEvents(queue.claimWithdrawal(1), queue, 'WithdrawalClaimed')
    assert.deepEqual(claimed.flat(), [1n, owner.address, 0n])
  })

  it('takes ETH from the staking pool alone', async () => {
    const { queue, owner } = await load()
    await assertReverts(queue.receivePayments({ value: 1n }), 'Unauthorized', owner.address)
  })

  it('describes a request for wallets', async () => {
    const { net, queue } = await load()
    await queue.requestWithdrawal(eth('1'))
    const described = async () => {
      const [head, body = ''] = (await queue.tokenURI(1n)).split(',')
      assert.equal(head, 'data:application/json;base64')
      return JSON.parse(Buffer.from(body, 'base64').toString()) as { name: string; attributes: { value: string }[] }
    }
    const waiting = await described()
    assert.equal(waiting.name, 'Open Pools withdrawal 1')
    assert.deepEqual(
      waiting.attributes.map(({ value }) => value),
      ['waiting for ETH', `${eth('0.9995')}`, '0'],
    )
    await finalizeRequests(net)
    assert.deepEqual(
      (await described()).attributes.map(({ value }) => value),
      ['ready to claim', `${eth('0.9995')}`, `${eth('0.9995')}`],
    )
    await assertReverts(queue.tokenURI(2n), 'ERC721NonexistentToken')
  })
})
