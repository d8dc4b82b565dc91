import assert from 'node:assert/strict'
import { expect } from 'chai'
import { parseEther } from 'ethers'
import { network } from 'hardhat'
import { newKey } from '../../support/contracts/signatures.ts'
import type { Member } from '../../support/network/chain.ts'
import { absenceOf, resultOf, startNetwork } from '../../support/network/network.ts'

const connection = await network.create()
const mix = (draw: number) => `0x${draw.toString(16).padStart(2, '0').repeat(32)}`
const NAMES = { absent: [3], signers: [0, 1, 2] }

/** Nine producers, and a cluster drawn for pool 1. */
const drawn = async () => {
  const all = await startNetwork(connection, { meanSeats: 1_000_000n })
  const members: Member[] = []
  for (let i = 0; i < 9; i++) members.push(await all.register())
  await all.toEpoch(2)
  await all.clusters.requestPool()
  await all.draw(mix(1))
  const afterDeadline = async () => {
    const { since } = await all.clusters.ceremonyOf(1n)
    await all.toEpoch(since + all.parameters.ceremonyDeadline + 1n)
  }
  return { all, members, poolId: 1, afterDeadline }
}

describe('A captured cluster', () => {
  it('A65 cannot have one honest producer after the other drawn, named as absent and charged', async () => {
    const world = await connection.networkHelpers.loadFixture(drawn)
    const { all, afterDeadline } = world
    const { keyGeneration, clusters, producers, toEpoch, parameters } = all
    await afterDeadline()
    await keyGeneration.nameAbsent(...(await absenceOf(all, world, NAMES)))
    await all.draw(mix(2))
    await afterDeadline()
    const again = await absenceOf(all, world, NAMES)
    await expect(keyGeneration.nameAbsent(...again))
      .to.be.revertedWithCustomError(keyGeneration, 'TooManyNamed')
      .withArgs(1n, 2n)
    assert.equal((await producers.queryFilter(producers.filters.BondCharged())).length, 1)

    // It does not keep the pool either: anybody ends the key generation. The next whole cluster may name its own absent.
    const { since } = await clusters.ceremonyOf(1n)
    await toEpoch(since + 2n * parameters.ceremonyDeadline + 1n)
    await keyGeneration.failDkg(1n)
    await toEpoch((await clusters.cluster(1n)).retryEpoch)
    await clusters.requestDraw(1n)
    await all.draw(mix(3))
    await afterDeadline()
    await expect(keyGeneration.nameAbsent(...(await absenceOf(all, world, NAMES)))).to.emit(keyGeneration, 'AbsentNamed')
  })

  it('A02 that registers the key of an honest cluster first costs that pool one week, and nobody a charge', async () => {
    const { all, members } = await connection.networkHelpers.loadFixture(drawn)
    const { clusters, keyGeneration, pools, producers, toEpoch, parameters } = all
    await clusters.requestPool()
    await all.draw(mix(2))
    const groupSecret = newKey()
    const honest = await resultOf(all, { members, poolId: 1 }, { groupSecret })
    const copied = await resultOf(all, { members, poolId: 2 }, { groupSecret })
    await keyGeneration.completeDkg(2, copied.result)
    await expect(keyGeneration.completeDkg(1, honest.result)).to.be.revertedWithCustomError(pools, 'KeyTaken')
    // One pool takes one key: it cannot do so again.
    await expect(keyGeneration.completeDkg(2, copied.result)).to.be.revertedWithCustomError(keyGeneration, 'NoKeyGeneration')

    const { since } = await clusters.ceremonyOf(1n)
    await toEpoch(since + 2n * parameters.ceremonyDeadline + 1n)
    await keyGeneration.failDkg(1n)
    await toEpoch((await clusters.cluster(1n)).retryEpoch)
    await clusters.requestDraw(1n)
    await all.draw(mix(3))
    await keyGeneration.completeDkg(1, (await resultOf(all, { members, poolId: 1 })).result)
    assert.equal((await producers.queryFilter(producers.filters.BondCharged())).length, 0)
  })

  it('A47 charges nobody after the end of the network, when honest producers have gone', async () => {
    const world = await connection.networkHelpers.loadFixture(drawn)
    const { all, afterDeadline } = world
    await all.stakingPool.connect(await all.as(all.windDown)).end()
    await afterDeadline()
    const named = (await all.clusters.ceremonyOf(1n)).members[3] ?? 0n
    await all.keyGeneration.nameAbsent(...(await absenceOf(all, world, NAMES)))
    const { shares, owner } = await all.producers.producer(named)
    assert.equal(shares, parseEther('4'))
    await all.producers.takeBond(named)
    assert.equal(await all.stakingPool.sharesOf(owner), parseEther('4'))
  })
})
