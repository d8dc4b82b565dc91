import assert from 'node:assert/strict'
import { expect } from 'chai'
import { signPermit } from '#test/support/contracts/permit.ts'
import { ETH } from '#test/support/network/checks.ts'
import { gain, unevenPrice } from '#test/support/network/fixtures.ts'
import { createBigIntRandom } from '#test/support/randomness.ts'

const STAKERS = ['alice', 'bob', 'carol'] as const

/** Returns three stakers who have approved the wrapper, at an uneven share price. */
async function staked() {
  const net = await unevenPrice()
  const run = { ...net, wrapped: net.wrappedBondEther, alice: net.staker, bob: net.thief, carol: net.stranger }

  for (const account of STAKERS) {
    await net.stake(50n * ETH, run[account])
    await net.stakingPool.connect(run[account]).approve(run.wrapped, 2n ** 256n - 1n)
  }

  return run
}

describe('wBondETH', () => {
  it('keeps balances fixed while its price follows that of bETH', async () => {
    const run = await staked()
    const { wrapped, stakingPool, alice } = run
    await wrapped.connect(alice).mint(10n * ETH, alice)

    const before = await wrapped.convertToAssets(10n * ETH)
    await gain(run, 3n * ETH)
    assert.equal(await wrapped.balanceOf(alice), 10n * ETH)

    const assets = await wrapped.convertToAssets(10n * ETH)
    assert.equal(assets, await stakingPool.getPooledEthByShares(10n * ETH))
    assert.ok(assets > before + ETH / 12n, `${assets}`)
    assert.equal(await wrapped.decimals(), 18n)
    assert.equal(await wrapped.symbol(), 'wBondETH')
    assert.deepEqual(await wrapped.asset(), stakingPool.target)
  })

  it('is worth nothing, and still answers, when all ETH is lost', async () => {
    const all = await staked()
    const { wrapped } = all
    await all.stakingPool.connect(await all.as(all.accounting)).bookProfit(-(10n ** 30n), 0n, 1n, 0n)
    assert.equal(await all.stakingPool.totalSupply(), 0n)
    assert.equal(await wrapped.convertToShares(ETH), 0n)
    assert.equal(await wrapped.convertToAssets(ETH), 0n)
  })

  it('A07 a gift before the first deposit moves no price and takes nothing from a depositor', async () => {
    const { wrapped, stakingPool, alice, bob } = await staked()
    await wrapped.connect(bob).mint(1n, bob)
    await stakingPool.connect(bob).transfer(wrapped, 49n * ETH)
    assert.equal(await wrapped.totalAssets(), 1n)

    const before = await stakingPool.sharesOf(alice)
    await wrapped.connect(alice).deposit(20n * ETH, alice)

    const shares = await stakingPool.getSharesByPooledEth(20n * ETH)
    assert.equal(await wrapped.balanceOf(alice), shares)

    await wrapped.connect(alice).redeem(shares, alice, alice)
    assert.equal(await stakingPool.sharesOf(alice), before, 'the victim lost nothing')
  })

  it('A08 no path mints wBondETH without its bETH, and none mints bETH without ETH', async () => {
    const run = await staked()
    const { wrapped, stakingPool, alice, bob, deployer } = run
    await gain(run, 777_777_777_777_777_777n)

    const total = await stakingPool.totalShares()
    const token = wrapped.connect(alice)
    await token.mint(3n * ETH + 1n, bob)
    await token.deposit(2n * ETH + 3n, alice)
    await token.withdraw(ETH + 1n, bob, alice)
    await wrapped.connect(bob).redeem(ETH, alice, bob)
    await token.deposit(0n, alice)
    await token.mint(0n, alice)
    assert.equal(await stakingPool.totalShares(), total)
    assert.equal(await stakingPool.sharesOf(wrapped), await wrapped.totalSupply())

    for (const call of [
      () => wrapped.connect(deployer).mint(ETH, deployer),
      () => wrapped.connect(deployer).deposit(ETH, deployer),
      () => wrapped.connect(bob).redeem(ETH / 2n, bob, alice),
      () => wrapped.connect(bob).redeem(100n * ETH, bob, bob),
    ]) {
      await expect(call()).to.be.revert(run.ethers)
    }

    const mutating = wrapped.interface.fragments.filter(
      (f) => f.type === 'function' && !('constant' in f && f.constant === true),
    )
    assert.deepEqual(
      mutating.map((f) => ('name' in f ? f.name : '')).toSorted(),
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
    const run = await staked()
    const { wrapped, stakingPool } = run
    const random = createBigIntRandom(77n)
    const min = (a: bigint, b: bigint) => (a < b ? a : b)

    for (let i = 0; i < 60; i++) {
      if (i % 20 === 0) await gain(run, random(ETH / 10n))

      const account = run[STAKERS[Number(random(3n))] ?? 'alice']
      const token = wrapped.connect(account)
      const owned = async () => (await stakingPool.sharesOf(account)) + (await wrapped.balanceOf(account))
      const before = await owned()
      const balance = await stakingPool.balanceOf(account)
      const amount = random(3n) === 0n ? random(2_000n) : random(ETH)
      const roll = random(4n)
      if (roll === 0n) await token.deposit(amount, account)
      if (roll === 1n) await token.mint(amount, account)

      const maxWithdraw = await wrapped.maxWithdraw(account)
      const maxRedeem = await wrapped.maxRedeem(account)
      if (roll === 2n) await token.withdraw(min(amount, maxWithdraw), account, account)
      if (roll === 3n) await token.redeem(min(amount, maxRedeem), account, account)
      assert.equal(await owned(), before, 'exchanged to the share')

      const received = (await stakingPool.balanceOf(account)) - balance
      if (roll === 0n) assert.ok(-received <= amount + 1n, `wrapped ${amount}, which cost ${-received}`)
      if (roll === 2n) assert.ok(received >= min(amount, maxWithdraw), `asked for ${amount}, got ${received}`)
      assert.equal(await stakingPool.sharesOf(wrapped), await wrapped.totalSupply())
    }

    for (const account of STAKERS)
      await wrapped.connect(run[account]).redeem(await wrapped.balanceOf(run[account]), run[account], run[account])
    assert.equal(await wrapped.totalSupply(), 0n)
  })

  it('stakes and wraps ETH in one call', async () => {
    const run = await staked()
    const { wrapped, stakingPool, alice, bob } = run
    await gain(run, ETH)

    const shares = await stakingPool.getSharesByPooledEth(5n * ETH)
    await wrapped.connect(alice).depositEth(bob, { value: 5n * ETH })
    assert.equal(await wrapped.balanceOf(bob), shares)
    assert.equal(await stakingPool.sharesOf(wrapped), shares)

    await expect(wrapped.depositEth(bob, { value: 1n })).to.be.revertedWithCustomError(stakingPool, 'DepositTooSmall')
  })

  it('emits the events of ERC-4626 on every path, and rounds each preview against the caller', async () => {
    const run = await staked()
    const { wrapped, alice, bob } = run
    const token = wrapped.connect(alice)
    const shares = await run.stakingPool.getSharesByPooledEth(ETH)
    for (const sent of [() => token.depositEth(bob, { value: ETH }), () => token.deposit(ETH, bob)])
      await expect(sent()).to.emit(wrapped, 'Deposit').withArgs(alice.address, bob.address, ETH, shares)
    await expect(wrapped.connect(bob).redeem(ETH, alice, bob))
      .to.emit(wrapped, 'Withdraw')
      .withArgs(bob.address, alice.address, bob.address, await run.stakingPool.getPooledEthByShares(ETH), ETH)
    assert.equal(await token.previewMint(1n), 2n)
    assert.equal(await token.previewRedeem(1n), 1n)
    assert.equal(await token.previewDeposit(1n), 0n)
    assert.equal(await token.previewWithdraw(1n), 1n)
  })

  it('wraps with a permit, even if someone else sent it first, and accepts permits for wBondETH', async () => {
    const { wrapped, stakingPool, alice, bob } = await staked()
    const spender = String(wrapped.target)
    await stakingPool.connect(alice).approve(wrapped, 0n)

    const shares = await stakingPool.getSharesByPooledEth(ETH)
    const one = await signPermit(stakingPool, { owner: alice, spender, value: ETH })
    await wrapped.connect(alice).depositWithPermit(ETH, alice, one.deadline, one.v, one.r, one.s)

    const two = await signPermit(stakingPool, { owner: alice, spender, value: ETH })
    await stakingPool.connect(bob).permit(alice, spender, ETH, two.deadline, two.v, two.r, two.s)
    await wrapped.connect(alice).depositWithPermit(ETH, alice, two.deadline, two.v, two.r, two.s)
    assert.equal(await wrapped.balanceOf(alice), 2n * shares)

    const own = await signPermit(wrapped, { owner: alice, spender: bob.address, value: ETH })
    await wrapped.permit(alice, bob, ETH, own.deadline, own.v, own.r, own.s)
    await wrapped.connect(bob).redeem(ETH, bob, alice)
    assert.equal(await wrapped.balanceOf(alice), 2n * shares - ETH)
  })
})
