import assert from 'node:assert/strict'
import { expect } from 'chai'
import { CdtStakingModel } from '#test/support/contracts/cdt-staking-model.ts'
import { signPermit } from '#test/support/contracts/permit.ts'
import { DAY } from '#test/support/ethereum/beacon-rules.ts'
import { assertReverts, ETH } from '#test/support/network/checks.ts'
import { noPools } from '#test/support/network/fixtures.ts'
import { getEvents } from '#test/support/network/network.ts'
import { createBigIntRandom } from '#test/support/randomness.ts'

const CDT = ETH
const MIN_LOCK = 7
const STAKERS = ['alice', 'bob', 'carol'] as const

/** Returns stakers with CDT, which the payroll alone can create. Days count from now. */
async function staked({ each = 10n ** 6n * CDT } = {}) {
  const net = await noPools()
  const { cdt, ethereum } = net
  const accounts = { alice: net.staker, bob: net.thief, carol: net.stranger }
  const minter = await net.as(net.payroll)

  for (const account of Object.values(accounts)) {
    await cdt.connect(minter).mint(account, each)
    await cdt.connect(account).approve(net.cdtStaking, 2n ** 256n - 1n)
  }

  const start = ethereum.now + 36
  const getSlotTime = (day: number) => start + day * DAY
  /** Makes blocks until a day begins in so many more slots. */
  const toDay = (day: number, slots = 1) => ethereum.mine((getSlotTime(day) - ethereum.genesisTime) / 12 - slots)
  await toDay(0)
  return { ...net, ...accounts, getSlotTime, toDay }
}

type FuzzRun = Awaited<ReturnType<typeof staked>>

/** Proves the balances a gain, at the start of a day or now. Returns the bETH shares that lockers of CDT got. */
async function pay(run: FuzzRun, gain: bigint, day?: number): Promise<bigint> {
  const { stakingPool, cdtStaking } = run
  const before = await stakingPool.sharesOf(cdtStaking)
  await run.addRewards(gain)
  if (day !== undefined) await run.toDay(day, 2)
  await run.proveBalances()
  return (await stakingPool.sharesOf(cdtStaking)) - before
}

const earned = async ({ cdtStaking }: FuzzRun, id: number) => (await cdtStaking.position(id)).earned
/** Pay is rounded down, by no more than a share a payment. */
const about = (actual: bigint, due: bigint, payments = 1n) =>
  assert.ok(actual <= due && due - actual <= payments, `${actual} of ${due}`)

describe('Locked CDT', () => {
  it('shares a payment by amount × time', async () => {
    const run = await staked()
    const { cdtStaking, alice, bob } = run
    await cdtStaking.connect(alice).lock(10n * CDT)
    await run.toDay(6)
    await cdtStaking.connect(bob).lock(30n * CDT)

    const shares = await pay(run, ETH, 10)
    // 40 of 3 million CDT are locked.
    about(shares, ((ETH / 50n) * 40n) / 3_000_000n)
    // 10 × 10 days to 30 × 4.
    about(await earned(run, 1), (shares * 10n) / 22n)
    about(await earned(run, 2), (shares * 12n) / 22n)
  })

  it('A30 locking around a payment earns next to nothing of it', async () => {
    const run = await staked()
    const { cdtStaking, stakingPool, alice, bob } = run
    await cdtStaking.connect(alice).lock(100n * CDT)
    // The attacker locks a thousand times as much, two slots before a payment.
    await run.toDay(100, 3)
    await cdtStaking.connect(bob).lock(100_000n * CDT)

    const first = await pay(run, ETH)
    const coinSeconds = 100n * 100n * BigInt(DAY) + 100_000n * 24n
    assert.equal(await cdtStaking.coinSeconds(), coinSeconds * CDT)

    about(await earned(run, 2), (first * 100_000n * 24n) / coinSeconds)
    await expect(cdtStaking.connect(bob).unlock(2, CDT)).to.be.revertedWithCustomError(cdtStaking, 'StillLocked')
    assert.ok((await stakingPool.sharesOf(cdtStaking)) >= (await earned(run, 1)) + (await earned(run, 2)))
  })

  it('A66 while nobody has locked CDT, pools get that part: the first locker finds no hoard', async () => {
    const run = await staked()
    const { cdtStaking, alice } = run
    assert.equal(await pay(run, 100n * ETH, 100), 0n)

    await cdtStaking.connect(alice).lock(CDT)

    const shares = await pay(run, ETH, 101)
    assert.ok(shares > 0n && shares <= ETH / 50n, `${shares}`)

    about(await earned(run, 1), shares)
  })

  it('pays once, alone or with the CDT, and a part may leave', async () => {
    const run = await staked()
    const { cdtStaking, cdt, stakingPool, alice } = run
    const token = cdtStaking.connect(alice)
    await token.lock(10n * CDT)

    const first = await pay(run, ETH, 2)
    const before = await stakingPool.sharesOf(alice)
    await token.claim(1)
    about((await stakingPool.sharesOf(alice)) - before, first)
    await token.claim(1)
    about((await stakingPool.sharesOf(alice)) - before, first)

    const second = await pay(run, ETH, MIN_LOCK)
    await expect(token.unlock(1, 10n * CDT + 1n)).to.be.revertedWithCustomError(cdtStaking, 'AmountTooLarge')
    await expect(token.unlock(1, 9n * CDT + 1n)).to.be.revertedWithCustomError(cdtStaking, 'LockTooSmall')
    await token.unlock(1, 4n * CDT)
    about((await stakingPool.sharesOf(alice)) - before, first + second, 3n)
    assert.equal(await cdt.balanceOf(alice), 10n ** 6n * CDT - 6n * CDT)

    const { amount, start } = await cdtStaking.position(1)
    assert.equal(amount, 6n * CDT)
    assert.deepEqual(start, BigInt(run.getSlotTime(0)))

    await token.unlock(1, 6n * CDT)
    assert.equal(await cdtStaking.coinSeconds(), 0n)
  })

  it('unlocks from the time that position() names, down to the smallest lock, and announces each step', async () => {
    const run = await staked()
    const { cdtStaking, stakingPool, alice } = run
    const token = cdtStaking.connect(alice)
    await expect(token.lock(3n * CDT))
      .to.emit(cdtStaking, 'Locked')
      .withArgs(1n, alice.address, 3n * CDT)
    await expect(token.claim(1)).not.to.emit(cdtStaking, 'Claimed')

    const unlockableAt = BigInt(run.getSlotTime(MIN_LOCK))
    assert.deepEqual((await token.position(1)).unlockableAt, unlockableAt)
    assert.equal((await token.position(2)).unlockableAt, 0n)

    await run.addRewards(ETH)

    const [{ shares } = assert.fail()] = await getEvents(run.proveBalances(), cdtStaking, 'FeeShared')
    assert.equal(shares, await stakingPool.sharesOf(cdtStaking))

    const due = await earned(run, 1)
    await run.toDay(MIN_LOCK, 2)
    await assertReverts(token.unlock(1, CDT), 'StillLocked', 1, unlockableAt)

    const sent = await token.unlock(1, 2n * CDT)
    await expect(sent)
      .to.emit(cdtStaking, 'Unlocked')
      .withArgs(1n, alice.address, 2n * CDT)
    await expect(sent).to.emit(cdtStaking, 'Claimed').withArgs(1n, alice.address, due)
    await assertReverts(token.unlock(1, CDT - 1n), 'LockTooSmall', CDT, 1)
  })

  it('refuses dust, and callers that do not own a position or pay the fee', async () => {
    const { cdtStaking, cdt, alice, bob } = await staked()

    const refused = async (call: () => Promise<unknown>, error: string) => {
      await expect(call()).to.be.revertedWithCustomError(cdtStaking, error)
    }

    await refused(() => cdtStaking.connect(alice).lock(CDT - 1n), 'LockTooSmall')
    await cdtStaking.connect(alice).lock(CDT)

    for (const id of [0, 1, 2]) {
      await refused(() => cdtStaking.connect(bob).claim(id), 'NotPositionOwner')
      await refused(() => cdtStaking.connect(bob).unlock(id, 1n), 'NotPositionOwner')
    }

    await refused(() => cdtStaking.connect(alice).receiveFee(), 'Unauthorized')
    await refused(() => cdt.connect(alice).mint(alice, 1n), 'Unauthorized')
  })

  it('locks with a permit, though somebody else sent it first', async () => {
    const { cdt, cdtStaking, alice, bob } = await staked()
    await cdt.connect(alice).approve(cdtStaking, 0n)

    const spender = String(cdtStaking.target)
    const one = await signPermit(cdt, { owner: alice, spender, value: CDT })
    await cdtStaking.connect(alice).lockWithPermit(CDT, one.deadline, one.v, one.r, one.s)

    const two = await signPermit(cdt, { owner: alice, spender, value: 2n * CDT })
    await cdt.connect(bob).permit(alice, spender, 2n * CDT, two.deadline, two.v, two.r, two.s)
    await cdtStaking.connect(alice).lockWithPermit(2n * CDT, two.deadline, two.v, two.r, two.s)
    assert.deepEqual([...(await cdtStaking.positionsOf(alice, 0, 10))], [1n, 2n])
    assert.deepEqual([...(await cdtStaking.positionsOf(alice, 1, 10))], [2n])
    assert.deepEqual([...(await cdtStaking.positionsOf(alice, 5, 10))], [])
  })

  it('A36 the largest payment against the least lock overflows nothing', async () => {
    // This CDT is the whole supply, so it gets the lockers' full part.
    const run = await staked({ each: 0n })
    const { cdt, cdtStaking, bob } = run
    await cdt.connect(await run.as(run.payroll)).mint(bob, CDT)
    await cdtStaking.connect(bob).lock(CDT)

    for (const day of [1, 2, 3]) {
      const shares = await pay(run, 2n ** 86n, day)
      assert.ok(shares > 2n ** 80n, `${shares}`)
    }

    await cdtStaking.connect(bob).claim(1)
  })

  it('A09 A30 does what a model does that divides each payment at once', async () => {
    const run = await staked()
    const { cdtStaking, stakingPool } = run
    const random = createBigIntRandom(7n * 0x9e3779b97f4a7c15n)
    const model = new CdtStakingModel()
    let day = 0

    for (let i = 0; i < 70; i++) {
      day += 1 + Number(random(random(4n) === 0n ? BigInt(MIN_LOCK) : 2n))

      const time = run.getSlotTime(day)
      const roll = Number(random(10n))
      const open = model.positions.filter(({ amount }) => amount > 0n)
      const picked = open[Number(random(BigInt(Math.max(open.length, 1))))]
      const isPayment = roll >= 3 && roll < 6 && picked !== undefined
      if (!isPayment) await run.toDay(day)

      if (roll < 3 || picked === undefined) {
        const account = STAKERS[Number(random(3n))] ?? 'alice'
        const amount = CDT + random(1_000n * CDT)
        await cdtStaking.connect(run[account]).lock(amount)
        model.lock(account, amount, time)
      } else if (roll < 6) {
        model.pay(await pay(run, ETH / 1_000n + random(ETH), day), time)
      } else if (roll < 8) {
        await cdtStaking.connect(run[picked.owner]).claim(picked.id)
        model.claim(picked.id)
      } else if (time - picked.start >= MIN_LOCK * DAY) {
        const amount = random(2n) === 0n || picked.amount < 2n * CDT ? picked.amount : random(picked.amount - CDT)
        await cdtStaking.connect(run[picked.owner]).unlock(picked.id, amount)
        model.unlock(picked.id, amount)
      }

      if (i % 5 !== 4) continue

      let sum = 0n

      for (const { id, amount } of model.positions) {
        const { earned: actual, amount: locked } = await cdtStaking.position(id)
        assert.equal(locked, amount)

        sum += actual

        const { low, high } = model.getEarned(id)
        assert.ok(actual >= low && actual <= high, `step ${i}, position ${id}: ${actual} is not in ${low} … ${high}`)
      }

      assert.ok(sum <= (await stakingPool.sharesOf(cdtStaking)), `step ${i}: owes ${sum}`)
    }

    assert.ok(
      model.payments > 12 && model.positions.length > 12,
      `${model.payments} payments, ${model.positions.length} positions`,
    )
  })
})
