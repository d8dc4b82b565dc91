import assert from 'node:assert/strict'
import { expect } from 'chai'
import { parseEther } from 'ethers'
import { network } from 'hardhat'
import { PoolWithdrawals__factory } from '../../../typechain-types/factories/contracts/pools/PoolWithdrawals__factory.ts'
import { Cdt__factory } from '../../../typechain-types/factories/contracts/tokens/Cdt__factory.ts'
import { at } from '../../support/at.ts'
import { withinGas } from '../../support/contracts/gas-bounds.ts'
import { type PoolLife, startPool } from '../../support/network/pool-life.ts'

const connection = await network.create()
const { loadFixture } = connection.networkHelpers
const ETH = parseEther('1')
const [FULL, HALF] = [10_000, 5_000]
const BAD_SHEETS = 4n
const ALL_FULL = [FULL, FULL, FULL, FULL]

/** A pool of four members that has earned an ETH, a tenth of which is the fee. */
const earning = async () => {
  const life = await startPool(connection)
  life.grow(ETH)
  await life.count()
  return life
}
const load = async () => {
  const life = await loadFixture(earning)
  life.setBalance(life.parameters.poolMax + ETH)
  return life
}
const paidTo = async ({ clusters, payroll }: PoolLife) =>
  Promise.all([...(await clusters.clusterOf(1n))].map(async (member) => (await payroll.payOf(member)).shares))
/** A division, and the share that stays in the slot. */
const about = (actual: bigint, due: bigint) => assert.ok(actual <= due && due - actual <= 2n, `${actual}, expected ${due}`)

describe('Pay sheets', () => {
  it('pay each member its attendance, and the rest goes back to the fee', async () => {
    const life = await load()
    const { payroll, stakingPool, clusters, members, count } = life
    await life.toSheet()
    const { shares, cdt } = await payroll.earned(1n)
    assert.ok(shares > 0n && cdt > 0n)
    const sheet = await life.sheetOf({ attendance: [FULL, HALF, 0, 9_000], signers: [0, 1, 3] })
    await expect(payroll.payBySheet(1n, sheet, await life.proveBalance())).to.emit(payroll, 'SheetPaid')
    const paid = await paidTo(life)
    // One share stays in each slot.
    assert.deepEqual(paid, [shares / 4n - 1n, shares / 8n - 1n, 0n, (shares * 9n) / 40n - 1n])
    assert.equal((await payroll.earned(1n)).shares, 0n)

    // Without any gain, what was given back is the whole fee of the next count.
    await count()
    const { fee } = at((await payroll.queryFilter(payroll.filters.FeeShared())).slice(-1), 0).args
    const returned = shares - paid.reduce((sum, part) => sum + part, 0n)
    assert.ok(returned - fee <= 8n && returned >= fee, `${fee} of ${returned}`)

    const id = at([...(await clusters.clusterOf(1n))], 0)
    const { owner } = at(members, Number(id) - 1)
    const due = await payroll.payOf(id)
    await payroll.claimPay(id)
    await payroll.claimPay(id)
    const token = Cdt__factory.connect(life.addresses.cdt, life.deployer)
    assert.deepEqual([await stakingPool.sharesOf(owner), await token.balanceOf(owner)], [due.shares, due.cdt])
  })

  it('A40 A65 t members of this cluster sign for this pool and period, and are paid for it once', async () => {
    const life = await load()
    const { payroll, deployer } = life
    const errors = await connection.ethers.getContractAt('ClusterSignatures', payroll)
    const early = await life.sheetOf({ attendance: ALL_FULL, until: (await payroll.sheetDue(1n)).dueEpoch - 1n })
    await life.toSheet()
    const balance = await life.proveBalance()
    const send = async (signed: object, signers = [0, 1, 2, 3]) =>
      payroll.connect(deployer).payBySheet(1n, await life.sheetOf({ attendance: ALL_FULL, signers }, signed), balance)
    await expect(payroll.payBySheet(1n, early, balance)).to.be.revertedWithCustomError(payroll, 'SheetNotDue')
    await expect(send({}, [0, 1])).to.be.revertedWithCustomError(errors, 'TooFewSigners')
    const { since } = await payroll.sheetDue(1n)
    for (const signed of [{ poolId: 2 }, { since: since - 1n }, { cluster: `0x${'11'.repeat(32)}` }, { attendance: [FULL, 0, 0, 0] }]) {
      await expect(send(signed)).to.be.revertedWithCustomError(errors, 'InvalidClusterSignature')
    }
    const signed = await life.sheetOf({ attendance: ALL_FULL })
    const unsigned = { ...signed, signatures: signed.signatures.slice(1) }
    await expect(payroll.payBySheet(1n, unsigned, balance)).to.be.revertedWithCustomError(errors, 'InvalidClusterSignature')
    for (const attendance of [
      [FULL, FULL, FULL],
      [...ALL_FULL, FULL],
      [FULL, FULL, FULL, FULL + 1],
    ]) {
      const sheet = await life.sheetOf({ attendance })
      await expect(payroll.payBySheet(1n, sheet, balance)).to.be.revertedWithCustomError(payroll, 'WrongAttendance')
    }
    const late = await life.sheetOf({ attendance: ALL_FULL, until: BigInt(await life.epochNow()) + 2n })
    await expect(payroll.payBySheet(1n, late, balance)).to.be.revertedWithCustomError(payroll, 'StateTooOld')
    const sheet = await life.sheetOf({ attendance: ALL_FULL })
    await payroll.payBySheet(1n, sheet, balance)
    await expect(payroll.payBySheet(1n, sheet, balance)).to.be.revertedWithCustomError(payroll, 'SheetNotDue')
  })

  it('A78 when t members sign nothing in time, each gets half, and not before', async () => {
    const life = await load()
    const { payroll, parameters } = life
    await life.toSheet(parameters.retryWait - 1n)
    await expect(payroll.payHalf(1n, await life.proveBalance())).to.be.revertedWithCustomError(payroll, 'StillSignable')
    await life.toSheet(parameters.retryWait)
    const { shares } = await payroll.earned(1n)
    await payroll.payHalf(1n, await life.proveBalance())
    for (const part of await paidTo(life)) about(part, shares / 8n)
    // The next period begins now: nobody can be paid half for it at once.
    await expect(payroll.payHalf(1n, await life.proveBalance())).to.be.revertedWithCustomError(payroll, 'StillSignable')
  })

  it('A59 an idle pool earns nothing, and a pool in an inactivity leak loses no pay: it waits until the balance grows', async () => {
    const life = await load()
    const { payroll } = life
    const pay = async () => payroll.payBySheet(1n, await life.sheetOf({ attendance: ALL_FULL }), await life.proveBalance())
    await life.toSheet()
    await pay()
    const before = await paidTo(life)
    await life.count()
    await life.toSheet()
    await expect(pay()).to.be.revertedWithCustomError(payroll, 'BalanceNotGrown')
    const waiting = await payroll.earned(1n)
    life.grow(10n ** 9n)
    await pay()
    const after = await paidTo(life)
    about(at(after, 0) - at(before, 0), waiting.shares / 4n)
  })

  it('A59 after an inactivity leak members can send their sheet before anybody has them paid half', async () => {
    const life = await load()
    const { payroll, parameters } = life
    await life.toSheet()
    await payroll.payBySheet(1n, await life.sheetOf({ attendance: ALL_FULL }), await life.proveBalance())
    await life.count()
    await life.toSheet(parameters.retryWait)
    // About what a pool earns in a day: 50 parts per million.
    life.grow((parameters.poolMax + ETH) / 20_000n)
    await expect(payroll.payHalf(1n, await life.proveBalance())).to.be.revertedWithCustomError(payroll, 'BalanceNotGrown')
    life.grow(10n ** 9n)
    await payroll.payHalf.staticCall(1n, await life.proveBalance())
    await payroll.payBySheet(1n, await life.sheetOf({ attendance: ALL_FULL }), await life.proveBalance())
  })

  it('A59 a pool that had to give back ETH is paid all the same', async () => {
    const life = await load()
    const { payroll, withdrawalQueue, staker } = life
    await life.toSheet()
    await payroll.payBySheet(1n, await life.sheetOf({ attendance: ALL_FULL }), await life.proveBalance())
    await withdrawalQueue.connect(staker).requestWithdrawal(parseEther('290'))
    await life.askForEther()
    life.grow(-parseEther('50'))
    await life.toSheet()
    await payroll.payBySheet(1n, await life.sheetOf({ attendance: ALL_FULL }), await life.proveBalance())
  })

  it('A59 a pool is paid when the beacon chain paid stakers later than it had announced', async () => {
    const life = await load()
    const { payroll, withdrawalQueue, staker } = life
    const pay = async () => payroll.payBySheet(1n, await life.sheetOf({ attendance: ALL_FULL }), await life.proveBalance())
    const withdrawals = PoolWithdrawals__factory.connect(life.addresses.poolWithdrawals, staker)
    await life.toEpoch((await payroll.sheetDue(1n)).dueEpoch - 5n)
    await withdrawalQueue.connect(staker).requestWithdrawal((await life.stakingPool.freeEther()) + parseEther('50'))
    await life.askForEther()
    const { amount, epoch } = await withdrawals.asked(1n)
    await life.toEpoch(epoch + 2n)
    const timestamp = BigInt(await life.networkHelpers.time.latest())
    const pendingWithdrawals = [{ validatorIndex: 0, amount, withdrawableEpoch: Number(epoch) + 3 }]
    const { state, pendingWithdrawal } = await life.proveState({ validators: [], balances: [], pendingWithdrawals }, timestamp)
    await withdrawals.showWithdrawal(1n, timestamp, state, pendingWithdrawal(0))
    await life.toSheet()
    await pay()
    // Eight are paid in a block. Somebody has made many small requests before.
    life.grow(-parseEther('50'))
    await life.toSheet()
    await pay()
  })

  it('A63 A78 a member below one half on two long sheets in a row is named, not charged; one bad sheet costs no seat', async () => {
    const life = await load()
    const { payroll, clusters, producers } = life
    const [first, second] = [...(await clusters.clusterOf(1n))]
    const pay = async (attendance: readonly number[]) => {
      life.grow(ETH)
      await life.toSheet()
      return payroll.payBySheet(1n, await life.sheetOf({ attendance }), await life.proveBalance())
    }
    await pay([HALF - 1, HALF, FULL, FULL])
    await pay([FULL, HALF - 1, FULL, FULL])
    await pay([HALF - 1, HALF, FULL, FULL])
    assert.equal((await clusters.queryFilter(clusters.filters.MemberNamed())).length, 0)
    await expect(pay([0, HALF, FULL, FULL]))
      .to.emit(clusters, 'MemberNamed')
      .withArgs(1n, first, BAD_SHEETS)
    assert.equal((await clusters.cluster(1n)).out, 1n)
    assert.equal((await producers.queryFilter(producers.filters.BondCharged())).length, 0)
    assert.notEqual(second, first)
  })

  it('A27 after the end of the network nobody’s ETH is stuck in pay that no sheet has released', async () => {
    const life = await load()
    const { payroll, stakingPool, windDown, toEpoch, epochNow, parameters } = life
    await expect(payroll.burnUnpaid([1n])).to.be.revertedWithCustomError(stakingPool, 'NotWoundDown')
    await life.toSheet()
    await payroll.payBySheet(1n, await life.sheetOf({ attendance: [FULL, FULL, 0, 0] }), await life.proveBalance())
    life.grow(ETH)
    await life.count()
    await toEpoch(BigInt(await epochNow()) + parameters.windDownAfter + 1n)
    await windDown.declare()
    const { shares: upkeep } = await payroll.upkeepOf(life.deployer, 10n)
    const promised = (await paidTo(life)).reduce((sum, part) => sum + part, upkeep)
    const [held, total] = [await stakingPool.sharesOf(payroll), await stakingPool.totalShares()]
    assert.ok(held > promised + ETH / 20n)
    await payroll.burnUnpaid([])
    await payroll.burnUnpaid([1n])
    assert.equal(await payroll.burnUnpaid.staticCall([1n]), 0n)
    const left = await stakingPool.sharesOf(payroll)
    assert.ok(left >= promised && left - promised <= 8n, `${left} left for ${promised}`)
    assert.equal(total - (await stakingPool.totalShares()), held - left)
    for (const member of await life.clusters.clusterOf(1n)) await payroll.claimPay(member)
    await payroll.claimUpkeep([])
  })

  it('give what nobody can sign for any more back to the fee, when a pool has closed before its sheet came', async () => {
    const life = await load()
    const { payroll, pools, as, addresses, count } = life
    await expect(payroll.sheetDue(2n)).to.be.revertedWithCustomError(payroll, 'NothingEarned').withArgs(2n)
    await expect(payroll.returnPay(1n)).to.be.revertedWithCustomError(payroll, 'HasMembers').withArgs(1n)
    await life.toSheet()
    const { shares } = await payroll.earned(1n)
    assert.ok(shares > 0n)
    await pools.connect(await as(addresses.counts)).close(1n)
    await expect(payroll.returnPay(1n)).to.emit(payroll, 'PayReturned').withArgs(1n, shares)
    assert.equal((await payroll.earned(1n)).shares, 0n)
    // The next count, without any gain, shares it out again.
    await count()
    const { fee } = at((await payroll.queryFilter(payroll.filters.FeeShared())).slice(-1), 0).args
    assert.equal(fee, shares)
  })

  it('are due for the last time when the pool ends, and pay what it earned once', async () => {
    const life = await load()
    const { payroll, toEpoch, epochNow, parameters } = life
    const pay = async () => {
      life.grow(ETH)
      return payroll.payBySheet(1n, await life.sheetOf({ attendance: ALL_FULL }), await life.proveBalance())
    }
    const { since, dueEpoch } = await payroll.sheetDue(1n)
    await toEpoch(dueEpoch + parameters.payPeriod / 2n)
    const ended = BigInt(await epochNow())
    await life.report({ exitEpoch: Number(ended), withdrawableEpoch: Number(ended) + 100 })
    await toEpoch(ended + parameters.payPeriod)
    const { shares } = await payroll.earned(1n)
    await pay()
    for (const part of await paidTo(life)) about(part, shares / 4n)
    assert.ok(since < dueEpoch && dueEpoch < ended)
    assert.deepEqual([...(await payroll.sheetDue(1n))], [dueEpoch, ended])
    await expect(pay()).to.be.revertedWithCustomError(payroll, 'NothingEarned').withArgs(1n)
  })

  it('A78 that are short name nobody: a bad day is no bad month', async () => {
    const life = await load()
    const { payroll, clusters, epochNow, toEpoch } = life
    const pay = async () => {
      life.grow(ETH)
      return payroll.payBySheet(1n, await life.sheetOf({ attendance: [0, FULL, FULL, FULL] }), await life.proveBalance())
    }
    await life.toSheet()
    await pay()
    await life.count()
    await life.report({ exitEpoch: await epochNow(), withdrawableEpoch: (await epochNow()) + 100 })
    await toEpoch((await epochNow()) + 2)
    await pay()
    assert.equal((await clusters.queryFilter(clusters.filters.MemberNamed())).length, 0)
  })

  it('are due when a rotation begins, so that the members that worked are paid before others take over', async () => {
    const { payroll, clusters, toEpoch, draw, parameters } = await startPool(connection, { rotationPeriod: 20n })
    const { since, dueEpoch } = await payroll.sheetDue(1n)
    assert.equal(dueEpoch, since + parameters.payPeriod)
    await toEpoch((await clusters.cluster(1n)).wholeSince + parameters.rotationPeriod)
    await clusters.requestDraw(1n)
    await draw(`0x${'02'.repeat(32)}`)
    const { since: begun } = await clusters.ceremonyOf(1n)
    assert.ok(begun < dueEpoch)
    assert.deepEqual([...(await payroll.sheetDue(1n))], [since, begun])
  })

  it('cost at most 450,000 gas for 16 members', async () => {
    const life = await startPool(await network.create(), { clusterSize: 16n, minProducers: 16n })
    const attendance = life.everybody.map(() => 9_900)
    const costs = []
    for (let sheet = 0; sheet < 2; sheet++) {
      life.grow(ETH)
      await life.count()
      await life.toSheet()
      const signed = await life.sheetOf({ attendance, signers: life.everybody.slice(0, 11) })
      const sent = await (await life.payroll.payBySheet(1n, signed, await life.proveBalance())).wait()
      costs.push(sent?.gasUsed)
    }
    console.log(`      the first sheet of 16 new producers: ${costs[0]}, a later one: ${costs[1]}`)
    withinGas(costs[1], 450_000n, 'a pay sheet')
  })
})
