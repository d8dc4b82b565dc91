// The exit fee is 0.05 %, so a request for 10 ETH is paid 9.995 ETH.
import assert from 'node:assert/strict'
import { parseEther, ZeroAddress } from 'ethers'
import { assertNear, assertReverts, ETH } from '#test/support/network/checks.ts'
import {
  derive,
  finalizeRequests,
  gain,
  getSharePrice,
  move,
  noPools,
  running,
} from '#test/support/network/fixtures.ts'
import { getEvents, type Network } from '#test/support/network/network.ts'
import { randomWallet } from '#test/support/randomness.ts'

const eth = parseEther

/** `owner` has staked 30 ETH, and sends the calls of `queue`. There are no pools, so all ETH is free. */
const staked = derive(noPools, async (net) => {
  await net.stake(eth('30'))
  return {
    net,
    pool: net.stakingPool,
    queue: net.withdrawalQueue.connect(net.staker),
    owner: net.staker,
    friend: net.stranger,
  }
})

/** `owner` has just made request 1, for 10 ETH. */
const requested = derive(staked, async ({ queue }) => {
  await queue.requestWithdrawal(eth('10'))
})

/** Request 1, for 10 ETH, is paid and not claimed. */
const paidInFull = derive(requested, async (net) => {
  await finalizeRequests(net)
})

/** The staker's request 1, for 20 ETH, has got the only 5 ETH that were free. The thief's request 2 waits behind it. */
const paidInPart = derive(running, async (net) => {
  await net.request(eth('20'))
  await net.stake(eth('5'), net.thief)
  await net.request(ETH, net.thief)
  await finalizeRequests(net)
  assert.equal((await net.withdrawalQueue.request(1)).claimable, eth('5'))
  return { net, queue: net.withdrawalQueue.connect(net.staker) }
})

/** Like `paidInPart`, after the wind-down was declared. */
const woundDown = derive(paidInPart, async (net) => {
  await net.wait({ epochs: net.parameters.windDownAfter })
  await net.windDown.declare()
})

describe('WithdrawalQueue', () => {
  describe('a new request', () => {
    it('moves its shares from the owner to the queue', async () => {
      const { pool, queue, owner } = await staked()

      await queue.requestWithdrawal(eth('10'))

      assert.deepEqual(await pool.sharesOf(queue), eth('10'))
      assert.deepEqual(await pool.sharesOf(owner), eth('20'))
    })

    it('sets waitingSince if the queue was empty', async () => {
      const { net, queue } = await requested()

      assert.equal(await queue.waitingSince(), BigInt(net.ethereum.now))
    })

    it('cannot be claimed', async () => {
      const { queue } = await requested()

      await assertReverts(queue.claimWithdrawal(1n), 'NothingToClaim', 1)
    })
  })

  describe('requests for somebody else', () => {
    /** Request 1 is the owner's. The owner has made requests 2 and 3 for the friend. */
    const given = derive(staked, async ({ queue, friend }) => {
      await queue.requestWithdrawal(eth('1'))
      await queue.requestWithdrawals([eth('4'), eth('6')], friend)
    })

    it('are listed for the receiver, and not for the sender', async () => {
      const { queue, owner, friend } = await given()

      assert.deepEqual([...(await queue.requestsOf(friend, 1n, 10n))], [2n, 3n])
      assert.deepEqual([...(await queue.requestsOf(owner, 1n, 10n))], [1n])
    })

    it('are listed only within the range of ids that the caller gives', async () => {
      const { queue, friend } = await given()

      assert.deepEqual([...(await queue.requestsOf(friend, 2n, 1n))], [2n])
    })

    it('cannot be claimed before they are paid', async () => {
      const { queue, friend } = await given()

      await assertReverts(queue.connect(friend).claimWithdrawal(3n), 'NothingToClaim', 3)
    })

    it('can be claimed by their new owner in one call', async () => {
      const { net, queue, friend } = await given()
      await finalizeRequests(net)

      const receiver = randomWallet().address

      await queue.connect(friend).claimWithdrawals([2n, 3n], receiver)

      assert.equal(await net.ethers.provider.getBalance(receiver), eth('9.995'))
    })
  })

  describe('finalize', () => {
    it('pays a request its amount less the exit fee', async () => {
      const { net, queue } = await requested()

      const events = await getEvents(finalizeRequests(net), queue, 'WithdrawalPaid')

      assert.deepEqual(events.flat(), [1n, eth('9.995'), true])
    })

    it('leaves the whole exit fee to the stakers who stay', async () => {
      const { pool, payroll } = await paidInFull()

      assert.deepEqual(await pool.reserve(), eth('0.005'))
      assert.equal(await pool.sharesOf(payroll), 0n)
    })

    it('clears waitingSince when it pays the last request', async () => {
      const { queue } = await paidInFull()

      assert.equal(await queue.waitingSince(), 0n)
    })

    it('A12 pays a request only by a snapshot taken at least minRequestAge after it, however late that is proven', async () => {
      const { net, queue } = await staked()
      await net.request(ETH)
      await net.request(ETH)
      await net.wait({ seconds: net.toSeconds(net.parameters.minRequestAge) - 24 })

      const snapshotId = await net.snapshot()
      await net.wait({ days: 1 })

      await net.accounting.proveBalances(...(await net.buildProofArgs(snapshotId)))
      await queue.finalize()

      assert.equal((await queue.request(1n)).isPaid, true)
      assert.equal((await queue.request(2n)).claimable, 0n)
    })

    it('does nothing after the wind-down, if no request is payable', async () => {
      const net = await running()
      await net.wait({ days: 29 })
      await net.windDown.declare()

      assert.equal(await net.withdrawalQueue.finalize.staticCall(), 0n)
    })

    describe('with 35 payable requests and ETH for 34.5 of them', () => {
      const crowded = derive(running, async (net) => {
        await net.withdrawalQueue.connect(net.staker).requestWithdrawals(Array(35).fill(ETH), net.staker)
        await finalizeRequests(net)
        await net.stake(eth('34.5'))
      })

      it('pays only 32 requests in one call', async () => {
        const { withdrawalQueue: queue } = await crowded()

        assert.equal(await queue.finalize.staticCall(), 32n)
      })

      it('pays the others in the next call, and only the last one in part', async () => {
        const { withdrawalQueue: queue } = await crowded()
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
    })
  })

  describe('a request for which only a quarter of the ETH is free', () => {
    const quarterPaid = derive(running, async (net) => {
      await net.request(eth('20'))
      await net.stake(eth('4.9975'))
      await finalizeRequests(net)
      return { queue: net.withdrawalQueue.connect(net.staker) }
    })
    /** The quarter is claimed, another 4 ETH are paid, and there is free ETH for the rest. */
    const restIsFree = derive(quarterPaid, async ({ queue, stake }) => {
      await queue.claimWithdrawal(1n)
      await stake(eth('4'))
      await queue.finalize()
      await stake(eth('40'))
    })

    it('gets that quarter, and waits with the rest of its shares and value', async () => {
      const { queue } = await quarterPaid()

      const { claimable, value, shares, isPaid } = await queue.request(1n)

      assert.deepEqual(claimable, eth('4.9975'))
      assert.deepEqual(value, eth('14.9925'))
      assert.deepEqual(shares, eth('15'))
      assert.equal(isPaid, false)
    })

    it('lets its owner claim the quarter at once', async () => {
      const { queue } = await quarterPaid()

      const [claimed] = await getEvents(queue.claimWithdrawal(1n), queue, 'WithdrawalClaimed')

      assert.equal(claimed?.amount, eth('4.9975'))
    })

    it('refuses a second claim of the quarter', async () => {
      const { queue } = await quarterPaid()
      await queue.claimWithdrawal(1n)

      await assertReverts(queue.claimWithdrawal(1n), 'NothingToClaim')
    })

    it('collects later payments until it is paid in full', async () => {
      const { queue } = await restIsFree()

      await queue.finalize()

      assert.deepEqual((await queue.request(1n)).claimable, eth('14.9925'))
      assert.equal(await queue.nextRequestId(), 2n)
    })

    it('is counted by the call of finalize that pays the rest', async () => {
      const { queue } = await restIsFree()

      assert.equal(await queue.finalize.staticCall(), 1n)
    })

    it('is not counted again once it is paid in full', async () => {
      const { queue } = await restIsFree()
      await queue.finalize()

      assert.equal(await queue.finalize.staticCall(), 0n)
    })
  })

  describe('an open request, when the price changes,', () => {
    it('A12 bears the losses that are booked before it is paid', async () => {
      const net = await running()
      await net.request(eth('100'))
      await net.stake(eth('120'))

      // The bonds bear 80 ETH of it.
      await move(net, 1, -228n * ETH)
      await finalizeRequests(net)

      assertNear(await getSharePrice(net), eth('0.9'), 10n ** 6n)
      assertNear((await net.withdrawalQueue.request(1n)).claimable, eth('89.955'), 10n ** 8n)
    })

    it('A12 leaves its part of a gain to the reserve', async () => {
      const { net, pool, queue } = await staked()
      await net.request(eth('27'))
      await gain(net, eth('6'))

      const queueBalance = await pool.balanceOf(queue)
      assert.ok(queueBalance > eth('29'))

      await finalizeRequests(net)

      assert.deepEqual((await queue.request(1n)).claimable, eth('26.9865'))
      assert.equal(await pool.reserve(), queueBalance - eth('26.9865'))
    })

    it('holds back no more ETH after a gain, also when earlier requests were paid', async () => {
      const { net, pool } = await staked()
      await net.request(eth('10'))
      await finalizeRequests(net)

      const { value } = await net.withdrawalQueue.request(await net.request(eth('10')))

      await gain(net, ETH)

      assert.equal(await pool.freeEther(), (await net.ethers.provider.getBalance(pool)) - value)
    })

    it('holds back less ETH after a loss', async () => {
      const net = await running()
      await net.request(eth('100'))

      await move(net, 1, -eth('216'))
      await net.proveBalances()

      assertNear(await getSharePrice(net), eth('0.9'), 10n ** 6n)
      assertNear(await net.stakingPool.freeEther(), -eth('89.955'), 10n ** 9n)
    })
  })

  describe('a claim', () => {
    it('is refused to the former owner of a request', async () => {
      const { queue, owner, friend } = await paidInFull()
      await queue.transferFrom(owner, friend, 1n)

      await assertReverts(queue.claimWithdrawal(1n), 'NotRequestOwner', 1, friend.address, owner.address)
    })

    it('sends the ETH to the receiver that the present owner names', async () => {
      const { net, queue, owner, friend } = await paidInFull()
      await queue.transferFrom(owner, friend, 1n)

      const receiver = randomWallet().address

      await queue.connect(friend).claimWithdrawals([1n], receiver)

      assert.equal(await net.ethers.provider.getBalance(receiver), eth('9.995'))
    })

    it('cannot be repeated, because it burns the token', async () => {
      const { queue, friend } = await paidInFull()
      await queue.claimWithdrawals([1n], friend)

      await assertReverts(queue.claimWithdrawal(1n), 'ERC721NonexistentToken')
    })

    it('is refused if the receiver is address 0', async () => {
      const { queue } = await paidInFull()

      await assertReverts(queue.claimWithdrawals([1n], ZeroAddress), 'PaymentRefused', ZeroAddress, eth('9.995'))
    })

    it('closes a request that a total loss has left worthless', async () => {
      const { net, pool, queue, owner } = await staked()
      await net.request(ETH)
      await net.addRewards(1n - (await net.ethers.provider.getBalance(pool)))
      await finalizeRequests(net)

      const claimed = await getEvents(queue.claimWithdrawal(1), queue, 'WithdrawalClaimed')

      assert.deepEqual(claimed.flat(), [1n, owner.address, 0n])
    })

    it('of a later request cannot take what was paid to the oldest', async () => {
      const net = await paidInPart()

      await assertReverts(net.withdrawalQueue.connect(net.thief).claimWithdrawal(2), 'NothingToClaim', 2)
    })
  })

  describe('a hostile receiver', () => {
    /** Three paid requests for 1 ETH each. The contract `attacker` has the first two, and `owner` has the third. */
    const withAttacker = derive(staked, async ({ net, queue }) => {
      const attacker = await net.ethers.deployContract('Reenterer', net.thief)
      await queue.requestWithdrawals([ETH, ETH], attacker)
      await queue.requestWithdrawal(ETH)
      await finalizeRequests(net)
      return { attacker, encodeClaim: (id: number) => queue.interface.encodeFunctionData('claimWithdrawal', [id]) }
    })
    const snapshotInsideClaim = derive(withAttacker, async ({ queue, accounting, attacker, encodeClaim }) => {
      await attacker.arm(accounting, 0n, accounting.interface.encodeFunctionData('takeSnapshot'))
      await attacker.act(queue, 0n, encodeClaim(1))
      return { snapshotId: (await accounting.lastProvenSnapshotId()) + 1n }
    })

    for (const id of [1, 2]) {
      it(`A29 A75 cannot claim its request ${id} again from inside the payment`, async () => {
        const { ethers, queue, attacker, encodeClaim } = await withAttacker()
        await attacker.arm(queue, 0n, encodeClaim(id))

        await attacker.act(queue, 0n, encodeClaim(id))

        assert.equal(await attacker.succeeded(), false)
        assert.deepEqual(await ethers.provider.getBalance(attacker), eth('0.9995'))
      })
    }

    it('A29 A75 gets no more ETH by taking a snapshot from inside the payment', async () => {
      const { ethers, attacker } = await snapshotInsideClaim()

      assert.equal(await attacker.succeeded(), true)
      assert.deepEqual(await ethers.provider.getBalance(attacker), eth('0.9995'))
    })

    it('A29 A75 books no gain or loss with a snapshot from inside the payment', async () => {
      const { net, pool, accounting, snapshotId } = await snapshotInsideClaim()

      const sent = accounting.proveBalances(...(await net.buildProofArgs(snapshotId)))

      assert.equal((await getEvents(sent, pool, 'ProfitBooked'))[0]?.[0], 0n)
    })

    it('A29 A75 that refuses the ETH leaves the request claimable', async () => {
      const { queue, accounting: refuser } = await snapshotInsideClaim()

      await assertReverts(queue.claimWithdrawals([3n], refuser), 'PaymentRefused', refuser.target, eth('0.9995'))

      await assert.doesNotReject(queue.claimWithdrawal(3n))
    })
  })

  describe('a request that is paid in part', () => {
    const partClaimed = derive(paidInPart, async ({ queue }) => {
      await queue.claimWithdrawal(1)
    })
    const restPaid = derive(partClaimed, async ({ net, queue }) => {
      await net.stake(eth('20'))
      assert.equal((await getEvents(queue.finalize(), queue, 'WithdrawalPaid')).length, 2)
    })
    const sharesReclaimed = derive(woundDown, async ({ queue }) => {
      await queue.reclaimShares(1)
    })

    it('gives its buyer the unclaimed part', async () => {
      const { withdrawalQueue, staker, stranger } = await paidInPart()

      await withdrawalQueue.connect(staker).transferFrom(staker, stranger, 1)

      assert.equal(await withdrawalQueue.connect(stranger).claimWithdrawal.staticCall(1), eth('5'))
    })

    it('A92 lets its owner claim the rest after a claim of the first part', async () => {
      const { queue } = await restPaid()

      await assert.doesNotReject(queue.claimWithdrawal(1))
    })

    for (const [when, load] of [
      ['the seller has claimed that part', partClaimed],
      ['the seller has claimed that part and the rest is paid', restPaid],
      ['the seller has taken the unpaid shares back', sharesReclaimed],
    ] as const) {
      for (const [signature, ...data] of [
        ['transferFrom'],
        ['safeTransferFrom(address,address,uint256)'],
        ['safeTransferFrom(address,address,uint256,bytes)', '0x'],
      ] as const) {
        it(`A92 refuses ${signature} once ${when}`, async () => {
          const { queue, staker: seller, stranger: buyer } = await load()
          await queue.approve(buyer, 1)

          const transfer = queue.connect(buyer).getFunction(signature as string)

          await assertReverts(transfer(seller, buyer, 1, ...data), 'PartlyClaimed', 1)
        })
      }
    }
  })

  describe('reclaimShares, after the wind-down,', () => {
    it('emits WithdrawalReturned with the unpaid shares', async () => {
      const { queue, staker } = await woundDown()
      const { shares } = await queue.request(1)

      const events = await getEvents(queue.reclaimShares(1), queue, 'WithdrawalReturned')

      assert.deepEqual(events.flat(), [1n, staker.address, shares])
    })

    it('turns the paid part of a request into a paid request', async () => {
      const { queue } = await woundDown()

      await queue.reclaimShares(1)

      const { isPaid, claimable } = await queue.request(1)
      assert.equal(isPaid, true)
      assert.deepEqual(claimable, eth('5'))
    })

    it('lets the paid part be claimed only once', async () => {
      const { queue } = await woundDown()
      await queue.reclaimShares(1)

      await queue.claimWithdrawal(1)

      assert.equal((await queue.request(1)).claimable, 0n)
    })

    it('leaves the paid part with the oldest request if a later one is taken back', async () => {
      const { queue, thief } = await woundDown()

      await queue.connect(thief).reclaimShares(2)

      assert.deepEqual((await queue.request(1)).claimable, eth('5'))
      assert.equal((await queue.request(2)).claimable, 0n)
    })
  })

  describe('receivePayments', () => {
    it('refuses ETH from anybody but the staking pool', async () => {
      const { queue, owner } = await staked()

      await assertReverts(queue.receivePayments({ value: 1n }), 'Unauthorized', owner.address)
    })
  })

  describe('isPaid', () => {
    const claimed = derive(paidInFull, async ({ queue }) => {
      await queue.claimWithdrawal(1n)
    })

    for (const [state, load, isPaid] of [
      ['waiting', requested, false],
      ['paid', paidInFull, true],
      ['claimed', claimed, true],
    ] as const) {
      it(`is ${isPaid} for a ${state} request, and false for the unused ids around it`, async () => {
        const { queue } = await load()

        const found = await Promise.all([0, 1, 2, 1_000].map(async (id) => (await queue.request(id)).isPaid))

        assert.deepEqual(found, [false, isPaid, false, false])
      })
    }
  })

  describe('tokenURI', () => {
    /** Decodes the description of request 1. Its values are the state, the most that it gets, and the claimable wei. */
    async function readDescription({ withdrawalQueue }: Network) {
      const [head, body = ''] = (await withdrawalQueue.tokenURI(1n)).split(',')
      assert.equal(head, 'data:application/json;base64')

      const json: { name: string; attributes: { value: string }[] } = JSON.parse(Buffer.from(body, 'base64').toString())
      return { name: json.name, values: json.attributes.map(({ value }) => value) }
    }

    it('names a request by its id', async () => {
      const net = await requested()

      assert.equal((await readDescription(net)).name, 'Open Pools withdrawal 1')
    })

    it('describes an unpaid request as waiting, with nothing to claim', async () => {
      const net = await requested()

      assert.deepEqual((await readDescription(net)).values, ['waiting for ETH', `${eth('9.995')}`, '0'])
    })

    it('describes a paid request as ready, with its whole value to claim', async () => {
      const net = await paidInFull()

      assert.deepEqual((await readDescription(net)).values, ['ready to claim', `${eth('9.995')}`, `${eth('9.995')}`])
    })

    it('reverts for a request that does not exist', async () => {
      const { queue } = await paidInFull()

      await assertReverts(queue.tokenURI(2n), 'ERC721NonexistentToken')
    })
  })
})
