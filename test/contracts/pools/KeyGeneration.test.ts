import assert from 'node:assert/strict'
import { expect } from 'chai'
import { keccak256, parseEther } from 'ethers'
import { network } from 'hardhat'
import { at } from '../../support/at.ts'
import { randomRoot } from '../../support/contracts/deposits.ts'
import { withinGas } from '../../support/contracts/gas-bounds.ts'
import { g1, g2, newKey } from '../../support/contracts/signatures.ts'
import type { Member } from '../../support/network/chain.ts'
import { absenceOf, type ResultChoices, resultOf, startNetwork } from '../../support/network/network.ts'

const connection = await network.create()
const { loadFixture } = connection.networkHelpers
const [ABSENT, NO_CHARGE] = [2n, 0n]
const TENTH = parseEther('0.1')
const MIX = `0x${'01'.repeat(32)}`

/** Nine producers, 32 ETH of stakers, and a cluster drawn for pool 1. */
const drawn = async () => {
  const all = await startNetwork(connection, { meanSeats: 1_000_000n })
  const staking = all.stakingPool.connect(all.staker)
  await staking.deposit({ value: parseEther('30') })
  const members: Member[] = []
  for (let i = 0; i < 9; i++) members.push(await all.register())
  await all.toEpoch(2)
  await all.clusters.requestPool()
  await all.draw(MIX)
  return { all, members, poolId: 1 }
}

describe('KeyGeneration', () => {
  const attempt = async (choices: ResultChoices, change: object = {}) => {
    const world = await loadFixture(drawn)
    const { result, publicKey } = await resultOf(world.all, world, choices)
    return { ...world, result, publicKey, send: () => world.all.keyGeneration.completeDkg(1, { ...result, ...change }) }
  }
  const refused = async (choices: ResultChoices, error: string, change: object = {}) => {
    const { all, send } = await attempt(choices, change)
    const errors = await connection.ethers.getContractAt('ClusterSignatures', all.keyGeneration)
    const from = errors.interface.getError(error) === null ? all.keyGeneration : errors
    await expect(send()).to.be.revertedWithCustomError(from, error)
  }

  it('registers the key of a cluster, and deposits 1 ETH with our credentials', async () => {
    const { all, result, publicKey, send } = await attempt({})
    const call = await send()
    const { keyGeneration, clusters, pools, stakingPool } = all
    await expect(call).to.emit(keyGeneration, 'KeyGenerated').withArgs(1n, 1n, publicKey, result.publicShares, result.transcriptRoot, 15n)
    await expect(call).to.emit(stakingPool, 'BeaconDeposit').withArgs(publicKey, parseEther('1'))
    assert.equal(await pools.publicKey(1n), publicKey)
    assert.equal(await keyGeneration.publicSharesHashOf(1n), keccak256(result.publicShares))
    assert.deepEqual([(await clusters.clusterOf(1n)).length, await clusters.poolsWithoutKey()], [4, 0n])
    await expect(keyGeneration.completeDkg(1, result)).to.be.revertedWithCustomError(keyGeneration, 'NoKeyGeneration')
    const gas = (await call.wait())?.gasUsed
    console.log(`      completeDkg: ${gas}`)
    withinGas(gas, 850_000n)
  })

  it('A06 takes a threshold of the drawn cluster, and nothing less', async () => {
    await refused({ signers: [0, 1] }, 'TooFewSigners')
    await refused({ signers: [0, 1, 2] }, 'InvalidClusterSignature', { signers: 15n })
    await refused({ signers: [0, 1, 2] }, 'InvalidClusterSignature', { signers: 0b1011n })
    await refused({ signers: [0, 1, 2] }, 'NoSuchPlace', { signers: 0b10111n })
    const { all, send } = await attempt({ signers: [1, 2, 3] })
    await expect(send()).to.emit(all.keyGeneration, 'KeyGenerated')
  })

  it("A18 refuses strangers' signatures, and those for another pool, round or result", async () => {
    await refused({}, 'InvalidClusterSignature', { signature: g2(newKey().sign(new Uint8Array(32))) })
    await refused({ pool: 2 }, 'InvalidClusterSignature')
    await refused({ round: 2 }, 'InvalidClusterSignature')
    await refused({}, 'InvalidClusterSignature', { transcriptRoot: randomRoot() })
    await refused({}, 'InvalidClusterSignature', { publicShares: `0x${'11'.repeat(192)}` })
    await refused({}, 'InvalidClusterSignature', { groupKey: g1(newKey().toPublicKey()) })
    await refused({}, 'PublicSharesLength', { publicShares: `0x${'11'.repeat(191)}` })
  })

  it('A03 refuses a deposit signed for other credentials or another amount, or by another key', async () => {
    await refused({ credentials: randomRoot() }, 'InvalidDepositSignature')
    await refused({ gwei: 32_000_000_000n }, 'InvalidDepositSignature')
    await refused({}, 'InvalidDepositSignature', { depositSignature: g2(newKey().sign(new Uint8Array(32))) })
  })

  it('A02 takes a key once', async () => {
    const groupSecret = newKey()
    const { all, members, send } = await attempt({ groupSecret })
    await send()
    await all.clusters.requestPool()
    await all.draw(MIX)
    const { result } = await resultOf(all, { members, poolId: 2 }, { groupSecret })
    await expect(all.keyGeneration.completeDkg(2, result)).to.be.revertedWithCustomError(all.pools, 'KeyTaken')
  })

  it('keeps a result for later while no ETH is free', async () => {
    const world = await loadFixture(drawn)
    const { stakingPool, withdrawalQueue, keyGeneration, staker } = world.all
    const { result } = await resultOf(world.all, world)
    await withdrawalQueue.connect(staker).requestWithdrawal(parseEther('30'))
    // All other ETH is in validators.
    await connection.networkHelpers.setBalance(String(stakingPool.target), parseEther('30.5'))
    await expect(keyGeneration.completeDkg(1, result)).to.be.revertedWithCustomError(stakingPool, 'NotEnoughFreeEther')
    await connection.networkHelpers.setBalance(String(stakingPool.target), parseEther('32'))
    await keyGeneration.completeDkg(1, result)
  })

  it('A32 replaces the absent that t members name after the deadline, and charges nobody else', async () => {
    const world = await loadFixture(drawn)
    const { keyGeneration, producers, clusters, toEpoch, draw, parameters } = world.all
    const { members: cluster, since } = await clusters.ceremonyOf(1n)
    const names = { absent: [2], signers: [0, 1, 3] }
    const named = await absenceOf(world.all, world, names)
    const deadline = since + parameters.ceremonyDeadline
    await toEpoch(deadline)
    await expect(keyGeneration.nameAbsent(...named))
      .to.be.revertedWithCustomError(keyGeneration, 'TooEarly')
      .withArgs(deadline + 1n, deadline)
    await toEpoch(deadline + 1n)
    const refusals = [
      [{ absent: [], signers: [0, 1, 2] }, 'NobodyNamed'],
      [{ absent: [2], signers: [0, 1, 2] }, 'AbsentSigner'],
    ] as const
    for (const [wrong, error] of refusals) {
      const args = await absenceOf(world.all, world, wrong)
      await expect(keyGeneration.nameAbsent(...args)).to.be.revertedWithCustomError(keyGeneration, error)
    }
    const errors = await connection.ethers.getContractAt('ClusterSignatures', keyGeneration)
    const few = await absenceOf(world.all, world, { absent: [2], signers: [0, 1] })
    await expect(keyGeneration.nameAbsent(...few))
      .to.be.revertedWithCustomError(errors, 'TooFewSigners')
      .withArgs(3n, 2n)

    const sent = await keyGeneration.nameAbsent(...named)
    await expect(sent).to.emit(keyGeneration, 'AbsentNamed').withArgs(1n, 1n, 4n)
    await expect(sent).to.emit(producers, 'BondCharged').withArgs(cluster[2], ABSENT, TENTH, NO_CHARGE)
    assert.equal((await producers.queryFilter(producers.filters.BondCharged())).length, 1)
    await expect(keyGeneration.nameAbsent(...named)).to.be.revertedWithCustomError(keyGeneration, 'NoKeyGeneration')
    await draw(`0x${'02'.repeat(32)}`)
    const { members: next, round } = await clusters.ceremonyOf(1n)
    assert.deepEqual([next[0], next[1], next[3], round], [cluster[0], cluster[1], cluster[3], 2n])
    assert.ok(!cluster.includes(at(next, 2)))
    const { result } = await resultOf(world.all, world)
    await keyGeneration.completeDkg(1, result)
  })

  it('A32 replaces absent members later when the others have made the key without them', async () => {
    const { all, members, send } = await attempt({ signers: [0, 1, 2] })
    await send()
    const { keyGeneration, clusters, producers, toEpoch, parameters } = all
    const { members: cluster, since } = await clusters.ceremonyOf(1n)
    const named = await absenceOf(all, { members, poolId: 1 }, { absent: [3], signers: [0, 1, 2] })
    const deadline = since + parameters.ceremonyDeadline
    await toEpoch(deadline + 1n)
    const snapshot = await connection.networkHelpers.takeSnapshot()
    const sent = await keyGeneration.nameAbsent(...named)
    await expect(sent).to.emit(clusters, 'MemberNamed').withArgs(1n, cluster[3], 1n)
    await expect(sent).to.emit(producers, 'BondCharged').withArgs(cluster[3], ABSENT, TENTH, NO_CHARGE)
    await expect(keyGeneration.nameAbsent(...named)).to.be.revertedWithCustomError(keyGeneration, 'AlreadyNamed')
    await snapshot.restore()
    await toEpoch(deadline + parameters.ceremonyDeadline + 1n)
    await expect(keyGeneration.nameAbsent(...named)).to.be.revertedWithCustomError(keyGeneration, 'TooLate')
  })

  it('A32 A77 ends without names only when there was time for names, and the next draw waits a week', async () => {
    const { all } = await loadFixture(drawn)
    const { keyGeneration, clusters, toEpoch, parameters } = all
    const { since } = await clusters.ceremonyOf(1n)
    const from = since + 2n * parameters.ceremonyDeadline + 1n
    await toEpoch(from - 1n)
    await expect(keyGeneration.failDkg(1n))
      .to.be.revertedWithCustomError(keyGeneration, 'TooEarly')
      .withArgs(from, from - 1n)
    await toEpoch(from)
    await expect(keyGeneration.failDkg(1n))
      .to.emit(clusters, 'CeremonyFailed')
      .withArgs(1n, from + parameters.retryWait)
    await expect(clusters.requestDraw(1n)).to.be.revertedWithCustomError(clusters, 'TooEarly')
    await expect(keyGeneration.failDkg(1n)).to.be.revertedWithCustomError(keyGeneration, 'NoKeyGeneration')
    await toEpoch(from + parameters.retryWait)
    await clusters.requestDraw(1n)
  })

  it('A64 a producer can register however much ETH lies idle', async () => {
    const { all } = await loadFixture(drawn)
    const { stakingPool, staker, register } = all
    const deposit = stakingPool.connect(staker).deposit
    await expect(deposit({ value: parseEther('1') })).to.be.revertedWithCustomError(stakingPool, 'TooMuchIdle')
    const { id } = await register()
    assert.equal(id, 10n)
  })

  it('charges burn into the reserve: the price stays, and the owner of a bond gets the rest as bETH', async () => {
    const { all, members } = await loadFixture(drawn)
    const { stakingPool, producers, clusters, keyGeneration, as, toEpoch } = all
    const price = await stakingPool.getPooledEthByShares(parseEther('1'))
    const drawnIds = [...(await clusters.ceremonyOf(1n)).members]
    const { id, owner } = members.find((member) => !drawnIds.includes(member.id)) ?? at(members, 0)
    await producers.connect(await as(keyGeneration)).charge([id], parseEther('1'), ABSENT)
    assert.equal(await stakingPool.getPooledEthByShares(parseEther('1')), price)
    assert.equal(await stakingPool.reserve(), parseEther('1'))
    await producers.connect(await as(owner)).leaveNetwork(id)
    await toEpoch(20)
    await producers.takeBond(id)
    assert.equal(await stakingPool.sharesOf(owner), parseEther('3'))
  })
})
