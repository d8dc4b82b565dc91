import assert from 'node:assert/strict'
import { expect } from 'chai'
import { parseEther, type Signer } from 'ethers'
import type { ProtocolParameters } from '../../../deploy/parameters.ts'
import { at } from '../../support/at.ts'
import { SECONDS_PER_EPOCH } from '../../support/network/money.ts'
import { type MoneyLife, moneyLife } from '../../support/network/money-life.ts'
import { randomFrom } from '../../support/randomness.ts'

const ETH = parseEther('1')
const INTERVAL = 10
/** The parts that a count is paid for beside its pools. */
const WHOLE_COUNT = 40n

/** A network with active pools, whose first count is paid in epoch 100. */
async function withPools(pools: number, choices: Partial<ProtocolParameters> = {}): Promise<MoneyLife> {
  const life = await moneyLife({ countInterval: BigInt(INTERVAL), ...choices })
  for (let i = 0; i < pools; i++) await life.openPool()
  await life.count()
  return life
}

/** Counts a gain of an ETH in an epoch. Returns the bETH shares of its fee. */
async function gain(life: MoneyLife, epoch: number, prover: Signer = life.deployer): Promise<bigint> {
  const { money, payroll } = life
  money.toEpoch(epoch)
  await money.give(ETH)
  await life.count(prover)
  return at(await payroll.queryFilter(payroll.filters.FeeShared(), 'latest'), 0).args.fee
}

const sharesOf = async ({ payroll }: MoneyLife, pool: number) => (await payroll.earned(pool)).shares
const owed = async ({ payroll }: MoneyLife, who: Signer) => (await payroll.upkeepOf(await who.getAddress(), 100)).shares
const priceOf = async ({ payroll }: MoneyLife) => at((await payroll.queryFilter(payroll.filters.CountPaid())).slice(-1), 0).args.price

/** Each division loses less than a wei. */
const about = (actual: bigint, due: bigint) => assert.ok(actual - due <= 4n && due - actual <= 4n, `${actual}, expected ${due}`)

/** Claims all upkeep. Returns the shares that came. */
async function claim({ payroll, stakingPool, send }: MoneyLife, who: Signer): Promise<bigint> {
  const before = await stakingPool.sharesOf(who)
  const { snapshotIds } = await payroll.upkeepOf(await who.getAddress(), 100)
  await send(() => payroll.connect(who).claimUpkeep([...snapshotIds]))
  return (await stakingPool.sharesOf(who)) - before
}

describe('The payroll', function () {
  this.timeout(600_000)

  it('shares the commission equally among active pools, from the count that finds them to their end', async () => {
    const life = await withPools(2)
    const { payroll, stakingPool } = life
    assert.equal(await payroll.activePools(), 2n)
    // Nobody has locked CDT. A tenth of the fee is set aside for upkeep.
    const first = await gain(life, 5)
    assert.equal(first, ETH / 10n)
    assert.deepEqual([await sharesOf(life, 1), await sharesOf(life, 2)], [(first * 9n) / 20n, (first * 9n) / 20n])
    await life.endPool(1)
    const second = await gain(life, 6)
    about(await sharesOf(life, 1), (first * 9n) / 20n)
    about(await sharesOf(life, 2), (first * 9n) / 20n + (second * 9n) / 10n)
    // A pool that comes later gets nothing of what was before.
    await life.openPool()
    const third = await gain(life, 7)
    about(await sharesOf(life, 3), (third * 9n) / 20n)
    assert.equal(await stakingPool.sharesOf(payroll), first + second + third)
  })

  it('keeps the commission while no pool is active, and gives it to the next that are', async () => {
    const life = await withPools(0)
    const fees = [await gain(life, 5), await gain(life, 6)]
    await life.openPool()
    fees.push(await gain(life, 7))
    about(
      await sharesOf(life, 1),
      fees.reduce((sum, fee) => sum + (fee * 9n) / 10n, 0n),
    )
  })

  it('A66 the first pools get no more CDT than if there were many', async () => {
    const emission = 365n * 86_400n * ETH // 1 CDT a second
    const life = await withPools(1, { nominalPools: 4n, cdtEmission: emission })
    const { payroll, money } = life
    const earned = async (pool: number) => (await payroll.earned(pool)).cdt
    const epochs = (count: number) => BigInt(count * SECONDS_PER_EPOCH) * ETH
    await gain(life, 100)
    assert.equal(await earned(1), epochs(100) / 4n)
    // Four more pools: from now on five share it.
    for (let i = 0; i < 4; i++) await life.openPool()
    await life.count()
    money.toEpoch(150)
    await life.endPool(1)
    assert.equal(await earned(1), epochs(100) / 4n + epochs(50) / 5n)
    await gain(life, 200)
    assert.equal(await earned(1), epochs(100) / 4n + epochs(50) / 5n, 'an ending pool earns no more')
    assert.equal(await earned(5), epochs(50) / 5n + epochs(50) / 4n)
    const all = await Promise.all([1, 2, 3, 4, 5].map(earned))
    assert.ok(all.reduce((sum, cdt) => sum + cdt, 0n) <= epochs(200))
  })

  it('A62 pays each pool that was proven alike, in small pieces or large, whoever proves the last', async () => {
    const life = await withPools(5)
    const { alice, bob, carol, money, payroll, prove, snapshot } = life
    await gain(life, INTERVAL)
    money.toEpoch(2 * INTERVAL)
    await money.give(ETH)
    // Carol opens a count and never ends it.
    await prove(await snapshot(carol), carol, 2)
    const counted = await snapshot(alice)
    for (let i = 0; i < 3; i++) await prove(counted, alice, 1)
    await prove(counted, carol, 1)
    assert.equal(await owed(life, alice), 0n, 'the count may never be completed')
    await prove(counted, bob)
    const price = await priceOf(life)
    assert.ok(price > 0n)
    assert.deepEqual(
      [await owed(life, alice), await owed(life, carol), await owed(life, bob)],
      [3n * price, price, (1n + WHOLE_COUNT) * price],
    )
    assert.equal(await claim(life, alice), 3n * price)
    assert.deepEqual([await claim(life, alice), await claim(life, bob)], [0n, (1n + WHOLE_COUNT) * price])
    assert.deepEqual([...(await payroll.upkeepOf(carol, 100)).snapshotIds], [counted])
  })

  it('A62 nobody loses what can still be paid: a claim that comes too early', async () => {
    const life = await withPools(2)
    const { alice, bob, money, payroll, prove, send, snapshot } = life
    await gain(life, INTERVAL)
    money.toEpoch(2 * INTERVAL)
    const counted = await snapshot()
    await prove(counted, alice, 1)
    await send(() => payroll.connect(alice).claimUpkeep([counted]))
    await prove(counted, bob)
    assert.equal(await claim(life, alice), await priceOf(life))
  })

  it('A62 A73 many counts are paid once in an interval, and take nothing from the one that is due', async () => {
    const [quiet, busy] = [await withPools(2), await withPools(2)]
    for (const life of [quiet, busy]) await gain(life, 2 * INTERVAL)
    // The same gains, counted one by one by somebody who wants to be paid for each.
    for (let epoch = 1; epoch <= INTERVAL; epoch++) await gain(busy, 2 * INTERVAL + epoch, busy.bob)
    assert.equal(await owed(busy, busy.bob), 0n)
    await quiet.money.give(BigInt(INTERVAL) * ETH)
    for (const life of [quiet, busy]) await gain(life, 3 * INTERVAL + 5, life.alice)
    const [expected, actual] = [await owed(quiet, quiet.alice), await owed(busy, busy.alice)]
    assert.ok(expected > 0n)
    // The price of a share differs a little: it rose earlier in one of them.
    assert.ok(actual * 100n > expected * 99n && actual * 99n < expected * 100n, `${actual}, expected ${expected}`)
  })

  it('the price of a count rises until somebody finds it worth counting, to all that is set aside', async () => {
    const life = await withPools(2)
    const { payroll } = life
    const fee = await gain(life, 5)
    const parts = 2n + WHOLE_COUNT
    const prices = await Promise.all(
      [0, INTERVAL, INTERVAL + 1, INTERVAL + 5, 2 * INTERVAL, 9 * INTERVAL].map((e) => payroll.priceAt(e, 2)),
    )
    const full = fee / 10n
    assert.deepEqual(prices, [0n, 0n, full / 10n / parts, full / 2n / parts, full / parts, full / parts])
  })

  it('pays for fillings and withdrawals at the price of the last count, while the upkeep fund lasts', async () => {
    const life = await withPools(1)
    const { alice, payroll, stakingPool } = life
    await life.openPool(life.deployer, alice)
    assert.equal(await owed(life, alice), 0n, 'no count was paid yet')
    await gain(life, INTERVAL + 1)
    await life.openPool(life.deployer, alice)
    const price = await priceOf(life)
    assert.equal(await owed(life, alice), 15n * price)
    // A count that takes all that is set aside leaves nothing for others.
    await gain(life, 5 * INTERVAL)
    const before = await owed(life, alice)
    await life.openPool(life.deployer, alice)
    const after = await owed(life, alice)
    assert.ok(after - before < 2n + WHOLE_COUNT, 'what the division by parts has left')
    assert.equal(await claim(life, alice), after)
    assert.ok((await stakingPool.sharesOf(payroll)) > 0n)
  })

  it('A09 A73 whatever is done, upkeep costs no more than its part of the fee, and all pay is there', async () => {
    const life = await withPools(4)
    const { alice, bob, carol, money, payroll, prove, snapshot, stakingPool } = life
    const people = [alice, bob, carol]
    const random = randomFrom(0x9e3779b97f4a7c15n)
    const someone = () => at(people, Number(random(3n)))
    let [epoch, claimed] = [0, 0n]
    for (let i = 0; i < 20; i++) {
      epoch += Number(random(BigInt(INTERVAL)))
      money.toEpoch(epoch)
      if (random(4n) > 0n) await money.give(random(ETH))
      const roll = random(5n)
      if (roll === 0n) await life.openPool(life.deployer, someone())
      if (roll === 1n && epoch > 0) claimed += await claim(life, someone())
      const counted = await snapshot(someone())
      const pieces = random(4n)
      for (let piece = 0n; piece < pieces; piece++) await prove(counted, someone(), 1)
      if (random(3n) > 0n) await prove(counted, someone())
    }
    const shared = await payroll.queryFilter(payroll.filters.FeeShared())
    const fees = shared.reduce((sum, { args }) => sum + args.fee, 0n)
    const unclaimed = await Promise.all(people.map((who) => owed(life, who)))
    const upkeep = unclaimed.reduce((sum, shares) => sum + shares, claimed)
    assert.ok(upkeep > 0n && upkeep <= fees / 10n, `upkeep ${upkeep} of ${fees}`)
    const pools = await Promise.all([...life.balances.keys()].map((pool) => sharesOf(life, pool)))
    const promised = pools.reduce((sum, shares) => sum + shares, upkeep - claimed)
    const held = await stakingPool.sharesOf(payroll)
    assert.equal(held, fees - claimed)
    assert.ok(promised <= held && held - promised <= fees / 10n, `promised ${promised} of ${held}`)
    for (const who of people) await claim(life, who)
    assert.equal(await stakingPool.sharesOf(payroll), held - (upkeep - claimed))
  })

  it('obeys only the contracts that it serves', async () => {
    const { payroll, money, alice } = await withPools(0)
    const count = { snapshotId: 1, epoch: 1, prover: alice.address, proven: 0, provenBefore: 0 }
    const token = payroll.connect(alice)
    for (const call of [
      () => token.book(count),
      () => token.proved(1, alice, 1),
      () => token.did(0, alice),
      () => token.start(1),
      () => token.stop(1),
    ]) {
      await money.next()
      await expect(call()).to.be.revertedWithCustomError(payroll, 'NotAllowed')
    }
  })
})
