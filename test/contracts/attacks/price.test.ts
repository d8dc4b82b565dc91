import assert from 'node:assert/strict'
import { type FunctionFragment, Interface, type Signer, ZeroHash } from 'ethers'
import { assertAtMost, assertNear, assertReverts, ETH, GWEI } from '#test/support/network/checks.ts'
import {
  finalizeRequests,
  getSharePrice,
  move,
  noPools,
  running,
  slash,
  tenPools,
} from '#test/support/network/fixtures.ts'
import { getEvents, type Network } from '#test/support/network/network.ts'

/** Requests all that somebody has. Returns the wei that the next balance proof pays for it. */
async function takeAll(net: Network, holder: Signer): Promise<bigint> {
  const requestId = await net.request(undefined, holder)
  await finalizeRequests(net)

  const { claimable, isPaid } = await net.withdrawalQueue.request(requestId)
  assert.ok(isPaid, 'the request is not paid')
  return claimable
}

/** Proves the balances. Returns the wei of the gain or loss. */
const proveProfit = async (net: Network): Promise<bigint> =>
  (await getEvents(net.proveBalances(), net.stakingPool, 'ProfitBooked'))[0]?.[0]
const getBonds = ({ stakingPool, producers }: Network) => stakingPool.balanceOf(producers)

describe('Attacks on the price', () => {
  it('A07 a gift before the first deposit takes nothing from the first depositor, and zeroes nobody', async () => {
    const net = await noPools()
    await net.stake(ETH / 100n, net.thief)
    await net.addRewards(2_000n * ETH)
    await net.advance({ days: 3 })
    await net.stake(ETH)
    assert.equal(await net.stakingPool.sharesOf(net.staker), ETH)

    assertAtMost(await takeAll(net, net.thief), ETH / 100n)
  })

  it('A08 no function but a deposit, a bond and the fee of a balance proof makes shares', async () => {
    const { stakingPool, thief, stake } = await noPools()
    await stake(10n * ETH, thief)

    const before = await stakingPool.totalShares()
    const mutating: FunctionFragment[] = []
    stakingPool.interface.forEachFunction((fragment) => {
      if (!fragment.constant && !['deposit', 'depositFor'].includes(fragment.name)) mutating.push(fragment)
    })

    const plain: Readonly<Record<string, unknown>> = { address: thief.address, bytes: '0x', bytes32: ZeroHash }

    for (const fragment of mutating) {
      const args = fragment.inputs.map(({ type, components }) =>
        type.endsWith(']') ? [] : (components?.map(() => 1n) ?? plain[type] ?? 1n),
      )
      const data = new Interface([fragment]).encodeFunctionData(fragment, args)
      await thief.sendTransaction({ to: stakingPool, data }).catch(() => undefined)
    }

    assert.ok(mutating.length > 15, `only ${mutating.length} functions`)
    assert.equal(await stakingPool.totalShares(), before)
  })

  it('A10 A43 ETH forced into any contract moves no rate at once, blocks nothing, and is not lost', async () => {
    const net = await running()
    const { ethers, networkHelpers, stakingPool, parameters } = net

    for (const address of Object.values(net.addresses)) {
      await networkHelpers.setBalance(address, (await ethers.provider.getBalance(address)) + 250n * ETH)
    }

    // The staking pool and the fee recipient hold the holders' ETH.
    assert.equal(await proveProfit(net), 500n * ETH)
    assert.equal(await getSharePrice(net), ETH)
    assert.equal(await stakingPool.reserve(), 450n * ETH)

    await net.wait({ epochs: 100 })
    assert.equal(await stakingPool.reserve(), 450n * ETH - (100n * 1_440n * ETH * parameters.maxGrowth) / 1_000_000n)

    await net.request(600n * ETH)
    await net.withdrawFromPools()
    await net.advance({ days: 2 })
    assert.equal((await net.withdrawalQueue.request(1)).isPaid, true)
  })

  it('A11 A67 a deposit just before a balance proof gains nothing of what the balance proof finds', async () => {
    const net = await running()
    await net.addRewards(5n * ETH)
    await net.stake(400n * ETH, net.thief)
    await net.proveBalances()
    assertAtMost(await takeAll(net, net.thief), 400n * ETH)
  })

  it('A11 a latecomer with 19,200 ETH for four days leaves a lucky block of 50 ETH to the stakers, with mainnet.json', async () => {
    const net = await tenPools()
    const { stakingPool, stranger, staker } = net
    await net.addRewards(50n * ETH)
    await net.proveBalances()

    // Deposit capacity requires bonds, and a bond is locked for 77 days.
    const bonds = await net.register(200, { checksIn: false })
    const before = await stakingPool.balanceOf(staker)
    await net.stake(18_400n * ETH, stranger)
    for (let day = 0; day < 4; day++) await net.advance({ days: 1 })

    const deposit = await takeAll(net, stranger)
    const bonded =
      (await stakingPool.getPooledEthByShares((await net.producers.producer(bonds[0]?.id ?? 0)).shares)) * 200n
    assertAtMost(deposit + bonded - 19_200n * ETH, (3n * ETH) / 2n, 'a gain')

    const left = (await stakingPool.reserve()) + (await stakingPool.balanceOf(staker)) - before
    assert.ok(left > 43n * ETH, `${left}`)
  })

  it('A13 deposits, bonds, new pools, exits and their remainders are never booked as a gain', async () => {
    const net = await running()
    const steps = [
      () => net.register(),
      () => net.stake(300n * ETH),
      () => net.makePools(),
      () => net.request(500n * ETH),
      () => net.withdrawFromPools(),
      () => net.wait({ days: 2 }),
      () => net.wait({ days: 9 }),
      () => net.reportAll(),
    ]

    for (const step of steps) {
      await step()
      assert.equal(await proveProfit(net), 0n)
    }

    assert.equal((await net.withdrawalQueue.request(1)).isPaid, true)
  })

  it('A24 A54 A74 ETH for a validator that has exited is a gift like any other, and hides nothing', async () => {
    const net = await running()
    const { publicKey, withdrawalCredentials } = await net.getValidator(1)
    net.beacon.exit(publicKey)
    net.beacon.deposit({ publicKey, withdrawalCredentials, amount: 10e9 })
    await move(net, 1, -10n * ETH)
    await net.wait({ epochs: 20 })
    assert.equal(await proveProfit(net), -10n * ETH)

    await net.wait({ days: 11 })
    await net.report(1)
    assert.equal(await proveProfit(net), 10n * ETH)
  })

  it('A54 A74 a stranger who gives 31 ETH to a new pool stops neither the price nor any pay, with mainnet.json', async () => {
    const net = await tenPools()
    const { stakingPool, payroll, beacon } = net
    await net.register(4)
    await net.stake(464n * ETH)

    const [poolId = 0] = await net.makePools()
    await net.ethereum.mine()

    const withdrawalCredentials = `0x01${'99'.repeat(31)}`
    beacon.deposit({ publicKey: await net.pools.publicKey(poolId), withdrawalCredentials, amount: 31e9 })
    await net.advance({ days: 1 })

    for (let days = 0; days < 60; days += 6) {
      const price = await getSharePrice(net)
      const { shares } = await payroll.earned(1)
      await net.advance({ days: 6 })
      assert.ok((await getSharePrice(net)) > price && (await payroll.earned(1)).shares > shares, `on day ${days}`)
    }

    const all =
      BigInt(beacon.getTotalOwed(net.addresses.stakingPool)) * GWEI +
      (await net.ethers.provider.getBalance(stakingPool))
    assertNear((await stakingPool.totalSupply()) + (await stakingPool.reserve()), all, ETH / 100n)
    assert.ok((await net.getValidator(poolId)).balance > 511e9)
  })
})

describe('A loss', () => {
  it('A39 A49 is taken from the reserve, then from all bonds alike, and only then from stakers', async () => {
    const net = await running()
    const { stakingPool, producers } = net
    const { id, owner } = net.getMember(1)
    await producers.connect(await net.as(owner)).leaveNetwork(id)
    await net.addRewards(10n * ETH)
    await net.proveBalances()
    await move(net, 1, -8n * ETH)
    await net.proveBalances()
    assertNear(await stakingPool.reserve(), ETH, ETH / 100n)
    assert.equal(await producers.totalBondShares(), 80n * ETH)

    const price = await getSharePrice(net)
    await move(net, 1, -41n * ETH)
    await net.proveBalances()
    assertNear(await getSharePrice(net), price, ETH / 100_000n)
    assert.ok((await getSharePrice(net)) >= price)
    for (const producerId of [id, 20n])
      assertNear((await producers.producer(producerId)).shares, 2n * ETH, ETH / 1_000n)

    await move(net, 1, -176n * ETH)
    await net.proveBalances()
    assertNear(await getSharePrice(net), (ETH * 9n) / 10n, ETH / 1_000n)
  })

  it('A49 voids bonds that have less than a millionth left; later bonds owe them nothing, and leavers get nothing of those', async () => {
    const net = await running()
    const { stakingPool, producers, parameters } = net
    const leaver = net.getMember(1)
    const remaining = net.getMember(2)
    await producers.connect(await net.as(leaver.owner)).leaveNetwork(leaver.id)

    const lose = async (amount: bigint) => {
      await move(net, 1, -amount)
      return (await getEvents(net.proveBalances(), producers, 'LossCovered')).map((event) => [...event])
    }

    const minimum = (80n * ETH) / 1_000_000n
    assert.deepEqual(await lose(80n * ETH - minimum), [[80n * ETH - minimum, false]])

    const restore = await net.save()
    // A new bond gets a million times as many units as the smallest remainder that is not voided.
    await net.register()
    assertNear((await producers.producer(21)).shares, parameters.bond, 1n)
    await restore()

    assert.deepEqual(await lose(GWEI), [[minimum, true]])
    assert.equal(await getBonds(net), 0n)
    assert.equal(await producers.activeBondShares(), 0n)
    assert.equal(await stakingPool.maxDeposit(), 0n)

    await producers.addBond(remaining.id, { value: parameters.bond })
    await net.register()
    await slash(net, [2])
    await net.report(2)
    await net.advance({ epochs: parameters.unbondingPeriod }, { proofs: false })
    assert.equal(await producers.withdrawBond.staticCall(leaver.id), 0n)

    await producers.withdrawBond(leaver.id)
    assertNear(await getBonds(net), 2n * parameters.bond, parameters.poolPenalty + ETH / 2n)
    const heldShares = await stakingPool.sharesOf(producers)
    assert.equal(await producers.activeBondShares(), heldShares)
    assert.equal(await producers.totalBondShares(), heldShares)

    await assertReverts(producers.coverLoss(1n), 'Unauthorized')
  })

  it('A39 lifts no price: what members pay for a slashing waits in the reserve, where the loss finds it', async () => {
    const net = await running()
    await slash(net, [1])
    await net.report(1)
    assert.equal(await getSharePrice(net), ETH)
    assert.equal(await net.stakingPool.reserve(), 4n * net.parameters.poolPenalty)

    await net.proveBalances()
    assert.equal(await getSharePrice(net), ETH)
    assert.equal(await getBonds(net), 80n * ETH - 4n * net.parameters.poolPenalty)
  })
})
