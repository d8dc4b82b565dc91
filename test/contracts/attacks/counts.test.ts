import assert from 'node:assert/strict'
import { expect } from 'chai'
import { ZeroHash } from 'ethers'
import { ETH, World } from '../../support/network/lives/world.ts'

/** Attacks on counts, with proofs that are true but wrong here. */
describe('Attacks on counts', function () {
  this.timeout(600_000)
  let start: Awaited<ReturnType<typeof World.repeatable>>
  before(async () => {
    start = await World.repeatable()
  })

  it('A14 a count is refused that is unknown, done, or older than a completed one', async () => {
    const world = await start()
    const refused = (snapshotId: bigint) => expect(world.count(snapshotId)).to.be.revertedWithCustomError(world.counts, 'VoidSnapshot')
    const [old, done, next] = [await world.snapshot(), await world.snapshot(), await world.snapshot()]
    await world.count(done)
    await refused(old)
    await refused(done)
    await refused(next + 1n)
    await refused(0n)
    await world.count(next)
  })

  it('A42 A56 a count takes no other state than that of its snapshot', async () => {
    const world = await start()
    await world.openPool(world.person(1))
    await world.tick()
    const snapshotId = await world.snapshot()
    await world.tick()
    await world.stateOf(1)
    for (const age of [0, 2]) {
      const { state } = await world.stateOf(age)
      const proof = { state: state.state, balances: state.balances([]), records: [], payload: [] }
      await expect(world.send(() => world.counts.count(snapshotId, 1, 10, proof))).to.be.revertedWithCustomError(
        world.counts,
        'HeaderMismatch',
      )
    }
    await world.count(snapshotId)
  })

  it('A57 A58 a count names what its proof lacks: the record of a pool that has not arrived, or the last block hash', async () => {
    for (const layout of ['fixed', 'progressive'] as const) {
      const isLater = layout === 'progressive'
      const world = await start({ layout })
      const pool = await world.openPool(world.person(1))
      const snapshotId = await world.snapshot()
      const { state } = await world.stateOf(0)
      const { validators } = await world.counts.provable(snapshotId, 1, 1)
      assert.deepEqual([...(await world.counts.provable(snapshotId, 100, 1)).validators], [])
      const proof = { state: state.state, balances: state.balances(validators.map(Number)), records: [], payload: [] }
      const hash = { blockHash: ZeroHash, branch: [] }
      const refused = (first: number, given: object, error: string, argument: unknown) =>
        expect(world.send(() => world.counts.count(snapshotId, first, 1, { ...proof, ...given })))
          .to.be.revertedWithCustomError(world.counts, error)
          .withArgs(argument)
      await refused(2, {}, 'NothingToProve', 1n)
      await refused(1, { payload: isLater ? [] : [hash] }, 'BlockHashProofNeeded', isLater)
      if (!isLater) {
        await refused(1, {}, 'RecordNeeded', pool)
        // Somebody else may have proven pools meanwhile: their records are too many, and do no harm.
        const records = [state.validator(0), state.validator(Number(validators[0]))]
        await world.send(() => world.counts.count(snapshotId, 1, 1, { ...proof, records }))
        assert.equal(await world.counts.lastCounted(), snapshotId)
        continue
      }
      await world.count(snapshotId)
      // The parent block's payload never came: what it took from validators has not arrived.
      await world.tick(1, true)
      await expect(world.countAll()).to.be.revertedWithCustomError(world.counts, 'PayloadMissing')
      await world.tick()
      await world.countAll()
    }
  })

  it('A37 ETH that arrives while several counts are open is counted once', async () => {
    const world = await start()
    await world.deposit(world.person(1), 10n * ETH)
    const first = await world.snapshot()
    await world.money.give(ETH)
    const [second, third] = [await world.snapshot(), await world.snapshot()]
    const profit = async (snapshotId: bigint) => {
      await world.count(snapshotId)
      const { balance, paidIn } = await world.stakingPool.moment()
      return balance - paidIn
    }
    // What a later snapshot would still find as a gain.
    assert.equal(await profit(first), ETH)
    assert.equal((await world.stakingPool.totalSupply()) + (await world.stakingPool.reserve()), 10n * ETH + 10n ** 9n)
    await profit(second)
    await profit(third)
    const history = await world.counts.history(0n, 100n)
    assert.equal(history.length, Number(await world.counts.historyLength()))
    assert.equal(String(await world.counts.history(1n, 1n)), String(history[1]))
    assert.equal((await world.stakingPool.totalSupply()) + (await world.stakingPool.reserve()), 11n * ETH + 10n ** 9n)
  })

  it('a count in pieces finds what one call would, whatever pools a piece has', async () => {
    const world = await start()
    await world.deposit(world.person(1), 20n * ETH)
    const spare = await world.create()
    await world.openPool(world.person(1))
    await world.tick(2)
    await world.money.give(ETH)
    const snapshotId = await world.snapshot()
    await world.count(snapshotId, spare)
    assert.equal((await world.counts.snapshotOf(snapshotId)).nextPoolId, 2n)
    assert.equal(await world.stakingPool.reserve(), 0n)
    await world.count(snapshotId)
    const { balance, paidIn } = await world.stakingPool.moment()
    // The gain, and what lies in both pools.
    assert.equal(balance - paidIn, -96n * ETH)
  })

  it('A38 a deposit under way is counted once at each of its steps: sent, queued, credited, eligible, active', async () => {
    const world = await start({ rules: { depositWait: 2, depositChurn: 40e9 } })
    await world.deposit(world.person(1), 2n * ETH)
    const pool = await world.create()
    const steps = new Set<string>()
    for (let i = 0; i < 16; i++) {
      const validator = world.beacon.validators.get(pool)
      const { isProven, filled } = await world.pools.pool(pool)
      steps.add([validator?.balance, validator?.eligible !== Number.POSITIVE_INFINITY, (validator?.active ?? 99) <= i].join())
      if (validator !== undefined && !isProven) {
        await world.prove(pool)
        await world.deposit(world.person(1), 100n * ETH)
      } else if (isProven && filled === 0n) await world.fill(pool)
      await world.countAll()
      assert.equal(await world.stakingPool.totalSupply(), (isProven || validator !== undefined ? 102n : 2n) * ETH + 10n ** 9n)
      assert.equal(await world.stakingPool.reserve(), 0n)
      await world.tick()
    }
    assert.ok(steps.size >= 4, [...steps].join(' '))
  })

  it('A62 counts that nobody finishes delay no other count, and cannot be finished afterwards', async () => {
    const world = await start()
    for (let i = 0; i < 2; i++) await world.openPool(world.person(1))
    await world.tick(2)
    await world.countAll()
    const open: bigint[] = []
    for (let i = 0; i < 5; i++) open.push(await world.snapshot())
    await world.count(open[2] ?? 0n, 1)
    const { gasUsed } = await world.countAll()
    for (const snapshotId of open) await expect(world.count(snapshotId)).to.be.revertedWithCustomError(world.counts, 'VoidSnapshot')
    const again = await world.countAll()
    assert.ok(gasUsed < again.gasUsed + 100_000n, `${gasUsed} gas beside open counts, ${again.gasUsed} without`)
  })

  it('A71 A69 an owner of all producers and all clusters moves no price: it is what proofs say', async () => {
    const world = await start({ rules: { reward: 100 } })
    for (const producer of [1, 2, 3, 4]) await world.register(producer)
    const pool = await world.openPool(world.person(1), [1, 2, 3, 4])
    await world.tick(6)
    await world.countAll()
    const { moment, state, timestamp } = await world.stateOf(0)
    const snapshotId = await world.snapshot()
    const { validators } = await world.counts.provable(snapshotId, 1, 1)
    const honest = state.balances(validators.map(Number))
    // Each leaf holds four balances. The members say that all of them are 1 gwei more.
    for (const place of honest.leaves.keys()) {
      const leaves = honest.leaves.with(place, `0x01${(honest.leaves[place] ?? '').slice(4)}`)
      const proof = { state: state.state, balances: { ...honest, leaves }, records: [], payload: [] }
      await expect(world.send(() => world.counts.count(snapshotId, 1, 1, proof))).to.be.revert(world.money.connection.ethers)
    }
    assert.ok((moment.validators.get(pool)?.balance ?? 0) > 96e9)
    assert.ok(timestamp > 0)
    await world.count(snapshotId)
  })
})
