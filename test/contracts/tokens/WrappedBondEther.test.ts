import assert from 'node:assert/strict'
import { expect } from 'chai'
import { parseEther } from 'ethers'
import { network } from 'hardhat'
import { WrappedBondEther__factory } from '../../../typechain-types/factories/contracts/tokens/WrappedBondEther__factory.ts'
import { signPermit } from '../../support/contracts/permit.ts'
import { type MoneyLife, moneyLife } from '../../support/network/money-life.ts'
import { startNetwork } from '../../support/network/network.ts'
import { randomFrom } from '../../support/randomness.ts'

const ETH = parseEther('1')
const STAKERS = ['alice', 'bob', 'carol'] as const

async function staked(): Promise<MoneyLife> {
  const life = await moneyLife({ releaseTime: 1n, maxGrowth: 10_000n })
  for (const who of STAKERS) {
    await life.deposit(life[who], 50n * ETH)
    await life.send(() => life.stakingPool.connect(life[who]).approve(life.wrapped, 2n ** 256n - 1n))
  }
  return life
}

/** Counts a gain, and waits until it is in the price. */
async function gain({ money, count }: MoneyLife, amount: bigint): Promise<void> {
  money.toEpoch(money.epoch() + 1)
  await money.give(amount)
  await count()
  money.toEpoch(money.epoch() + 10)
  await money.next()
  await money.connection.networkHelpers.mine()
}

describe('wbETH', function () {
  this.timeout(600_000)

  it('balances stay, and the price follows that of bETH', async () => {
    const life = await staked()
    const { wrapped, stakingPool, send, alice } = life
    await send(() => wrapped.connect(alice).deposit(10n * ETH, alice))
    assert.equal(await wrapped.balanceOf(alice), 10n * ETH)
    await gain(life, 3n * ETH)
    assert.equal(await wrapped.balanceOf(alice), 10n * ETH)
    const worth = await wrapped.convertToAssets(10n * ETH)
    assert.equal(worth, await stakingPool.getPooledEthByShares(10n * ETH))
    assert.ok(worth > 10n * ETH + ETH / 6n, `${worth}`)
    assert.deepEqual([await wrapped.decimals(), await wrapped.symbol(), await wrapped.asset()], [18n, 'wbETH', stakingPool.target])
  })

  it('is worth nothing, and still answers, when all ETH is lost', async () => {
    const all = await startNetwork(await network.create())
    const wrapped = WrappedBondEther__factory.connect(all.addresses.wrappedBondEther, all.staker)
    await all.stakingPool.connect(await all.as(all.counts)).book(-(10n ** 30n), 0n, 1n)
    assert.equal(await all.stakingPool.totalSupply(), 0n)
    assert.deepEqual([await wrapped.convertToShares(ETH), await wrapped.convertToAssets(ETH)], [0n, 0n])
  })

  it('A07 a gift before the first deposit moves no price and takes nothing from a depositor', async () => {
    const { wrapped, stakingPool, send, alice, bob } = await staked()
    await send(() => wrapped.connect(bob).deposit(1n, bob))
    await send(() => stakingPool.connect(bob).transfer(wrapped, 49n * ETH))
    assert.equal(await wrapped.totalAssets(), 1n)
    const before = await stakingPool.sharesOf(alice)
    await send(() => wrapped.connect(alice).deposit(20n * ETH, alice))
    assert.equal(await wrapped.balanceOf(alice), 20n * ETH)
    await send(() => wrapped.connect(alice).redeem(20n * ETH, alice, alice))
    assert.equal(await stakingPool.sharesOf(alice), before, 'the victim lost nothing')
  })

  it('A08 no path mints wbETH without its bETH, and none mints bETH without ETH', async () => {
    const life = await staked()
    const { wrapped, stakingPool, money, send, alice, bob, deployer, connection } = life
    await gain(life, 777_777_777_777_777_777n)
    const total = await stakingPool.totalShares()
    const token = wrapped.connect(alice)
    await send(() => token.mint(3n * ETH + 1n, bob))
    await send(() => token.deposit(2n * ETH + 3n, alice))
    await send(() => token.withdraw(ETH + 1n, bob, alice))
    await send(() => wrapped.connect(bob).redeem(ETH, alice, bob))
    await send(() => token.deposit(0n, alice))
    await send(() => token.mint(0n, alice))
    assert.equal(await stakingPool.totalShares(), total)
    assert.equal(await stakingPool.sharesOf(wrapped), await wrapped.totalSupply())
    for (const call of [
      () => wrapped.connect(deployer).mint(ETH, deployer),
      () => wrapped.connect(deployer).deposit(ETH, deployer),
      () => wrapped.connect(bob).redeem(ETH / 2n, bob, alice),
      () => wrapped.connect(bob).redeem(100n * ETH, bob, bob),
    ]) {
      await money.next()
      await expect(call()).to.be.revert(connection.ethers)
    }
    const changing = wrapped.interface.fragments.filter((f) => f.type === 'function' && !('constant' in f && f.constant === true))
    assert.deepEqual(
      changing.map((f) => ('name' in f ? f.name : '')).toSorted(),
      [
        'approve',
        'deposit',
        'depositEth',
        'depositWithPermit',
        'mint',
        'permit',
        'redeem',
        'transfer',
        'transferFrom',
        'withdraw',
      ].toSorted(),
    )
  })

  it('A09 A67 wrapping and unwrapping, in any order and at any price, gains nobody a share', async () => {
    const life = await staked()
    const { wrapped, stakingPool, send } = life
    const random = randomFrom(77n)
    const least = (a: bigint, b: bigint) => (a < b ? a : b)
    for (let i = 0; i < 100; i++) {
      if (i % 20 === 0) await gain(life, random(ETH))
      const who = life[STAKERS[Number(random(3n))] ?? 'alice']
      const token = wrapped.connect(who)
      const owned = async () => (await stakingPool.sharesOf(who)) + (await wrapped.balanceOf(who))
      const [before, balance, given] = [await owned(), await stakingPool.balanceOf(who), random(3n) === 0n ? random(2_000n) : random(ETH)]
      const roll = random(4n)
      if (roll === 0n) await send(() => token.deposit(given, who))
      if (roll === 1n) await send(() => token.mint(given, who))
      const [mostWithdrawn, mostRedeemed] = [await wrapped.maxWithdraw(who), await wrapped.maxRedeem(who)]
      if (roll === 2n) await send(() => token.withdraw(least(given, mostWithdrawn), who, who))
      if (roll === 3n) await send(() => token.redeem(least(given, mostRedeemed), who, who))
      assert.equal(await owned(), before, 'exchanged to the share')
      const received = (await stakingPool.balanceOf(who)) - balance
      if (roll === 0n) assert.ok(-received <= given + 1n, `wrapped ${given}, which cost ${-received}`)
      if (roll === 2n) assert.ok(received >= least(given, mostWithdrawn), `asked for ${given}, got ${received}`)
      assert.equal(await stakingPool.sharesOf(wrapped), await wrapped.totalSupply())
    }
    for (const who of STAKERS)
      await send(async () => wrapped.connect(life[who]).redeem(await wrapped.balanceOf(life[who]), life[who], life[who]))
    assert.equal(await wrapped.totalSupply(), 0n)
  })

  it('takes ETH', async () => {
    const life = await staked()
    const { wrapped, stakingPool, money, send, alice, bob } = life
    await gain(life, ETH)
    await money.next()
    await money.connection.networkHelpers.mine()
    const shares = await stakingPool.getSharesByPooledEth(5n * ETH)
    await send(() => wrapped.connect(alice).depositEth(bob, { value: 5n * ETH }))
    assert.equal(await wrapped.balanceOf(bob), shares)
    assert.equal(await stakingPool.sharesOf(wrapped), shares)
    await money.next()
    await expect(wrapped.depositEth(bob, { value: 1n })).to.be.revertedWithCustomError(stakingPool, 'DepositTooSmall')
  })

  it('wraps with a permit, though somebody else sent it first; wbETH has permits of its own', async () => {
    const { wrapped, stakingPool, send, alice, bob } = await staked()
    const spender = String(wrapped.target)
    await send(() => stakingPool.connect(alice).approve(wrapped, 0n))
    const one = await signPermit(stakingPool, { owner: alice, spender, value: ETH })
    await send(() => wrapped.connect(alice).depositWithPermit(ETH, alice, one.deadline, one.v, one.r, one.s))
    const two = await signPermit(stakingPool, { owner: alice, spender, value: ETH })
    await send(() => stakingPool.connect(bob).permit(alice, spender, ETH, two.deadline, two.v, two.r, two.s))
    await send(() => wrapped.connect(alice).depositWithPermit(ETH, alice, two.deadline, two.v, two.r, two.s))
    assert.equal(await wrapped.balanceOf(alice), 2n * ETH)
    const own = await signPermit(wrapped, { owner: alice, spender: bob.address, value: ETH })
    await send(() => wrapped.permit(alice, bob, ETH, own.deadline, own.v, own.r, own.s))
    await send(() => wrapped.connect(bob).redeem(ETH, bob, alice))
    assert.equal(await wrapped.balanceOf(alice), ETH)
  })
})
