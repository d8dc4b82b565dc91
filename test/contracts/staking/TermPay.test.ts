import assert from 'node:assert/strict'
import { expect } from 'chai'
import { parseEther } from 'ethers'
import { network } from 'hardhat'
import { at } from '#test/support/at.ts'
import { getEvents, type Network, NO_QUEUE, SMALL, startNetwork } from '#test/support/network/network.ts'

const GWEI = 10n ** 9n
const CHARGE = parseEther('0.1')
const FAULT = { slashed: 2n, fall: 4n } as const
/** Terms of five days. */
const PARAMETERS = { ...SMALL, term: 1_125n, deadline: 450n, sweepTime: 10n }

describe('The pay of a term', () => {
  let net: Network
  let restore: () => Promise<void>
  let members: bigint[]
  /** The term of pool 1 is over, and its next cluster is drawn. */
  before(async () => {
    net = await startNetwork(await network.create(), { parameters: PARAMETERS, rules: NO_QUEUE })
    await net.launch({ pools: 1, producers: 8 })
    await nextDrawId()
    members = [...(await net.clusters.getMembers(1))]
    restore = await net.save()
  })
  beforeEach(() => restore())

  async function nextDrawId(): Promise<void> {
    await net.advance({ epochs: PARAMETERS.term })
    await net.clusters.requestDraw(1)
    await net.draw()
  }

  const refuses = (sent: Promise<unknown>, error: string) =>
    expect(sent).to.be.revertedWithCustomError(net.payroll, error)
  const getEvent = async (sent: Parameters<typeof getEvents>[0], name: string) =>
    at(await getEvents(sent, net.payroll, name), 0)
  const readPenalties = async (ids = members) =>
    Promise.all(ids.map(async (id) => (await net.producers.producer(id)).penalties))
  const each = (amount: bigint) => members.map(() => amount)

  /** Gives the validator a balance that differs by so many wei from the start of its term. */
  async function grow(amount: bigint): Promise<void> {
    ;(await net.getValidator(1)).balance = Number((await net.payroll.getBaseline(1)).balance + amount / GWEI)
    net.beacon.change({ reward: 0 })
    await net.wait({ epochs: 1 })
  }

  const overdue = () => net.wait({ epochs: PARAMETERS.deadline + 1n })

  async function slash(): Promise<void> {
    net.beacon.slash((await net.getValidator(1)).publicKey)
    await net.wait({ epochs: 1 })
  }

  /** Has the pool exit for its missed deadline, and reports it between its exit and its withdrawal. */
  async function stop() {
    await overdue()
    await net.exitPool(1)
    await net.advance({ epochs: 100 })
    return net.report(1)
  }

  it('goes to each member by its participation, and the rest goes to the reserve', async () => {
    const [earned] = await net.payroll.earned(1)
    const participation = [10_000, 5_000, 0, 9_999]
    const totalShares = await net.stakingPool.totalShares()
    const paid = await getEvent(net.endTerm(1, { participation }), 'TermPaid')
    assert.equal(paid.shares, earned)
    assert.ok(earned > 0n && paid.cdt > 0n)

    let returned = earned

    for (const [index, id] of members.entries()) {
      const [part, cdt] = [earned, paid.cdt].map((whole) => (whole * BigInt(at(participation, index))) / 40_000n)
      returned -= part ?? 0n

      const claims = await getEvents(net.payroll.connect(net.stranger).claimPay(id), net.payroll, 'PayClaimed')
      assert.equal(claims.length, part ? 1 : 0)

      await expect(net.payroll.claimPay(id)).not.to.emit(net.payroll, 'PayClaimed')
      assert.deepEqual([...(await net.payroll.claimPay.staticCall(id))], [0n, 0n])

      const { owner } = net.getMember(id)
      // One share stays in its slot.
      assert.deepEqual(await net.stakingPool.sharesOf(owner), part ? part - 1n : 0n)
      assert.deepEqual(await net.cdt.balanceOf(owner), cdt)
    }

    assert.deepEqual(paid.returned, returned)
    assert.equal((await net.payroll.earned(1))[0], 0n)
    assert.equal(await net.stakingPool.totalShares(), totalShares - returned)
    // Exactly the CDT of the members was minted.
    assert.equal(await net.cdt.balanceOf(net.payroll), 0n)
  })

  it('can be claimed if it is CDT alone, as after a term without a balance proof', async () => {
    await net.endTerm(1)
    for (const id of members) await net.payroll.claimPay(id)
    await net.wait({ epochs: PARAMETERS.term })
    await net.clusters.requestDraw(1)
    await net.draw()

    const id = at(await net.clusters.getMembers(1), 0)
    await net.endTerm(1)

    const { shares, cdt } = await getEvent(net.payroll.claimPay(id), 'PayClaimed')
    assert.equal(shares, 0n)
    assert.equal(cdt > 0n, true)
  })

  it('A40 A65 needs t members of this cluster, who sign for this pool and term', async () => {
    await refuses(net.endTerm(1, { signers: [0, 1] }), 'TooFewSigners')
    await refuses(net.endTerm(1, { termStart: 1n }), 'InvalidClusterSignature')
    await refuses(net.endTerm(1, { participation: [1, 1, 1] }), 'InvalidParticipation').withArgs(4n, 3n)
    await refuses(net.endTerm(1, { participation: [1, 10_001, 1, 1] }), 'InvalidParticipation').withArgs(4n, 1n)

    const [, result, signed, balance] = await net.buildEndTermArgs(1)
    const { signatures } = signed

    for (const changes of [
      { participation: [10_000, 10_000, 10_000, 0] },
      { signers: 0b1011n },
      { signatures: signatures.slice(1) },
      { signatures: signatures.map(() => at(signatures, 0)) },
    ]) {
      await refuses(net.ceremonies.endTerm(1, result, { ...signed, ...changes }, balance), 'InvalidClusterSignature')
    }
  })

  it('A56 needs the balance of this validator, from the last day', async () => {
    const old = await net.balanceOf(1)
    const epoch = net.beacon.epoch
    await net.toEpoch(epoch + 226)

    const [, result, signed, balance] = await net.buildEndTermArgs(1)
    await refuses(net.ceremonies.endTerm(1, result, signed, old), 'StateTooOld').withArgs(epoch + 1, epoch)

    const other = (await net.ethereum.stateAt(balance.timestamp)).state.balances([
      (await net.getValidator(1)).index ^ 4,
    ])
    await expect(net.ceremonies.endTerm(1, result, signed, { ...balance, proof: other })).to.revert(net.ethers)
    await net.ceremonies.endTerm(1, result, signed, balance)
  })

  it('accepts a balance that is exactly maxProofAge old', async () => {
    await net.toEpoch(net.beacon.epoch + 1)

    const old = await net.balanceOf(1)
    await net.toEpoch(net.beacon.epoch + 225)

    const [, result, signed] = await net.buildEndTermArgs(1)
    await net.ceremonies.endTerm(1, result, signed, old)
  })

  it('A85 is at most an eighth of the growth, and little growth cuts its CDT too', async () => {
    await grow(parseEther('0.08'))

    const before = await net.payroll.getBaseline(1)
    const sent = await net.endTerm(1)
    const { shares, cdt } = await getEvent(sent, 'TermMeasured')
    expect(await net.stakingPool.getPooledEthByShares(shares)).to.be.closeTo(parseEther('0.01'), 2n)

    const readEarned = (blocksAgo: number) => net.payroll.earned(1, { blockTag: (sent.blockNumber ?? 0) - blocksAgo })
    const [earlier, whole] = [await readEarned(2), await readEarned(1)]
    assert.ok(whole.shares > shares)

    // The term has earned one more slot of CDT since.
    const wholeCdt = whole.cdt + (whole.cdt - earlier.cdt)
    const { epoch } = await net.payroll.getBaseline(1)
    const enough = (before.balance * GWEI * (epoch - before.epoch)) / 6_000_000n
    expect(cdt).to.be.closeTo((wholeCdt * parseEther('0.08')) / enough, cdt / 10n ** 9n)
    assert.deepEqual(await readPenalties(), each(0n))
  })

  for (const [name, end] of [
    ['endTerm', () => net.endTerm(1)],
    ['the report of a slashing', () => slash().then(() => net.report(1))],
  ] as const) {
    it(`A85 above its cap joins the next fee, after ${name}`, async () => {
      await grow(parseEther('0.08'))

      const [earned] = await net.payroll.earned(1)
      const { shares } = await getEvent(end(), 'TermMeasured')
      const accounting = net.payroll.connect(await net.as(net.accounting))
      const proof = { snapshotId: 99, timestamp: 0, prover: net.stranger, proven: 1, provenBefore: 0 }
      assert.equal((await getEvent(accounting.distributeFee(proof), 'FeeShared')).fee, earned - shares)
    })
  }

  it('is burned whole after a missed deadline, with the part above its cap', async () => {
    await grow(parseEther('0.08'))
    await overdue()

    const [earned] = await net.payroll.earned(1)
    const held = await net.stakingPool.sharesOf(net.payroll)
    await expect(net.exitPool(1)).to.emit(net.payroll, 'PayReturned').withArgs(1n, earned)
    assert.equal(await net.stakingPool.sharesOf(net.payroll), held - earned)
  })

  it('A85 keeps all its CDT when a lucky block raises its part above that limit', async () => {
    await net.addRewards(parseEther('50'))
    await net.proveBalances()
    await grow(parseEther('2'))

    const sent = await net.endTerm(1)
    const { shares, cdt } = await getEvent(sent, 'TermMeasured')
    const whole = await net.payroll.earned(1, { blockTag: (sent.blockNumber ?? 0) - 1 })
    assert.ok(whole.shares > 4n * shares)

    // It has earned one more slot of CDT since, and growth beyond the requirement adds none.
    expect(cdt).to.be.within(whole.cdt, (whole.cdt * 1_001n) / 1_000n)
  })

  for (const [fall, charge] of [
    [0n, 0n],
    [parseEther('0.2'), parseEther('0.05')],
    [parseEther('3'), CHARGE],
  ] as const) {
    it(`is nothing after a balance loss of ${fall} wei, and each member pays ${charge}`, async () => {
      await grow(-fall)

      const { shares, cdt } = await getEvent(net.endTerm(1), 'TermMeasured')
      assert.equal(shares, 0n)
      assert.equal(cdt, 0n)
      assert.deepEqual(await readPenalties(), each(charge))

      const others = net.members.map(({ id }) => id).filter((id) => !members.includes(id))
      assert.deepEqual(await readPenalties(others), each(0n))
    })
  }

  it('A44 starts from the balance that ended the last term, and the next cluster answers for its own balance loss in full', async () => {
    await grow(-parseEther('3'))
    await net.endTerm(1)
    await nextDrawId()
    await grow(-parseEther('0.2'))

    const charges = await getEvents(net.endTerm(1), net.producers, 'BondPenalized')
    assert.equal(charges.length, 4)

    for (const { fault, shares } of charges) {
      assert.equal(fault, FAULT.fall)

      expect(await net.stakingPool.getPooledEthByShares(shares)).to.be.closeTo(parseEther('0.05'), 9n)
    }
  })

  it('A59 is whole if the pool gave ETH back to stakers, and the next term is measured again', async () => {
    await net.request(parseEther('100'))
    await net.withdrawFromPools()
    await net.confirmWithdrawal(1)
    await net.advance({ epochs: 300 })

    const [earned] = await net.payroll.earned(1)
    const { before, balance, shares } = await getEvent(net.endTerm(1), 'TermMeasured')
    assert.equal(balance < before, true)
    assert.deepEqual(shares, earned)
    assert.deepEqual(await readPenalties(), each(0n))

    await nextDrawId()
    await grow(0n)
    assert.equal((await getEvent(net.endTerm(1), 'TermMeasured')).shares, 0n)
  })

  it('A89 is nothing after a missed deadline, but nobody is penalized for the deadline', async () => {
    await overdue()

    const [earned] = await net.payroll.earned(1)
    await expect(net.exitPool(1)).to.emit(net.payroll, 'PayReturned').withArgs(1n, earned)
    assert.deepEqual(await readPenalties(), each(0n))
    assert.deepEqual([...(await net.payroll.claimablePay(at(members, 0)))], [0n, 0n])
  })

  it('A28 A65 costs a member one penalty at most, if its pool idles, misses the deadline, idles on, and is slashed', async () => {
    await grow(-parseEther('0.3'))
    await overdue()
    await net.exitPool(1)
    assert.deepEqual(await readPenalties(), each(parseEther('0.075')))

    await grow(-parseEther('0.04'))
    await net.wait({ epochs: 10 })
    await net.report(1)
    assert.deepEqual(await readPenalties(), each(parseEther('0.085')))

    await slash()
    await net.report(1)
    assert.deepEqual(await readPenalties(), each(CHARGE))
  })

  it('A28 A65 costs a member one penalty at most for the balance losses before and after a missed deadline', async () => {
    await grow(-parseEther('0.3'))
    await overdue()
    await net.exitPool(1)
    await grow(-parseEther('3'))
    await net.wait({ epochs: 10 })
    await net.report(1)
    assert.deepEqual(await readPenalties(), each(CHARGE))
  })

  it('A28 penalizes no balance loss beside a slashing', async () => {
    await grow(-parseEther('3'))
    await slash()

    const charges = await getEvents(net.report(1), net.producers, 'BondPenalized')
    assert.deepEqual(
      charges.map(({ fault }) => fault),
      each(FAULT.slashed),
    )
    assert.deepEqual(await readPenalties(), each(CHARGE))
  })

  describe('that is the last', () => {
    it('A40 is fixed by the report of the exit, and paid once, by a participation of that term', async () => {
      const forfeited = await net.buildParticipationArgs(1)
      await refuses(net.payroll.endLastTerm(1, forfeited), 'NoLastPay')

      const { shares } = await getEvent(stop(), 'TermMeasured')
      await net.advance({ days: 3 })
      assert.equal(shares > 0n, true)
      assert.deepEqual((await net.payroll.earned(1)).shares, shares)
      assert.equal(await net.payroll.earningEther(), 0n)

      await refuses(net.payroll.endLastTerm(1, forfeited), 'InvalidClusterSignature')

      const signed = await net.buildParticipationArgs(1)
      await net.payroll.endLastTerm(1, signed)
      assert.equal((await net.payroll.claimablePay(at(members, 0))).shares, shares / 4n - 1n)

      await refuses(net.payroll.endLastTerm(1, signed), 'NoLastPay')
      await refuses(net.payroll.returnPay(1), 'NoLastPay')
    })

    it('does not exist while the pool runs, so nobody can pay out or burn a later term early', async () => {
      await net.endTerm(1)
      await nextDrawId()
      await refuses(net.payroll.returnPay(1), 'NoLastPay')
      await refuses(net.payroll.endLastTerm(1, await net.buildParticipationArgs(1)), 'NoLastPay')
    })

    it('is paid if it is CDT alone', async () => {
      await overdue()
      await net.exitPool(1)
      await net.wait({ epochs: 100 })

      const { shares, cdt } = await getEvent(net.report(1), 'TermMeasured')
      assert.equal(shares, 0n)
      assert.equal(cdt > 0n, true)

      await net.payroll.endLastTerm(1, await net.buildParticipationArgs(1))
      assert.equal((await net.payroll.claimablePay(at(members, 0))).cdt, cdt / 4n)
    })

    it('is burned if nobody has signed by the deadline', async () => {
      await refuses(net.payroll.returnPay(1), 'NoLastPay')

      const { shares } = await getEvent(stop(), 'TermMeasured')
      const until = net.beacon.epoch + Number(PARAMETERS.deadline)
      await net.ethereum.mine((until + 1) * 32 - 2)
      await refuses(net.payroll.returnPay(1), 'StillSignable').withArgs(until, until)

      const held = await net.stakingPool.sharesOf(net.payroll)
      await expect(net.payroll.returnPay(1)).to.emit(net.payroll, 'PayReturned').withArgs(1n, shares)
      assert.equal(await net.stakingPool.sharesOf(net.payroll), held - shares)

      await refuses(net.payroll.endLastTerm(1, await net.buildParticipationArgs(1)), 'NoLastPay')
    })

    it('A25 A59 penalizes no balance loss if the first report comes when an exit that was asked for is paid out', async () => {
      await overdue()
      await net.exitPool(1)
      await net.advance({ days: 12 })
      assert.equal((await getEvent(net.report(1), 'TermMeasured')).balance, 0n)
      assert.deepEqual(await readPenalties(), each(0n))
    })
  })
})
