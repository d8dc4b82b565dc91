import assert from 'node:assert/strict'
import { expect } from 'chai'
import { parseEther } from 'ethers'
import { network } from 'hardhat'
import { at } from '#test/support/at.ts'
import { addPools, HIGH_CAPACITY } from '#test/support/clusters/crowds.ts'
import { createCeremony } from '#test/support/contracts/dealings.ts'
import { getEvents, getReceipt, type Network, STAGE, startNetwork } from '#test/support/network/network.ts'

const DAY = 86_400
const BOND = parseEther('4')
const CHARGE = parseEther('0.1')
const PLACES = Array.from({ length: 16 }, (_, index) => index)

describe('Attacks of clusters and their members, with mainnet.json', () => {
  let net: Network
  let restore: () => Promise<void>
  /** 32 producers. The second term of two pools has just begun. */
  before(async () => {
    net = await startNetwork(await network.create())
    await net.launch({ pools: 2 })
    await toTermEnd(2)
    for (const poolId of [1, 2]) await net.rotate(poolId)
    restore = await net.save()
  })
  beforeEach(() => restore())

  async function toTermEnd(poolId: number): Promise<void> {
    await net.advance({
      epochs: (await net.clusters.cluster(poolId)).termStart + net.parameters.term - BigInt(net.beacon.epoch),
    })
  }

  async function drawNext(poolId: number): Promise<void> {
    await toTermEnd(poolId)
    await net.clusters.requestDraw(poolId)
    await net.draw()
  }

  const readPenalties = async (id: bigint) => (await net.producers.producer(id)).penalties
  const charges = () => net.producers.queryFilter(net.producers.filters.BondPenalized())

  it('A65 A71 an owner of 96 producers that has captured a pool takes at most 0.1 ETH from each of 32 honest ones', async () => {
    const honest = net.members.map(({ id }) => id)
    await net.register(96, { owner: net.thief.address })
    await toTermEnd(1)
    await net.rotate(1)

    const seats = [...(await net.clusters.getMembers(1))]
    const victims = seats.filter((id) => honest.includes(id))
    assert.ok(victims.length > 0 && victims.length <= 5, `${victims.length} honest members`)

    const readBondValue = async (id: bigint) =>
      net.stakingPool.getPooledEthByShares((await net.producers.producer(id)).shares)
    const before = await readBondValue(1n)

    // It does all that t members can do: it idles, vetoes the rotation, and has the pool slashed on its way out.
    const validator = await net.getValidator(1)
    validator.isOffline = true
    await drawNext(1)
    await net.advance({ days: 7, epochs: 1 })
    await net.exitPool(1)
    net.beacon.slash(validator.publicKey)
    await net.wait({ epochs: 1 })
    await net.report(1)
    await net.advance({ days: 50 })
    await net.reportAll()
    assert.equal((await net.pools.pool(1)).stage, STAGE.closed)

    for (const id of honest) {
      assert.equal(await readPenalties(id), victims.includes(id) ? CHARGE : 0n)
      assert.ok((await readBondValue(id)) >= before - CHARGE)
    }

    for (const id of seats) assert.equal(await readPenalties(id), CHARGE)
  })

  it('A32 A63 A79 an owner of a third that keeps five members offline keeps the seats that it was drawn for', async () => {
    const online = PLACES.slice(5)
    const members = [...(await net.clusters.getMembers(1))]

    for (let week = 1; week < 8; week++) {
      await net.advance({ days: 7 })
      await expect(net.clusters.requestDraw(1)).to.be.revertedWithCustomError(net.clusters, 'TooEarly')
    }

    await drawNext(1)

    const { next } = await net.clusters.cluster(1)
    // With the five offline it stalls the rotation for six days. Then it signs them absent.
    await net.advance({ days: 6 })
    await expect(net.clusters.requestDraw(1)).to.be.revertedWithCustomError(net.clusters, 'NoDrawDue')
    assert.deepEqual([...(await net.clusters.getMembers(1))], members)

    const participation = PLACES.map((index) => (online.includes(index) ? 10_000 : 0))
    await net.endTerm(1, { participation, signers: online, result: { members: online, dealers: online } })
    assert.deepEqual([...(await net.clusters.getMembers(1))], [...next])
    assert.deepEqual(await charges(), [])
  })

  it('A26 a pool whose seven members idle and veto the rotation exits after 63 days, and stakers lose no ETH', async () => {
    const validator = await net.getValidator(1)
    const members = [...(await net.clusters.getMembers(1))]
    const since = net.ethereum.now
    const staked = await net.stakingPool.balanceOf(net.staker)
    validator.isOffline = true
    await drawNext(1)

    const nine = PLACES.slice(7)
    await expect(net.endTerm(1, { result: { dealers: nine } })).to.be.revertedWithCustomError(
      net.ceremonies,
      'TooFewSigners',
    )
    await net.advance({ days: 7, epochs: 1 })
    await net.exitPool(1)
    await net.wait({ epochs: 8 })
    assert.ok(validator.exit <= net.beacon.epoch && net.ethereum.now - since < 63.2 * DAY)

    await net.report(1)
    await net.advance({ days: 11 })
    assert.equal(validator.balance, 0)
    assert.deepEqual(await net.reportAll(), [1])

    let paid = 0n

    for (const { id } of net.members) {
      paid += await readPenalties(id)
      assert.equal((await readPenalties(id)) > 0n, members.includes(id))
    }

    expect(paid).to.be.closeTo(BigInt(validator.lost) * 10n ** 9n, parseEther('0.01'))
    assert.ok((await net.stakingPool.balanceOf(net.staker)) > staked)
  })

  it('A27 all 32 producers of a launch without stakers have their bonds 77 days after they left', async () => {
    const net = await startNetwork(await network.create())
    await net.launch()
    // Their own ETH makes a pool, and half of them hold its seats.
    await net.makePools()
    for (const { id, owner } of net.members) await net.producers.connect(await net.as(owner)).leaveNetwork(id)
    await net.advance({ days: 77 })

    for (const { id, owner } of net.members) {
      await net.producers.withdrawBond(id)
      assert.ok((await net.stakingPool.balanceOf(owner)) > BOND)
    }
  })

  it('A85 a cluster that serves two fifths of the time earns next to nothing, whatever it signs', async () => {
    const validator = await net.getValidator(1)
    validator.isOffline = true
    await net.advance({ epochs: (net.parameters.term * 3n) / 5n })
    validator.isOffline = false

    const getPay = async (poolId: number): Promise<bigint> => {
      await toTermEnd(poolId)
      return at(await getEvents(net.rotate(poolId), net.payroll, 'TermPaid'), 0).shares
    }

    const lazy = await getPay(1)
    const activePay = await getPay(2)
    const fullPay = (net.parameters.maxPoolSize * net.parameters.term * 33n * 8n) / 10n ** 10n
    assert.ok(lazy < fullPay / 20n && lazy < activePay / 5n, `${lazy} of ${fullPay}, beside ${activePay}`)
  })

  it('A62 A73 a bot that proves 300 pools every 224 epochs earns no more than its gas, and one that waits earns about its gas', async () => {
    const net = await startNetwork(await network.create(), { parameters: HIGH_CAPACITY })
    const gasPrice = 2n * 10n ** 8n
    await net.launch()
    await addPools(net, { active: 300 })

    const earned = async (helper: typeof net.thief) =>
      net.stakingPool.getPooledEthByShares((await net.payroll.claimableUpkeep(helper, 9)).shares)
    const cost = (await getReceipt(net.proveBalances())).gasUsed * gasPrice
    await net.wait({ days: 2 })
    await net.proveBalances()

    /** Returns the time from which a balance proof pays its gas. Operators count then. */
    async function bidTime(): Promise<number> {
      let time = Number(await net.payroll.auctionFrom())
      while ((await net.payroll.priceAt(time, 300)) * 328n < cost) time += 384
      return time
    }

    const drawCounts = { bot: 0n, operators: 0n }

    for (let next = net.ethereum.now + 224 * 384; drawCounts.bot < 3n; ) {
      const bid = await bidTime()
      await net.wait({ seconds: Math.max(0, Math.min(bid, next) - net.ethereum.now) })
      await net.proveBalances(bid < next ? net.stranger : net.thief)
      drawCounts[bid < next ? 'operators' : 'bot'] += 1n
      if (bid >= next) next += 224 * 384
    }

    expect(await earned(net.thief)).to.be.at.most(drawCounts.bot * cost)
    assert.ok(drawCounts.operators > 0n)

    expect(await earned(net.stranger)).to.be.within(drawCounts.operators * cost, 2n * drawCounts.operators * cost)
  })

  it('A33 a bad dealer that completes the rotation itself is still convicted', async () => {
    await drawNext(1)

    const ceremony = await createCeremony(net, 1)
    const { members, next } = await net.clusters.cluster(1)
    const index = members.findIndex((id) => id !== next[0])
    const bad = ceremony.dealBadly(17 + index, 1)
    await net.ceremonies.connect(net.thief).endTerm(...(await net.buildEndTermArgs(1)))
    await net.advance({ days: 55 })
    await expect(ceremony.dispute(bad, ceremony.complain(bad, 1))).to.emit(net.dkgDisputes, 'DealerConvicted')
    assert.equal(await readPenalties(at(members, index)), parseEther('1'))
  })
})
