import assert from 'node:assert/strict'
import { expect } from 'chai'
import { keccak256, parseEther, ZeroHash } from 'ethers'
import { network } from 'hardhat'
import { g1, newKey } from '#test/support/contracts/signatures.ts'
import {
  type Network,
  NO_BALANCE,
  NO_PARTICIPATION,
  NO_QUEUE,
  SMALL,
  startNetwork,
} from '#test/support/network/network.ts'
import { randomShares } from '#test/support/network/signing.ts'
import type { ResultOptions } from '#test/support/network/steps/pools.ts'

const PARAMETERS = { ...SMALL, maxPoolSize: parseEther('32'), term: 450n }
const ATTEMPT = 48n
const DEADLINE = 1_575n

describe('Ceremonies', () => {
  let net: Network
  let restore: () => Promise<void>
  /** Pool 1 waits for a rotation, and pool 2 for its key. */
  before(async () => {
    net = await startNetwork(await network.create(), { parameters: PARAMETERS, rules: NO_QUEUE })
    await net.launch({ pools: 1, producers: 12 })
    await net.advance({ epochs: PARAMETERS.term })
    await net.stake(parseEther('32'))
    await net.clusters.requestDraw(1)
    await net.requestPool()
    await net.draw()
    restore = await net.save()
  })
  beforeEach(() => restore())

  const refuses = (sent: Promise<unknown>, error: string) =>
    expect(sent).to.be.revertedWithCustomError(net.ceremonies, error)
  const rotate = (result: ResultOptions) => net.endTerm(1, { result })
  /** Makes the next transaction the first of the epoch that is so many after a pool's draw, or the last before it. */
  const nextAfterDraw = async (poolId: number, epochs: bigint, shift = 0) =>
    net.ethereum.mine(Number((await net.clusters.cluster(poolId)).latestDrawEpoch + epochs) * 32 - 1 + shift)

  describe('a key generation', () => {
    it('registers its key and its public shares, once', async () => {
      const groupSecret = newKey()
      const publicShares = randomShares(4)
      const call = await net.buildDkgArgs(2, { groupSecret, publicShares, members: [0, 2, 3] })
      const sent = net.ceremonies.connect(net.stranger).completeDkg(...call)
      await expect(sent)
        .to.emit(net.ceremonies, 'CeremonyCompleted')
        .withArgs(2n, 3n, 1n, publicShares, call[2].transcriptRoot)
      assert.equal((await net.pools.keys(2)).groupKey, groupSecret.toPublicKey().toHex())
      assert.equal((await net.clusters.cluster(2)).publicSharesHash, keccak256(publicShares))

      await refuses(net.ceremonies.completeDkg(...call), 'NoCeremony').withArgs(2n)
    })

    it('A06 takes a threshold of the drawn cluster, and nothing less', async () => {
      await refuses(net.completeDkg(2, { members: [0, 1] }), 'TooFewSigners').withArgs(3n, 2n)

      const [, key, result] = await net.buildDkgArgs(2, { members: [0, 1] })
      await refuses(net.ceremonies.completeDkg(2, key, { ...result, members: 0b0111 }), 'InvalidClusterSignature')
      await refuses(net.ceremonies.completeDkg(2, key, { ...result, members: 0b10011 }), 'SignerOutOfRange')
    })

    it('A18 refuses signatures for another pool, round, key or result', async () => {
      for (const changes of [{ poolId: 1 }, { drawId: 2n }, { groupKey: newKey().toPublicKey().toHex() }]) {
        await refuses(net.completeDkg(2, changes), 'InvalidClusterSignature')
      }

      const [, key, result] = await net.buildDkgArgs(2)

      for (const changes of [{ publicShares: randomShares(4) }, { transcriptRoot: ZeroHash }]) {
        await refuses(net.ceremonies.completeDkg(2, key, { ...result, ...changes }), 'InvalidClusterSignature')
      }

      await refuses(net.completeDkg(2, { publicShares: randomShares(3) }), 'PublicSharesLength').withArgs(192n, 144n)
    })

    it('A03 refuses infinity and a point off the curve, though all members have signed', async () => {
      const infinity = { xHi: ZeroHash, xLo: ZeroHash, yHi: ZeroHash, yLo: ZeroHash }
      const signed = await net.signCeremonyResult(2, { groupKey: `0xc0${'00'.repeat(47)}` })
      await expect(net.ceremonies.completeDkg(2, infinity, signed)).to.revert(net.ethers)

      // The compressed key has only the sign of y.
      const [, key, result] = await net.buildDkgArgs(2)
      const tampered = { ...key, yLo: net.ethers.toBeHex(BigInt(key.yLo) ^ 1n, 32) }
      await refuses(net.ceremonies.completeDkg(2, tampered, result), 'InvalidGroupKey')
    })

    it('A32 A77 costs nobody anything if it fails: the pool expires after its deadline, and takes no key then', async () => {
      await net.toEpoch((await net.pools.pool(2)).requested + DEADLINE + 1n)

      const call = await net.buildDkgArgs(2)
      await expect(net.pools.expire(2)).not.to.emit(net.producers, 'BondPenalized')
      await refuses(net.ceremonies.completeDkg(...call), 'NoCeremony')
    })
  })

  it('refuse the result of a key generation as a rotation, and the reverse', async () => {
    await refuses(
      net.ceremonies.completeDkg(1, g1(newKey().toPublicKey()), await net.signCeremonyResult(1)),
      'NoCeremony',
    )
    await refuses(
      net.ceremonies.endTerm(2, await net.signCeremonyResult(2), NO_PARTICIPATION, NO_BALANCE),
      'NoCeremony',
    )
  })

  it('A63 A77 a veto buys no other members: the same cluster tries again, and a result counts only in its own attempt', async () => {
    const { members } = await net.clusters.getCeremony(1)
    await nextAfterDraw(1, ATTEMPT, -1)
    await refuses(rotate({ attempt: 2n }), 'WrongAttempt').withArgs(1n, 2n)
    await refuses(rotate({ attempt: 1n }), 'WrongAttempt').withArgs(2n, 1n)

    const [, old, ...rest] = await net.buildEndTermArgs(1, { result: { attempt: 1n } })
    await refuses(net.ceremonies.endTerm(1, { ...old, attempt: 2n }, ...rest), 'InvalidClusterSignature')
    await rotate({ attempt: 2n })
    assert.deepEqual([...(await net.clusters.getMembers(1))], [...members])
  })

  describe('a rotation', () => {
    it('gives a pool to its next cluster an epoch after the result can be final, and tells which shares signed before', async () => {
      const { next } = await net.clusters.cluster(1)
      const sent = await rotate({ members: [1, 2, 3], dealers: [0, 1, 3] })
      const takeover = BigInt(net.beacon.epoch + 4)
      await expect(sent)
        .to.emit(net.clusters, 'TermBegun')
        .withArgs(1n, 2n, takeover, [...next])
      await net.advance({ epochs: PARAMETERS.term })
      await net.rotate(1)

      const found = await net.clusters.cluster(1)
      assert.equal(found.previousDrawId, 2n)
      assert.deepEqual(found.previousTakeover, takeover)
      assert.equal(found.drawId, 4n)
      assert.deepEqual([...(await net.clusters.getCeremony(1)).dealers], [...next])
    })

    it('A06 A18 need t members of both clusters, for this pool, round, attempt and result', async () => {
      await refuses(rotate({ dealers: [0, 1] }), 'TooFewSigners')
      await refuses(rotate({ members: [0, 1] }), 'TooFewSigners')

      for (const missing of [{ dealers: [] }, { members: [] }]) {
        const [, result, ...rest] = await net.buildEndTermArgs(1, { result: missing })
        await refuses(
          net.ceremonies.endTerm(1, { ...result, members: 0b1111, dealers: 0b1111 }, ...rest),
          'InvalidClusterSignature',
        )
      }

      for (const changes of [{ poolId: 2 }, { drawId: 1n }, { groupKey: await net.pools.publicKey(1) }]) {
        await refuses(rotate(changes), 'InvalidClusterSignature')
      }
    })

    it('A26 is accepted after its deadline too, until somebody makes the pool exit', async () => {
      await nextAfterDraw(1, DEADLINE + 1n, -1)
      await expect(net.exitPool(1)).to.be.revertedWithCustomError(net.poolWithdrawals, 'NotOverdue')

      const overdue = await net.save()
      await rotate({})
      await expect(net.exitPool(1)).to.be.revertedWithCustomError(net.poolWithdrawals, 'NotOverdue')
      await overdue()

      const call = await net.buildEndTermArgs(1)
      await expect(net.exitPool(1)).not.to.emit(net.producers, 'BondPenalized')
      await refuses(net.ceremonies.endTerm(...call), 'NoCeremony')
    })

    it('goes on in the entry queue, without participation and without a balance', async () => {
      net.beacon.change({ entryQueueDays: 51 })
      await net.completeDkg(2)
      await net.deposit(2)
      await net.advance({ epochs: PARAMETERS.term })
      await expect(net.rotate(2)).not.to.emit(net.payroll, 'TermMeasured')
      assert.equal((await net.clusters.cluster(2)).drawId, 4n)
    })
  })
})
