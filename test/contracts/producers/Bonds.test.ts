import assert from 'node:assert/strict'
import { expect } from 'chai'
import { parseEther } from 'ethers'
import { network } from 'hardhat'
import { at } from '#test/support/at.ts'
import { type Network, NO_QUEUE, SMALL, startNetwork } from '#test/support/network/network.ts'

const eth = (amount: number) => parseEther(String(amount))
const FAULT = { badDealing: 0n, slashed: 2n } as const

describe('Bonds', () => {
  let net: Network
  let restore: () => Promise<void>
  before(async () => {
    net = await startNetwork(await network.create(), { parameters: SMALL, rules: NO_QUEUE })
    await net.launch({ producers: 8 })
    await net.stake(eth(68))
    restore = await net.save()
  })
  beforeEach(() => restore())

  const refuses = (sent: Promise<unknown>, error: string) =>
    expect(sent).to.be.revertedWithCustomError(net.producers, error)
  const charge = async (ids: number[], amount: bigint) =>
    net.producers.connect(await net.as(net.pools)).penalize(ids, amount, FAULT.slashed)
  const readBondValue = async (id: number) =>
    net.stakingPool.getPooledEthByShares((await net.producers.producer(id)).shares)
  const leave = async (id: number) => net.producers.connect(await net.as(net.getMember(id).owner)).leaveNetwork(id)
  const assertNear = (actual: bigint, expected: bigint) => expect(actual).to.be.closeTo(expected, 20n)

  /** Takes wei out of the staking pool, and counts. */
  async function lose(amount: bigint): Promise<void> {
    await net.addRewards(-amount)
    await net.proveBalances()
  }

  /** The book has the shares that its contract holds, and the bonds add up to them. */
  async function assertWhole(): Promise<void> {
    const all = await Promise.all(net.members.map(({ id }) => net.producers.producer(id)))
    const sumShares = (some: typeof all) => some.reduce((sum, { shares }) => sum + shares, 0n)
    const held = await net.stakingPool.sharesOf(net.producers)
    assert.equal(await net.producers.totalBondShares(), held)
    assert.ok(sumShares(all) <= held)

    assertNear(sumShares(all), held)
    assertNear(sumShares(all.filter(({ leftAt }) => leftAt === 0n)), await net.producers.activeBondShares())
  }

  afterEach(assertWhole)

  it('A06 accepts penalties and losses only from the contracts that prove them', async () => {
    await refuses(net.producers.penalize([1], 1n, FAULT.slashed), 'Unauthorized')
    await refuses(net.producers.coverLoss(1n), 'Unauthorized')
    await refuses(
      net.producers.connect(await net.as(net.pools)).penalizeReported(1, 1n, FAULT.badDealing, net.thief),
      'Unauthorized',
    )
  })

  it('A28 A39 a penalty is a sum of ETH, whatever the price of shares, and lifts no price at once', async () => {
    await lose(eth(66))
    await net.register(1)

    const price = await net.stakingPool.getPooledEthByShares(eth(1))
    assert.ok(price < eth(0.6))

    await charge([9], eth(1))
    assertNear(await readBondValue(9), eth(3))
    assertNear(await net.stakingPool.getPooledEthByShares(eth(1)), price)
  })

  it('A28 a penalty takes no more than the bond, and no call fails for a bond that is empty or withdrawn', async () => {
    await leave(2)
    await net.advance({ days: 78 })
    await net.producers.withdrawBond(2)
    await expect(charge([1, 2], eth(5)))
      .to.emit(net.producers, 'BondPenalized')
      .withArgs(1n, FAULT.slashed, eth(4), 0n)
    await expect(charge([1, 2], eth(5)))
      .to.emit(net.producers, 'BondPenalized')
      .withArgs(2n, FAULT.slashed, 0n, 0n)
    assert.equal(await readBondValue(1), 0n)
    assert.deepEqual(await readBondValue(3), eth(4))
  })

  it('gives a twentieth of a reported penalty to the reporter', async () => {
    const disputes = net.producers.connect(await net.as(net.dkgDisputes))

    for (const taken of [eth(3), eth(1), 0n]) {
      const sent = await disputes.penalizeReported(1, eth(3), FAULT.badDealing, net.stranger)
      await expect(sent)
        .to.emit(net.producers, 'BondPenalized')
        .withArgs(1n, FAULT.badDealing, taken, taken / 20n)
      if (taken === 0n) await expect(sent).not.to.emit(net.stakingPool, 'Transfer')
    }

    assert.equal(await net.stakingPool.sharesOf(net.stranger), eth(0.2))
  })

  it('makes a producer ineligible while its own penalties exceed half a bond, until anybody tops the bond up', async () => {
    const checkIn = () => net.checkIn([net.getMember(1)])
    await refuses(net.producers.addBond(1, { value: 1n }), 'BondTooLarge')
    await charge([1], eth(2))
    await checkIn()
    await charge([1], 1n)
    await refuses(checkIn(), 'PenaltiesTooHigh').withArgs(1n, eth(2) + 1n)
    await refuses(net.producers.addBond(1, { value: eth(2.04) + 2n }), 'BondTooLarge')
    await expect(net.producers.addBond(1, { value: 1n }))
      .to.emit(net.producers, 'BondAdded')
      .withArgs(1n, 1n)
    await checkIn()
    await net.producers.addBond(1, { value: eth(2.04) })
    assert.equal((await net.producers.producer(1)).penalties, 0n)

    await leave(1)
    await refuses(net.producers.addBond(1, { value: 1n }), 'HasLeft')
  })

  it('A49 takes a loss from all bonds alike, a leaver’s too, and shuts nobody out for it', async () => {
    await leave(2)
    await lose(eth(24))
    for (const id of [1, 2]) assertNear(await readBondValue(id), eth(1))
    assertNear(await net.stakingPool.balanceOf(net.staker), eth(68))
    await net.checkIn([net.getMember(1)])
    // Nobody pays for a loss that came before its ETH.
    await net.register(1)
    await net.producers.addBond(1, { value: eth(3) })
    for (const id of [1, 9]) assertNear(await readBondValue(id), eth(4))
    assertNear(await readBondValue(3), eth(1))
  })

  it('voids all bonds when less than a millionth is left, and starts a new book', async () => {
    await leave(2)
    await lose(eth(32) - eth(0.000032))
    assertNear(await readBondValue(1), eth(0.000004))
    await lose(1_000n)
    assert.equal(at(await net.producers.queryFilter(net.producers.filters.LossCovered()), 1).args.isWipedOut, true)
    assert.equal(await net.producers.totalBondShares(), 0n)

    await net.register(1)
    await net.producers.addBond(1, { value: eth(2) })
    await leave(3)
    await charge([4], eth(1))
    await net.advance({ days: 78 })
    await expect(net.producers.withdrawBond(2))
      .to.emit(net.producers, 'BondWithdrawn')
      .withArgs(2n, net.getMember(2).owner, 0n)
    for (const [id, bondValue] of [
      [9, 4],
      [1, 2],
      [4, 0],
    ] as const)
      expect(await readBondValue(id)).to.be.closeTo(eth(bondValue), eth(0.0001))
  })

  it('lets a penalty pass when a loss has wiped out all bonds', async () => {
    await lose(eth(32))
    await expect(charge([1], eth(1)))
      .to.emit(net.producers, 'BondPenalized')
      .withArgs(1n, FAULT.slashed, 0n, 0n)
  })

  it('takes a penalty of one wei, and a top-up of one wei', async () => {
    await charge([1], 1n)
    assert.equal(await readBondValue(1), eth(4) - 1n)
    assert.equal(await net.stakingPool.reserve(), 1n)

    await net.producers.addBond(1, { value: 1n })
    assert.equal(await readBondValue(1), eth(4))
  })

  it('A27 withdrawBond is refused during a slashing pause', async () => {
    await leave(2)
    await net.advance({ days: 78 })
    await net.stakingPool.connect(await net.as(net.accounting)).bookProfit(0n, 0n, net.ethereum.now, eth(100))
    await expect(net.producers.withdrawBond(2)).to.be.revertedWithCustomError(net.stakingPool, 'SlashingPauseActive')
  })

  it('A47 penalizes nobody after the end of the network', async () => {
    await net.wait({ seconds: Number(await net.windDown.declarableFrom()) - net.ethereum.now })
    await net.windDown.declare()
    await charge([1], eth(1))
    await net.producers.connect(await net.as(net.dkgDisputes)).penalizeReported(1, eth(1), FAULT.badDealing, net.thief)
    assert.equal(await readBondValue(1), eth(4))
  })
})
