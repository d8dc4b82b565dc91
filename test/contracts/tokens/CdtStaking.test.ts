import assert from 'node:assert/strict'
import { expect } from 'chai'
import { parseEther } from 'ethers'
import { CdtStakingModel } from '../../support/contracts/cdt-staking-model.ts'
import { signPermit } from '../../support/contracts/permit.ts'
import { SECONDS_PER_EPOCH } from '../../support/network/money.ts'
import { type MoneyLife, moneyLife } from '../../support/network/money-life.ts'
import { randomFrom } from '../../support/randomness.ts'

const CDT = parseEther('1')
const ETH = parseEther('1')
const MIN_LOCK = 8
const STAKERS = ['alice', 'bob', 'carol'] as const

/** Stakers with CDT, which the payroll alone can create. */
async function staked(): Promise<MoneyLife> {
  const life = await moneyLife({ cdtMinLock: BigInt(MIN_LOCK) })
  const { cdt, payroll, connection, send } = life
  await connection.networkHelpers.impersonateAccount(String(payroll.target))
  await connection.networkHelpers.setBalance(String(payroll.target), ETH)
  const minter = await connection.ethers.getSigner(String(payroll.target))
  for (const who of STAKERS) {
    await send(() => cdt.connect(minter).mint(life[who], 10n ** 6n * CDT))
    await send(() => cdt.connect(life[who]).approve(life.cdtStaking, 2n ** 256n - 1n))
  }
  await life.deposit(life.alice, 1_000n * ETH)
  return life
}

/** Counts a gain. Returns the bETH shares that lockers of CDT got. */
async function pay({ money, count, stakingPool, cdtStaking }: MoneyLife, gain: bigint): Promise<bigint> {
  const before = await stakingPool.sharesOf(cdtStaking)
  await money.give(gain)
  await count()
  return (await stakingPool.sharesOf(cdtStaking)) - before
}

const earned = async ({ cdtStaking }: MoneyLife, id: number) => (await cdtStaking.position(id)).earned
/** Pay is rounded down, by no more than a share a payment. */
const about = (actual: bigint, due: bigint, payments = 1n) => assert.ok(actual <= due && due - actual <= payments, `${actual} of ${due}`)

describe('Locked CDT', function () {
  this.timeout(600_000)

  it('shares a payment by amount × time', async () => {
    const life = await staked()
    const { cdtStaking, money, send, alice, bob } = life
    await send(() => cdtStaking.connect(alice).lock(10n * CDT))
    money.toEpoch(6)
    await send(() => cdtStaking.connect(bob).lock(30n * CDT))
    money.toEpoch(10)
    const shares = await pay(life, ETH)
    about(shares, ETH / 50n)
    // 10 × 10 epochs to 30 × 4.
    about(await earned(life, 1), (shares * 10n) / 22n)
    about(await earned(life, 2), (shares * 12n) / 22n)
  })

  it('A30 locking around a payment earns nothing of it, and next to nothing of the next', async () => {
    const life = await staked()
    const { cdtStaking, stakingPool, money, send, alice, bob, carol } = life
    await send(() => cdtStaking.connect(alice).lock(100n * CDT))
    money.toEpoch(1_000)
    await pay(life, ETH)
    const honest = await earned(life, 1)
    // One attacker locks a thousand times as much right after a payment, another in the block of the next.
    await send(() => cdtStaking.connect(bob).lock(100_000n * CDT))
    money.toEpoch(1_001)
    await send(() => cdtStaking.connect(carol).lock(1_000_000n * CDT))
    const shares = await pay(life, ETH)
    assert.equal(await earned(life, 3), 0n)
    assert.equal(await cdtStaking.coinSeconds(), (100n * 1_001n + 100_000n) * BigInt(SECONDS_PER_EPOCH) * CDT)
    about(await earned(life, 2), (shares * 100_000n) / (100n * 1_001n + 100_000n))
    about((await earned(life, 1)) - honest, (shares * 100_100n) / 200_100n + 1n, 2n)
    await money.next()
    await expect(cdtStaking.connect(bob).unlock(2, CDT)).to.be.revertedWithCustomError(cdtStaking, 'StillLocked')
    assert.ok((await stakingPool.sharesOf(cdtStaking)) >= honest + shares)
  })

  it('A66 while nobody has locked CDT, pools get that part: the first locker finds no hoard', async () => {
    const life = await staked()
    const { cdtStaking, money, send, alice } = life
    money.toEpoch(100)
    assert.equal(await pay(life, 100n * ETH), 0n)
    await send(() => cdtStaking.connect(alice).lock(CDT))
    // In the block of the lock there is nothing yet to divide by.
    assert.equal(await pay(life, ETH), 0n)
    money.toEpoch(101)
    const shares = await pay(life, ETH)
    assert.ok(shares > 0n && shares <= ETH / 50n, `${shares}`)
    about(await earned(life, 1), shares)
  })

  it('pays once, alone or with the CDT, and a part may leave', async () => {
    const life = await staked()
    const { cdtStaking, cdt, stakingPool, money, send, alice } = life
    const token = cdtStaking.connect(alice)
    await send(() => token.lock(10n * CDT))
    money.toEpoch(2)
    const first = await pay(life, ETH)
    const before = await stakingPool.sharesOf(alice)
    await send(() => token.claim(1))
    about((await stakingPool.sharesOf(alice)) - before, first)
    await send(() => token.claim(1))
    about((await stakingPool.sharesOf(alice)) - before, first)
    money.toEpoch(MIN_LOCK)
    const second = await pay(life, ETH)
    await money.next()
    await expect(token.unlock(1, 10n * CDT + 1n)).to.be.revertedWithCustomError(cdtStaking, 'AmountTooLarge')
    await money.next()
    await expect(token.unlock(1, 9n * CDT + 1n)).to.be.revertedWithCustomError(cdtStaking, 'LockTooSmall')
    await send(() => token.unlock(1, 4n * CDT))
    about((await stakingPool.sharesOf(alice)) - before, first + second, 3n)
    assert.equal(await cdt.balanceOf(alice), 10n ** 6n * CDT - 6n * CDT)
    const { amount, start } = await cdtStaking.position(1)
    assert.deepEqual([amount, start], [6n * CDT, BigInt(money.timeOf(0))])
    await send(() => token.unlock(1, 6n * CDT))
    assert.equal(await cdtStaking.coinSeconds(), 0n)
  })

  it('refuses dust, and callers that do not own a position or pay the fee', async () => {
    const { cdtStaking, cdt, money, send, alice, bob } = await staked()
    const refused = async (call: () => Promise<unknown>, error: string) => {
      await money.next()
      await expect(call()).to.be.revertedWithCustomError(cdtStaking, error)
    }
    await refused(() => cdtStaking.connect(alice).lock(CDT - 1n), 'LockTooSmall')
    await send(() => cdtStaking.connect(alice).lock(CDT))
    for (const id of [0, 1, 2]) {
      await refused(() => cdtStaking.connect(bob).claim(id), 'NotPositionOwner')
      await refused(() => cdtStaking.connect(bob).unlock(id, 1n), 'NotPositionOwner')
    }
    await refused(() => cdtStaking.connect(alice).receiveFee(), 'NotAllowed')
    await refused(() => cdt.connect(alice).mint(alice, 1n), 'NotAllowed')
  })

  it('locks with a permit, though somebody else sent it first', async () => {
    const { cdt, cdtStaking, send, alice, bob } = await staked()
    await send(() => cdt.connect(alice).approve(cdtStaking, 0n))
    const spender = String(cdtStaking.target)
    const one = await signPermit(cdt, { owner: alice, spender, value: CDT })
    await send(() => cdtStaking.connect(alice).lockWithPermit(CDT, one.deadline, one.v, one.r, one.s))
    const two = await signPermit(cdt, { owner: alice, spender, value: 2n * CDT })
    await send(() => cdt.connect(bob).permit(alice, spender, 2n * CDT, two.deadline, two.v, two.r, two.s))
    await send(() => cdtStaking.connect(alice).lockWithPermit(2n * CDT, two.deadline, two.v, two.r, two.s))
    assert.deepEqual([...(await cdtStaking.positionsOf(alice, 0, 10))], [1n, 2n])
    assert.deepEqual([...(await cdtStaking.positionsOf(alice, 1, 10))], [2n])
    assert.deepEqual([...(await cdtStaking.positionsOf(alice, 5, 10))], [])
  })

  it('A36 the largest payment against the least lock overflows nothing', async () => {
    const life = await staked()
    const { cdtStaking, money, send, alice, bob } = life
    await life.connection.networkHelpers.setBalance(alice.address, 2n ** 88n)
    await life.deposit(alice, 2n ** 87n)
    await send(() => cdtStaking.connect(bob).lock(CDT))
    for (const epoch of [1, 2, 3]) {
      money.toEpoch(epoch)
      const shares = await pay(life, 2n ** 86n)
      assert.ok(shares > 2n ** 80n, `${shares}`)
    }
    await send(() => cdtStaking.connect(bob).claim(1))
  })

  it('A09 A30 does what a model does that divides each payment at once', async () => {
    const life = await staked()
    const { cdtStaking, stakingPool, money, send } = life
    const random = randomFrom(7n * 0x9e3779b97f4a7c15n)
    const model = new CdtStakingModel()
    let epoch = 0
    for (let i = 0; i < 100; i++) {
      epoch += 1 + Number(random(random(4n) === 0n ? BigInt(MIN_LOCK) : 2n))
      money.toEpoch(epoch)
      const time = money.timeOf(epoch)
      const roll = Number(random(10n))
      const open = model.positions.filter(({ amount }) => amount > 0n)
      const picked = open[Number(random(BigInt(Math.max(open.length, 1))))]
      if (roll < 3 || picked === undefined) {
        const who = STAKERS[Number(random(3n))] ?? 'alice'
        const amount = CDT + random(1_000n * CDT)
        await send(() => cdtStaking.connect(life[who]).lock(amount))
        model.lock(who, amount, time)
      } else if (roll < 6) {
        model.pay(await pay(life, ETH / 1_000n + random(ETH)), time)
      } else if (roll < 8) {
        await send(() => cdtStaking.connect(life[picked.owner]).claim(picked.id))
        model.claim(picked.id)
      } else if (time - picked.start >= MIN_LOCK * SECONDS_PER_EPOCH) {
        const amount = random(2n) === 0n || picked.amount < 2n * CDT ? picked.amount : random(picked.amount - CDT)
        await send(() => cdtStaking.connect(life[picked.owner]).unlock(picked.id, amount))
        model.unlock(picked.id, amount)
      }
      if (i % 5 !== 4) continue
      let sum = 0n
      for (const { id, amount } of model.positions) {
        const { earned: actual, amount: locked } = await cdtStaking.position(id)
        assert.equal(locked, amount)
        sum += actual
        const { low, high } = model.earnedBy(id)
        assert.ok(actual >= low && actual <= high, `step ${i}, position ${id}: ${actual} is not in ${low} … ${high}`)
      }
      assert.ok(sum <= (await stakingPool.sharesOf(cdtStaking)), `step ${i}: owes ${sum}`)
    }
    assert.ok(model.payments > 20 && model.positions.length > 20, `${model.payments} payments, ${model.positions.length} positions`)
  })
})
