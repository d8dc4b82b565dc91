import assert from 'node:assert/strict'
import { expect } from 'chai'
import { id as hashText, parseEther, ZeroHash } from 'ethers'
import { network } from 'hardhat'
import { at } from '#test/support/at.ts'
import { lengthenList } from '#test/support/clusters/crowds.ts'
import { assertGasBelow } from '#test/support/contracts/gas-bounds.ts'
import {
  getEvents,
  getReceipt,
  type Network,
  NO_QUEUE,
  NO_SEED,
  SMALL,
  STAGE,
  startNetwork,
} from '#test/support/network/network.ts'

const CLUSTER = { drawing: 1n, ceremony: 2n, serving: 3n, retired: 4n } as const
/** A term of two days, so that little time has to pass. */
const PARAMETERS = { ...SMALL, maxPoolSize: parseEther('32'), term: 450n, deadline: 225n }

describe('Clusters', () => {
  let net: Network
  let restore: () => Promise<void>
  before(async () => {
    net = await startNetwork(await network.create(), { parameters: PARAMETERS, rules: NO_QUEUE })
    await net.launch({ pools: 1, producers: 8 })
    await net.stake(parseEther('100'))
    restore = await net.save()
  })
  beforeEach(() => restore())

  const refuses = (sent: Promise<unknown>, error: string) =>
    expect(sent).to.be.revertedWithCustomError(net.clusters, error)
  const readStage = async (poolId: number) => (await net.clusters.cluster(poolId)).stage
  const leave = async (id: number) => net.producers.connect(await net.as(net.getMember(id).owner)).leaveNetwork(id)
  /** Makes the next transaction the first of an epoch, or the last before it. */
  const mineBeforeEpoch = (epoch: bigint, shift = 0) => net.ethereum.mine(Number(epoch) * 32 - 1 + shift)
  const termEnd = async () => (await net.clusters.cluster(1)).termStart + PARAMETERS.term

  /** Lets the check-ins of these producers run out. */
  async function vanish(ids: readonly bigint[]): Promise<void> {
    for (const id of ids) net.absent.add(id)
    await net.advance({ days: 28 })
  }

  it('are drawn for a requested pool, and begin their term when they have its key', async () => {
    await net.requestPool()
    assert.equal(await readStage(2), CLUSTER.drawing)

    await net.draw()

    const drawn = await net.clusters.cluster(2)
    assert.deepEqual(drawn.stage, CLUSTER.ceremony)
    assert.equal(drawn.members.length, 0)
    assert.equal(new Set(drawn.next).size, 4)
    assert.equal(drawn.latestDrawId, 2n)

    await expect(net.completeDkg(2))
      .to.emit(net.clusters, 'TermBegun')
      .withArgs(2n, 2n, 0n, [...drawn.next])

    const { stage, members, next, termStart } = await net.clusters.cluster(2)
    assert.deepEqual(stage, CLUSTER.serving)
    assert.deepEqual([...members], [...drawn.next])
    assert.equal(next.length, 0)
    assert.deepEqual(termStart, BigInt(net.beacon.epoch))
  })

  it('A69 are drawn only where enough producers have been there for long enough', async () => {
    const net = await startNetwork(await network.create(), { parameters: PARAMETERS, rules: NO_QUEUE })
    await net.register(5)
    await net.stake(parseEther('100'))
    await net.advance({ days: 14 })
    await refuses(net.requestPool(), 'TooFewProducers').withArgs(6n)
    await net.register(1)
    await net.advance({ days: 13 })
    await refuses(net.requestPool(), 'TooFewProducers')
    await net.advance({ days: 1 })
    // A crowd that came later takes no seat.
    await net.register(6)
    await net.requestPool()
    await net.draw()
    assert.equal((await net.clusters.cluster(1)).next.filter((id) => id <= 6n).length, 4)
  })

  it("A06 refuse privileged calls from anybody but the protocol's contracts", async () => {
    const { clusters } = net

    for (const send of [
      () => clusters.open(2),
      () => clusters.beginTerm(1, ZeroHash),
      () => clusters.retire(1),
      () => clusters.retireOverdue(1),
    ]) {
      await refuses(send(), 'Unauthorized')
    }
  })

  it('A79 have one draw for each term: not before its end, not twice, and not before the deposit', async () => {
    await net.requestPool()
    await net.draw()
    await net.completeDkg(2)
    await mineBeforeEpoch(await termEnd(), -1)
    await refuses(net.clusters.requestDraw(1), 'TooEarly')
    await net.clusters.requestDraw(1)
    await refuses(net.clusters.requestDraw(1), 'NoDrawDue')
    await net.draw()
    await net.wait({ days: 3 })
    for (const poolId of [1, 2, 3]) await refuses(net.clusters.requestDraw(poolId), 'NoDrawDue').withArgs(poolId)
  })

  it('A35 a seed is the same for every prover at any time: one mix of one epoch', async () => {
    await refuses(net.clusters.draw(NO_SEED, 99), 'NoOpenDraw')
    await net.requestPool()

    const epoch = net.beacon.epoch + 5
    const requested = await net.save()
    const outcomes = new Set<string>()

    for (const late of [3, 40]) {
      await requested()
      await net.toEpoch(epoch + late)

      const proof = await net.seedProof()
      const { state } = await net.ethereum.stateAt()
      await refuses(net.clusters.draw({ ...proof, randao: state.randaoMix(epoch + 1) }, 99), 'LeafNotProven')
      await expect(net.clusters.draw(proof, 99))
        .to.emit(net.clusters, 'SeedProven')
        .withArgs(epoch, hashText(`mix ${epoch}`))
      outcomes.add((await net.clusters.cluster(2)).next.join())
    }

    assert.equal(outcomes.size, 1)
  })

  it('A35 take the mix that has replaced their seed, once the beacon chain has forgotten it', async () => {
    await net.requestPool()

    const epoch = await net.clusters.getSeedEpoch(2)
    await mineBeforeEpoch(epoch + 65_536n)
    assert.equal(await net.clusters.getSeedEpoch(2), epoch)

    await net.ethereum.mine()
    await net.draw()
    assert.equal(await net.clusters.getSeedEpoch(2), epoch + 65_536n)
    assert.deepEqual(await readStage(2), CLUSTER.ceremony)
  })

  it('A86 are not drawn while the chain is not finalizing, so no deadline begins', async () => {
    await mineBeforeEpoch(await termEnd())
    await net.clusters.requestDraw(1)

    const epoch = await net.clusters.getSeedEpoch(2)
    await net.toEpoch(epoch + 2n)
    net.beacon.stallFinality()
    await net.wait({ epochs: 30 })

    const proof = await net.seedProof()
    await refuses(net.clusters.draw(proof, 99), 'SeedNotFinal').withArgs(epoch, epoch)
    await refuses(
      net.clusters.draw({ ...proof, finality: { ...proof.finality, epoch: epoch + 1n } }, 99),
      'LeafNotProven',
    )
    await net.wait({ days: 2 })
    await expect(net.exitPool(1)).to.be.revertedWithCustomError(net.poolWithdrawals, 'NotOverdue')
  })

  it('A81 draws of one epoch differ, need one proof, and come in the order of their requests', async () => {
    await mineBeforeEpoch(BigInt(net.beacon.epoch + 1))
    for (let i = 0; i < 3; i++) await net.requestPool()
    await net.toSeed()

    const filled = await getEvents(net.clusters.draw(await net.seedProof(), 7), net.clusters, 'DrawFilled')
    assert.equal(filled.length, 1)

    filled.push(...(await getEvents(net.clusters.draw(NO_SEED, 99), net.clusters, 'DrawFilled')))
    assert.deepEqual(
      filled.map((event) => event[1]),
      [2n, 3n, 4n],
    )
    assert.equal(new Set(filled.map((event) => event[2].join())).size, 3)
  })

  it('A51 a new pool expires when its draw finds too few, and delays no other draw', async () => {
    await vanish([1n, 2n, 3n])
    await mineBeforeEpoch(BigInt(net.beacon.epoch + 1))

    const free = await net.stakingPool.freeEther()
    await net.requestPool()
    await net.clusters.requestDraw(1)
    await net.toSeed()

    const sent = await net.clusters.draw(await net.seedProof(), 99)
    await expect(sent).to.emit(net.clusters, 'DrawCancelled').withArgs(2n, 2n, 5n)
    assert.equal((await net.pools.pool(2)).stage, STAGE.expired)
    assert.deepEqual(await readStage(2), CLUSTER.retired)
    assert.deepEqual(await net.stakingPool.freeEther(), free)
    // A term needs no more than a cluster.
    assert.equal(await readStage(1), CLUSTER.ceremony)
  })

  it('A26 a pool exits when the draw for its term finds too few, and its members keep their pay', async () => {
    await vanish([1n, 2n, 3n, 4n, 5n])
    await net.clusters.requestDraw(1)
    await net.draw()
    await refuses(net.clusters.requestDraw(1), 'NoDrawDue')

    const [earned] = await net.payroll.earned(1)
    await expect(net.exitPool(1)).to.emit(net.poolWithdrawals, 'BeaconWithdrawalRequested')
    assert.ok(earned > 0n && (await net.payroll.earned(1))[0] === earned)
  })

  it('are not drawn for a pool that has begun to exit since the request', async () => {
    await mineBeforeEpoch(await termEnd())
    await net.clusters.requestDraw(1)
    net.beacon.exit((await net.getValidator(1)).publicKey)
    await net.wait({ epochs: 1 })
    await expect(net.report(1)).to.emit(net.clusters, 'ClusterRetired').withArgs(1n)
    await net.toSeed()
    await expect(net.clusters.draw(await net.seedProof(), 99))
      .to.emit(net.clusters, 'DrawCancelled')
      .withArgs(2n, 1n, 0n)
    assert.deepEqual(await readStage(1), CLUSTER.retired)
    assert.equal((await net.clusters.getMembers(1)).length, 4)
  })

  it('A27 A34 nobody gets out of a draw by leaving after its request', async () => {
    await net.requestPool()
    for (let id = 1; id <= 8; id++) await leave(id)
    await refuses(net.requestPool(), 'TooFewProducers')
    await net.draw()
    assert.equal(await readStage(2), CLUSTER.ceremony)
  })

  it('A36 A51 a draw over 5,000 list entries with eight eligible producers gives the same cluster in several calls as in one', async () => {
    await lengthenList(net, 5_000)
    await net.requestPool()
    await net.toSeed()

    const proof = await net.seedProof()
    const ready = await net.save()
    const outcomes: string[] = []

    for (const positions of [1_000, 700]) {
      await ready()

      const sent = await net.clusters.draw(proof, positions)
      await expect(sent).to.emit(net.clusters, 'DrawPaused').withArgs(2n, positions)
      assertGasBelow((await getReceipt(sent)).gasUsed, 5_000 * positions, `${positions} places`)
      while ((await readStage(2)) === CLUSTER.drawing) await net.clusters.draw(NO_SEED, positions)
      outcomes.push((await net.clusters.cluster(2)).next.join())
    }

    assert.match(at(outcomes, 0), /^\d,\d,\d,\d$/)
    assert.equal(outcomes[0], outcomes[1])
  })
})
