import assert from 'node:assert/strict'
import { keccak256 } from 'ethers'
import { network } from 'hardhat'
import { NetworkViews__factory } from '../../../typechain-types/factories/contracts/views/NetworkViews__factory.ts'
import { withinGas } from '../../support/contracts/gas-bounds.ts'
import { resultOf } from '../../support/network/network.ts'
import { type PoolLife, startPool } from '../../support/network/pool-life.ts'

const connection = await network.create()
const { loadFixture } = connection.networkHelpers
const mix = (byte: string) => `0x${byte.repeat(32)}`
const NO_CEREMONY = { round: 0n, attempt: 0n, since: 0n }

/** Returns the fields of a struct, and those of lists and structs in it. */
const valuesOf = (struct: readonly unknown[]) => [...struct].flat()

/** A pool that is active. */
const active = async () => {
  const life = await startPool(connection)
  return { ...life, views: NetworkViews__factory.connect(life.addresses.views, life.deployer) }
}
type World = Awaited<ReturnType<typeof active>>

/** Checks all fields of a pool that another contract answers for, and returns the pool. */
async function viewOf({ views, pools, clusters, rotations }: World, poolId: bigint) {
  const [view] = await views.pools([poolId])
  assert.ok(view)
  assert.equal(view.poolId, poolId)
  assert.deepEqual([...view.pool], [...(await pools.pool(poolId))])
  assert.deepEqual(valuesOf(view.cluster), valuesOf(await clusters.cluster(poolId)))
  assert.deepEqual([...view.takeover], [...(await rotations.lastTakeover(poolId))])
  const { publicKey, keyRound, publicSharesHash } = view
  const { round, attempt, since } = view.ceremony
  return { publicKey, keyRound, publicSharesHash, ceremony: { round, attempt, since } }
}

/** Has the whole next cluster of the active pool drawn. */
async function rotate({ clusters, parameters, toEpoch, draw }: PoolLife): Promise<void> {
  await toEpoch((await clusters.cluster(1n)).wholeSince + parameters.rotationPeriod)
  await clusters.requestDraw(1n)
  await draw(mix('02'))
}

describe('NetworkViews', () => {
  it('shows a pool from its request to its key', async () => {
    const world = await loadFixture(active)
    const { views, clusters, keyGeneration, members, epochNow, draw } = world
    const nothing = { publicKey: '0x', keyRound: 0n, publicSharesHash: `0x${'00'.repeat(32)}`, ceremony: NO_CEREMONY }
    assert.deepEqual(await viewOf(world, 2n), nothing, 'a pool that nobody requested')
    await clusters.requestPool()
    assert.deepEqual([...(await views.lastIds())], [BigInt(members.length), 2n])
    assert.deepEqual(await viewOf(world, 2n), nothing, 'while its cluster is drawn')

    await draw(mix('02'))
    const ceremony = { round: 2n, attempt: 0n, since: BigInt(await epochNow()) }
    assert.deepEqual(await viewOf(world, 2n), { ...nothing, ceremony }, 'while its key is generated')

    const { result, publicKey } = await resultOf(world, { members, poolId: 2 })
    await keyGeneration.completeDkg(2, result)
    const made = { publicKey, keyRound: 2n, publicSharesHash: keccak256(result.publicShares) }
    assert.deepEqual(await viewOf(world, 2n), { ...made, ceremony: NO_CEREMONY }, 'with a key')
  })

  it('shows a pool that rotates, ends and closes', async () => {
    const world = await loadFixture(active)
    const { rotations, clusters, pools, parameters, toEpoch, epochNow, publicShares, as, addresses } = world
    const made = { publicKey: await pools.publicKey(1n), keyRound: 1n, publicSharesHash: keccak256(publicShares) }
    assert.deepEqual(await viewOf(world, 1n), { ...made, ceremony: NO_CEREMONY }, 'an active pool')
    await rotate(world)
    const since = BigInt(await epochNow())
    assert.deepEqual(await viewOf(world, 1n), { ...made, ceremony: { round: 2n, attempt: 1n, since } }, 'the first attempt')
    await toEpoch(since + 2n * parameters.ceremonyDeadline + 1n)
    await rotations.failRotation(1n)
    const again = { round: 2n, attempt: 2n, since: BigInt(await epochNow()) }
    assert.deepEqual(await viewOf(world, 1n), { ...made, ceremony: again }, 'the second attempt')

    const snapshot = await connection.networkHelpers.takeSnapshot()
    await world.report({ exitEpoch: 3, withdrawableEpoch: 260 })
    assert.equal((await pools.pool(1n)).isEnding, true)
    assert.deepEqual(await viewOf(world, 1n), { ...made, ceremony: NO_CEREMONY }, 'an ending pool')
    await snapshot.restore()
    await pools.connect(await as(addresses.counts)).close(1n)
    assert.equal((await clusters.cluster(1n)).isClosed, true)
    assert.deepEqual(await viewOf(world, 1n), { ...made, ceremony: NO_CEREMONY }, 'a closed pool')
  })

  it('shows producers in the order asked for', async () => {
    const { views, producers } = await loadFixture(active)
    const shown = await views.producers([3n, 1n])
    const expected = [await producers.producer(3n), await producers.producer(1n)]
    assert.deepEqual(shown.map(valuesOf), expected.map(valuesOf))
  })

  it('answers for 100 producers and 100 pools at a time: no client allows a call less than 25 million gas', async () => {
    const world = await startPool(connection, { clusterSize: 16n, minProducers: 16n })
    const views = NetworkViews__factory.connect(world.addresses.views, world.deployer)
    await rotate(world)
    for (const question of [views.producers, views.pools]) {
      // The same pool again costs less: its storage has been read. Both together are more than a hundred pools can cost.
      const [first, hundred] = [await question.estimateGas([1n]), await question.estimateGas(Array<bigint>(100).fill(1n))]
      console.log(`      ${question.fragment.name}: at most ${100n * first + hundred}`)
      withinGas(100n * first + hundred, 25_000_000n)
    }
  })
})
