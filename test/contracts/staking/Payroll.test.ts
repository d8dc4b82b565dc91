import assert from 'node:assert/strict'
import { expect } from 'chai'
import { parseEther, type Signer } from 'ethers'
import { network } from 'hardhat'
import { at } from '#test/support/at.ts'
import {
  getEvents,
  type Network,
  NO_BALANCE,
  NO_PARTICIPATION,
  NO_QUEUE,
  SMALL,
  startNetwork,
} from '#test/support/network/network.ts'
import { createBigIntRandom } from '#test/support/randomness.ts'
import { Payroll__factory } from '#typechain/index.ts'

const ETH = parseEther('1')
const DAY = 86_400
/** Parts of a balance proof beside its pools, and of a draw. */
const FIXED = 28n
const DRAW = 30n

describe('The payroll', () => {
  let net: Network
  let restore: () => Promise<void>
  /** Two pools of 480 ETH and one of 160 earn. Only execution rewards are gains. */
  before(async () => {
    net = await startNetwork(await network.create(), {
      parameters: { ...SMALL, term: 450n },
      rules: { ...NO_QUEUE, reward: 0 },
    })
    await net.launch({ pools: 2, producers: 20, isActive: false })
    await net.stake(160n * ETH)
    await net.activate([1, 2, ...(await net.makePools())])
    restore = await net.save()
  })
  beforeEach(() => restore())

  const getEvent = async (sent: Parameters<typeof getEvents>[0], name: string) =>
    (await getEvents(sent, net.payroll, name))[0]
  const earned = async (poolId: number) => (await net.payroll.earned(poolId)).shares
  const getUpkeep = async (helper: Signer) => (await net.payroll.claimableUpkeep(helper, 64)).shares

  /** Proves the balances a gain. Returns how its fee was shared. */
  async function gain(amount: bigint) {
    await net.addRewards(amount)
    return at(await getEvents(net.proveBalances(), net.payroll, 'FeeShared'), 0)
  }

  /** Distributes a fee (shares) as a balance proof of 40 parts would. Returns the pools' shares and a part's price. */
  async function distribute(snapshotId: bigint, timestamp: bigint, fee: bigint) {
    await net.stakingPool.connect(net.staker).transferShares(net.payroll, fee)

    const proof = { snapshotId, timestamp, prover: net.stranger, proven: 2, provenBefore: 10 }
    const sent = await net.payroll.connect(await net.as(net.accounting)).distributeFee(proof)
    return [(await getEvent(sent, 'FeeShared'))?.pools, (await getEvent(sent, 'BalanceProofPaid'))?.price]
  }

  it('shares the commission among the pools with an index, by their ETH, until they stop', async () => {
    await net.stake(480n * ETH)
    await net.makePools()

    const { fee, lockers, pools } = await gain(10n * ETH)
    assert.equal(fee, ETH)
    assert.equal(lockers, 0n)

    expect(pools).to.be.closeTo((ETH * 9n) / 10n, 10n ** 7n)
    assert.deepEqual(await Promise.all([1, 2, 3, 4].map(earned)), [
      (pools * 3n) / 7n,
      (pools * 3n) / 7n,
      pools / 7n,
      0n,
    ])

    net.beacon.slash((await net.getValidator(1)).publicKey)
    await net.wait({ epochs: 1 })
    await net.report(1)
    assert.equal(await net.payroll.earningEther(), 640n * ETH)

    const second = await gain(10n * ETH)
    assert.equal(await earned(1), 0n)
    assert.equal(await earned(3), pools / 7n + second.pools / 4n)
  })

  it('weighs a pool by its balance at the start of each term', async () => {
    ;(await net.getValidator(3)).balance += 40e9
    await net.advance({ days: 2 })
    assert.equal(await net.payroll.earningEther(), 1_120n * ETH)

    await net.rotate(3)
    assert.equal(await net.payroll.earningEther(), 1_160n * ETH)
  })

  it('rounds the weight of a pool down to a thousandth of an ETH', async () => {
    await net.payroll.connect(await net.as(net.pools)).start(4, 480e9 - 1)
    assert.equal(await net.payroll.earningEther(), 1_600n * ETH - ETH / 1_000n)
  })

  it('gives a fifth of the fee to lockers of CDT, if there are any', async () => {
    await net.cdt.connect(await net.as(net.payroll)).mint(net.stranger, ETH)
    await net.cdt.connect(net.stranger).approve(net.cdtStaking, ETH)
    await net.cdtStaking.connect(net.stranger).lock(ETH)
    await net.wait({ days: 1 })

    const { fee, lockers, pools } = await gain(10n * ETH)
    assert.equal(lockers, fee / 5n)
    assert.equal(await net.stakingPool.sharesOf(net.cdtStaking), fee / 5n)

    // A tenth is set aside for upkeep.
    expect(pools).to.be.closeTo((fee * 7n) / 10n, 10n ** 7n)
    assert.equal((await gain(0n)).fee, 0n)
  })

  it('A66 a pool gets no more CDT than if there were `nominalPools` full ones', async () => {
    const before = (await net.payroll.earned(1)).cdt
    const since = net.ethereum.now
    await net.wait({ days: 1 })

    const expected =
      (net.parameters.cdtEmission * BigInt(net.ethereum.now - since)) / BigInt(365 * DAY) / net.parameters.nominalPools
    expect((await net.payroll.earned(1)).cdt - before).to.be.closeTo(expected, 10n ** 6n)
  })

  it('raises the price of a balance proof from a day after the last auction, for a day, to all that was set aside before it', async () => {
    await net.wait({ days: 2 })
    await gain(100n * ETH)

    const counted = await net.stakingPool.lastProofAt()
    const prices = await Promise.all([1, 1.5, 2, 9].map((days) => net.payroll.priceAt(counted + BigInt(days * DAY), 3)))
    const parts = FIXED + 3n
    assert.deepEqual(prices, [0n, ETH / 2n / parts, ETH / parts, ETH / parts])

    await net.wait({ days: 1.5 })
    await net.addRewards(500n * ETH)

    const price = await net.payroll.priceAt(net.ethereum.now + 12, 3)
    const paid = await getEvent(net.proveBalances(net.stranger), 'BalanceProofPaid')
    assert.deepEqual(paid?.price, price)
    assert.deepEqual(paid?.parts, parts)
    for (let i = 0; i < 2; i++) await net.payroll.connect(net.stranger).claimUpkeep([])
    assert.equal(await net.stakingPool.sharesOf(net.stranger), price * parts)
  })

  it('A62 lets no early balance proof put off the auction, so nobody can freeze the price of other upkeep', async () => {
    await net.wait({ days: 2 })
    await gain(100n * ETH)

    const from = await net.payroll.auctionFrom()
    await net.wait({ days: 0.9 })
    assert.equal(await getEvent(net.proveBalances(net.thief), 'BalanceProofPaid'), undefined)
    assert.equal(await net.payroll.auctionFrom(), from)

    await net.wait({ days: 0.2 })
    assert.ok((await getEvent(net.proveBalances(net.stranger), 'BalanceProofPaid'))?.price > 0n)
  })

  it('A62 pays each pool that was proven alike, whoever proves the last, and a claim that comes too early loses nothing', async () => {
    await gain(100n * ETH)
    await net.wait({ days: 2 })

    const snapshotId = await net.snapshot()
    await net.accounting.connect(net.stranger).proveBalances(...(await net.buildProofArgs(snapshotId, 1, 2)))
    await expect(net.payroll.connect(net.stranger).claimUpkeep([snapshotId])).not.to.emit(net.payroll, 'UpkeepClaimed')

    const { price } =
      (await getEvent(
        net.accounting.connect(net.thief).proveBalances(...(await net.buildProofArgs(snapshotId))),
        'BalanceProofPaid',
      )) ?? assert.fail()
    assert.equal(await getUpkeep(net.stranger), 2n * price)
    assert.equal(await getUpkeep(net.thief), (FIXED + 1n) * price)
    assert.deepEqual([...(await net.payroll.claimableUpkeep(net.stranger, 9)).snapshotIds], [snapshotId])

    await net.payroll.connect(net.stranger).claimUpkeep([snapshotId, snapshotId])
    assert.equal(await net.stakingPool.sharesOf(net.stranger), 2n * price)
  })

  it('pays for other upkeep at the price of the last paid balance proof, while the fund lasts', async () => {
    await gain(100n * ETH)
    await net.wait({ days: 1.25 })

    const { price } = (await getEvent(net.proveBalances(), 'BalanceProofPaid')) ?? assert.fail()
    await net.clusters.requestDraw(1)
    await net.toSeed()
    await net.clusters.connect(net.stranger).draw(await net.seedProof(), 99)
    assert.equal(await getUpkeep(net.stranger), DRAW * price)

    const before = await getUpkeep(net.deployer)
    await net.endTerm(1)

    const rest = (await getUpkeep(net.deployer)) - before
    assert.ok(rest > 0n && rest < 68n * price)
    assert.equal(await net.payroll.priceAt(net.ethereum.now + 9 * DAY, 3), 0n)
  })

  it('pays the sender of each step in the life of a pool its parts', async () => {
    await gain(1_000n * ETH)
    await net.wait({ seconds: DAY + 600 })

    const { price } = (await getEvent(net.proveBalances(), 'BalanceProofPaid')) ?? assert.fail()

    const getParts = async (step: () => Promise<unknown>) => {
      const before = await getUpkeep(net.deployer)
      await step()
      return Number((await getUpkeep(net.deployer)) - before) / Number(price)
    }

    const poolId = await net.requestPool()
    const steps = {
      draw: () => net.draw(),
      key: () => net.completeDkg(poolId),
      deposit: () => net.deposit(poolId),
      report: () => net.wait({ epochs: 30 }).then(() => net.report(poolId)),
      rotation: () => net.rotate(2),
      withdrawal: () => net.request(700n * ETH).then(() => net.withdrawFromPools()),
      exit: async () => {
        await net.clusters.requestDraw(3)
        await net.draw()
        await net.wait({ epochs: net.parameters.deadline + 1n })
        await net.exitPool(3)
      },
    }
    const parts: Record<string, number> = {}
    for (const [name, step] of Object.entries(steps)) parts[name] = Math.round(await getParts(step))
    assert.deepEqual(parts, {
      draw: 30,
      key: 37,
      deposit: 38,
      report: 18,
      rotation: 30 + 68,
      withdrawal: 34,
      exit: 30 + 34,
    })
  })

  it('distributeFee gives the pools what is left of the fee, with a quarter of the spare upkeep and the earlier rest', async () => {
    const { payroll, stranger } = net
    const weight = 1_120_000n
    const from = await payroll.auctionFrom()
    // A tenth of the fee is set aside, and the auction has not begun.
    assert.deepEqual(await distribute(101n, from, 10n * weight - 10n), [8n * weight, undefined])
    assert.equal(await payroll.auctionFrom(), from)
    assert.deepEqual(await distribute(102n, from, 8n), [0n, undefined])
    assert.deepEqual(await distribute(102n, from, 10n), [weight, undefined])

    await distribute(103n, from, 390n * weight)
    // Half of the fund of 40 weights pays 40 parts, and a quarter of the other half is spare.
    assert.deepEqual(await distribute(104n, from + BigInt(DAY / 2), 0n), [5n * weight, weight / 2n])
    assert.equal(await getUpkeep(stranger), 15n * weight)
    assert.equal(await payroll.auctionFrom(), from + BigInt(1.5 * DAY))
    assert.equal(await payroll.priceAt(from + BigInt(9 * DAY), 2), weight / 2n)
  })

  it('distributeFee pays a balance proof if a part is worth one share, and records no payment of nothing', async () => {
    const late = (await net.payroll.auctionFrom()) + BigInt(DAY)
    assert.deepEqual(await distribute(101n, late, 400n), [0n, undefined])
    assert.deepEqual(await distribute(102n, late + BigInt(2 * DAY), 0n), [0n, 1n])
  })

  it('pays for upkeep even the last share of the fund', async () => {
    const late = (await net.payroll.auctionFrom()) + BigInt(DAY)
    await distribute(101n, late, 410n)
    await distribute(102n, late + BigInt(2 * DAY), 0n)
    await net.payroll.connect(await net.as(net.pools)).rewardUpkeep(0, net.thief)
    assert.equal(await getUpkeep(net.thief), 1n)
  })

  it('claimableUpkeep finds the pay for the very first snapshot', async () => {
    await net.payroll.connect(await net.as(net.accounting)).recordProver(1, net.thief, 10)
    await distribute(101n, await net.payroll.auctionFrom(), 400n)
    await distribute(1n, (await net.payroll.auctionFrom()) + BigInt(DAY), 0n)
    assert.equal(await getUpkeep(net.thief), 10n)
  })

  it('begins the first auction one balanceProofInterval after its deployment', async () => {
    const payroll = await new Payroll__factory(net.deployer).deploy(net.addresses, net.facts, net.parameters)
    assert.equal(await payroll.auctionFrom(), BigInt(net.ethereum.now + DAY))
  })

  it('finds no new fee after a claim of upkeep', async () => {
    await gain(100n * ETH)
    await net.wait({ days: 1.5 })
    await net.proveBalances(net.stranger)
    await expect(net.payroll.connect(net.stranger).claimUpkeep([])).to.emit(net.payroll, 'UpkeepClaimed')
    assert.equal(await net.payroll.connect(net.stranger).claimUpkeep.staticCall([]), 0n)
    assert.equal((await gain(0n)).fee, 0n)
  })

  it('finds no new fee after a claim of pay', async () => {
    ;(await net.getValidator(1)).balance += 10e9
    await net.advance({ days: 2 })

    const [member = 0n] = await net.clusters.getMembers(1)
    await net.rotate(1)
    await gain(0n)
    assert.ok((await getEvent(net.payroll.claimPay(member), 'PayClaimed'))?.shares > 0n)
    assert.equal((await gain(0n)).fee, 0n)
  })

  it('credits a new term only with the CDT that was emitted since its start', async () => {
    await net.advance({ days: 2 })
    await net.rotate(1)
    assert.deepEqual([...(await net.payroll.earned(1))], [0n, 0n])
  })

  it('claimableUpkeep looks back over as many paid balance proofs as it is asked to', async () => {
    const snapshotIds: bigint[] = []

    for (const prover of [net.stranger, net.thief, net.stranger]) {
      await gain(10n * ETH)
      await net.wait({ days: 1.5 })

      const snapshotId = await net.snapshot()
      await net.accounting.connect(prover).proveBalances(...(await net.buildProofArgs(snapshotId, 1, 1)))
      await net.accounting.proveBalances(...(await net.buildProofArgs(snapshotId)))
      if (prover === net.stranger) snapshotIds.unshift(snapshotId)
    }

    const find = async (limit: number) => [...(await net.payroll.claimableUpkeep(net.stranger, limit)).snapshotIds]
    assert.deepEqual(await find(0), [])
    assert.deepEqual(await find(2), snapshotIds.slice(0, 1))
    assert.deepEqual(await find(3), snapshotIds)

    const claimable = await getUpkeep(net.stranger)
    await net.payroll.connect(net.stranger).claimUpkeep([0n, ...snapshotIds])
    assert.deepEqual(await net.stakingPool.sharesOf(net.stranger), claimable)
    assert.equal(await getUpkeep(net.stranger), 0n)
  })

  it('A09 A73 whatever is done, upkeep costs no more than its part of the fee, and all pay is there', async () => {
    const random = createBigIntRandom(41n)
    const helpers = [net.deployer, net.stranger, net.thief]
    const caller = net.payroll.connect(await net.as(net.pools))
    let fees = 0n

    for (let i = 0; i < 12; i++) {
      await net.wait({ seconds: 60 + Number(random(BigInt(2 * DAY))) })
      await net.addRewards(random(ETH))
      fees += (await getEvent(net.proveBalances(at(helpers, i % 3)), 'FeeShared'))?.fee
      await caller.rewardUpkeep(random(6n), at(helpers, Number(random(3n))))
    }

    let upkeep = 0n
    for (const helper of helpers)
      upkeep += (await getEvent(net.payroll.connect(helper).claimUpkeep([]), 'UpkeepClaimed'))?.shares ?? 0n
    assert.ok(upkeep > 0n && upkeep <= fees / 10n)

    const fund = (await net.payroll.priceAt(net.ethereum.now + 9 * DAY, 0)) * FIXED
    const owed = (await earned(1)) + (await earned(2)) + (await earned(3)) + fund
    const left = (await net.stakingPool.sharesOf(net.payroll)) - owed
    assert.ok(left >= 0n && left < 2_000_000n, `${left} shares belong to nobody`)
  })

  it('A27 after the end of the network nobody’s ETH is stuck in pay that no term has released', async () => {
    ;(await net.getValidator(1)).balance += 10e9
    await net.advance({ days: 2 })
    await net.rotate(1)
    await expect(net.payroll.burnUnpaid([1])).to.be.revertedWithCustomError(net.payroll, 'NotWoundDown')
    await net.wait({ days: 29 })
    await net.windDown.declare()
    await net.payroll.burnUnpaid([2, 1, 3, 3])
    assert.equal(await net.payroll.burnUnpaid.staticCall([1, 2, 3]), 0n)
    for (const { id } of net.members) await net.payroll.claimPay(id)
    await net.payroll.claimUpkeep([])
    // Each member that was paid keeps one share in its slot.
    assert.equal(await net.stakingPool.sharesOf(net.payroll), 4n)
  })

  it('A06 refuses privileged calls from anybody but the contracts that it serves', async () => {
    const { payroll, thief } = net

    for (const send of [
      () => payroll.distributeFee({ snapshotId: 1, timestamp: 1, prover: thief, proven: 1, provenBefore: 0 }),
      () => payroll.recordProver(1, thief, 1),
      () => payroll.rewardUpkeep(0, thief),
      () => payroll.start(1, 1),
      () => payroll.endTerm(1, NO_PARTICIPATION, NO_BALANCE),
      () => payroll.forfeit(1, 1, 1),
      () => payroll.stop(1, { balance: 1, epoch: 1, mayHaveExited: false, isPenalized: false }),
    ]) {
      await expect(send()).to.be.revertedWithCustomError(payroll, 'Unauthorized')
    }
  })
})
