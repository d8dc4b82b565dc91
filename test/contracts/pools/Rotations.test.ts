import assert from 'node:assert/strict'
import { expect } from 'chai'
import { concat, keccak256, parseEther } from 'ethers'
import { network } from 'hardhat'
import { scalarToBytes } from '../../../operator/protocol/bls/scalars.ts'
import { NetworkViews__factory } from '../../../typechain-types/factories/contracts/views/NetworkViews__factory.ts'
import { at } from '../../support/at.ts'
import { makeCeremony, randomScalar } from '../../support/contracts/dealings.ts'
import { randomRoot } from '../../support/contracts/deposits.ts'
import { withinGas } from '../../support/contracts/gas-bounds.ts'
import { aggregateG2, digestOf } from '../../support/contracts/signatures.ts'
import { bitsOf, resultOf as dkgResultOf, keysOf } from '../../support/network/network.ts'
import { type PoolLife, startPool } from '../../support/network/pool-life.ts'
import { randomBytes } from '../../support/randomness.ts'

const connection = await network.create()
const { loadFixture, takeSnapshot } = connection.networkHelpers
const [ABSENT, NO_REWARD, DEALT_BADLY] = [2n, 0n, 2n]
const TENTH = parseEther('0.1')
const FLAW = { shape: 1n, commitment: 3n, share: 5n, constantTerm: 6n }
const mix = (byte: string) => `0x${byte.repeat(32)}`

/** An active pool whose whole next cluster is drawn. */
const drawn = async () => {
  const life = await startPool(connection)
  await life.toEpoch((await life.clusters.cluster(1n)).wholeSince + life.parameters.rotationPeriod)
  await life.clusters.requestDraw(1n)
  await life.draw(mix('02'))
  return life
}

type Signers = { readonly present?: readonly number[]; readonly next?: readonly number[] }
const T = [0, 1, 2]

/** What members of both clusters sign together. */
async function signedBy({ rotations, clusters, chainId, members }: PoolLife, [type, fields]: [string, object], signers: Signers = {}) {
  const { members: present, next } = await clusters.cluster(1n)
  const { round, number: attempt } = await rotations.attemptOf(1n)
  const value = { poolId: 1n, round, attempt, ...fields }
  const types = {
    RotationResult: ['uint32 poolId', 'uint32 round', 'uint32 attempt', 'bytes32 publicSharesHash', 'bytes32 transcriptRoot'],
    RotationFailure: ['uint32 poolId', 'uint32 round', 'uint32 attempt', 'uint256 absentPresent', 'uint256 absentNext'],
  }[type]?.map((field) => ({ type: at(field.split(' '), 0), name: at(field.split(' '), 1) }))
  const digest = digestOf({ chainId, verifyingContract: String(rotations.target) }, { [type]: types ?? [] }, value)
  const { present: old = T, next: fresh = T } = signers
  const keys = [...keysOf(members, present, old), ...keysOf(members, next, fresh)]
  return { present: bitsOf(old), next: bitsOf(fresh), signature: aggregateG2(keys.map((key) => key.sign(digest))) }
}
async function resultOf(life: PoolLife, signers: Signers = {}, fields: object = {}) {
  const [publicShares, transcriptRoot] = [concat(T.concat(3).map(() => randomBytes(48))), randomRoot()]
  const result = { publicSharesHash: keccak256(publicShares), transcriptRoot, ...fields }
  return [1n, publicShares, transcriptRoot, await signedBy(life, ['RotationResult', result], signers)] as const
}
async function namesOf(life: PoolLife, absentPresent: bigint, absentNext: bigint, signers: Signers = {}) {
  const names = await signedBy(life, ['RotationFailure', { absentPresent, absentNext }], signers)
  return [1n, absentPresent, absentNext, names] as const
}
const toDeadline = async ({ rotations, parameters, toEpoch }: PoolLife) =>
  toEpoch(BigInt((await rotations.attemptOf(1n)).since) + parameters.ceremonyDeadline + 1n)

describe('Rotations', () => {
  it('give a pool to its next cluster, an epoch after the result can be final', async () => {
    const life = await loadFixture(drawn)
    const { rotations, clusters, epochNow } = life
    const { members, next } = await clusters.cluster(1n)
    const result = await resultOf(life)
    const takeover = (await epochNow()) + 4
    const sent = await rotations.completeRotation(...result)
    await expect(sent).to.emit(rotations, 'RotationCompleted').withArgs(1n, 2n, takeover, result[1], result[2])
    await expect(sent)
      .to.emit(clusters, 'ClusterChanged')
      .withArgs(1n, [...next])
    assert.notDeepEqual([...members], [...next])
    // The shares that came with the key sign until then.
    assert.deepEqual([...(await rotations.lastTakeover(1n))], [2n, BigInt(takeover), 1n, 0n, keccak256(result[1])])
    const [view] = await NetworkViews__factory.connect(life.addresses.views, life.deployer).pools([1n])
    assert.equal(view?.publicSharesHash, keccak256(result[1]))
    await expect(rotations.completeRotation(...result)).to.be.revertedWithCustomError(rotations, 'NoRotation')
    const gas = (await sent.wait())?.gasUsed
    console.log(`      completeRotation: ${gas}`)
    withinGas(gas, 600_000n)
  })

  it('tell after a second one by which shares the pool signed between both', async () => {
    const life = await loadFixture(drawn)
    const { rotations, clusters, parameters, toEpoch, epochNow } = life
    await rotations.completeRotation(...(await resultOf(life)))
    const first = await rotations.lastTakeover(1n)
    await toEpoch((await clusters.cluster(1n)).wholeSince + parameters.rotationPeriod)
    await clusters.requestDraw(1n)
    await life.draw(mix('03'))
    const result = await resultOf(life)
    const takeover = BigInt(await epochNow()) + 4n
    await rotations.completeRotation(...result)
    const expected = [3n, takeover, first.round, first.epoch, keccak256(result[1])]
    assert.deepEqual([...(await rotations.lastTakeover(1n))], expected)
  })

  it('A06 A18 need t members of both clusters, for this pool, round, attempt and result', async () => {
    const life = await loadFixture(drawn)
    const { rotations } = life
    const errors = await connection.ethers.getContractAt('ClusterSignatures', rotations)
    for (const few of [{ present: [0, 1] }, { next: [1, 3] }]) {
      await expect(rotations.completeRotation(...(await resultOf(life, few)))).to.be.revertedWithCustomError(errors, 'TooFewSigners')
    }
    for (const other of [{ poolId: 2n }, { round: 1n }, { attempt: 2n }, { transcriptRoot: randomRoot() }]) {
      const wrong = await resultOf(life, {}, other)
      await expect(rotations.completeRotation(...wrong)).to.be.revertedWithCustomError(rotations, 'InvalidSignature')
    }
    const [poolId, publicShares, root, signed] = await resultOf(life)
    const claimed = { ...signed, present: 0b1110n }
    await expect(rotations.completeRotation(poolId, publicShares, root, claimed)).to.be.revertedWithCustomError(
      rotations,
      'InvalidSignature',
    )
    await expect(rotations.completeRotation(poolId, `${publicShares}00`, root, signed))
      .to.be.revertedWithCustomError(rotations, 'PublicSharesLength')
      .withArgs(192n, 193n)
  })

  it('A63 A77 a veto buys no other members: the same next cluster tries again', async () => {
    const life = await loadFixture(drawn)
    const { rotations, clusters, parameters, toEpoch } = life
    const { next } = await clusters.cluster(1n)
    const early = await resultOf(life)
    const first = await rotations.attemptOf(1n)
    await toEpoch(first.since + 2n * parameters.ceremonyDeadline)
    await expect(rotations.failRotation(1n)).to.be.revertedWithCustomError(rotations, 'TooEarly')
    await toEpoch(first.since + 2n * parameters.ceremonyDeadline + 1n)
    await expect(rotations.failRotation(1n)).to.emit(rotations, 'AttemptFailed').withArgs(1n, 2n, 1n)
    const { retryEpoch } = await clusters.cluster(1n)
    await expect(rotations.failRotation(1n)).to.be.revertedWithCustomError(rotations, 'TooEarly')
    const second = await rotations.attemptOf(1n)
    assert.deepEqual([second.round, second.number], [first.round, 2n])
    assert.deepEqual([...(await clusters.cluster(1n)).next], [...next])
    // What was signed for the first attempt is void.
    await expect(rotations.completeRotation(...early)).to.be.revertedWithCustomError(rotations, 'InvalidSignature')
    await toEpoch(second.since + 2n * parameters.ceremonyDeadline + 1n)
    await rotations.failRotation(1n)
    assert.equal((await clusters.cluster(1n)).retryEpoch, retryEpoch, 'the day of force must not move')
    await rotations.completeRotation(...(await resultOf(life)))
  })

  it('A32 A63 absent next members alone are replaced and charged, and the others stay', async () => {
    const life = await loadFixture(drawn)
    const { rotations, clusters, producers } = life
    const { next } = await clusters.cluster(1n)
    const names = await namesOf(life, 0n, 8n)
    await expect(rotations.nameAbsent(...names)).to.be.revertedWithCustomError(rotations, 'TooEarly')
    await toDeadline(life)
    await expect(rotations.nameAbsent(...(await namesOf(life, 0n, 0n)))).to.be.revertedWithCustomError(rotations, 'NobodyNamed')
    await expect(rotations.nameAbsent(...(await namesOf(life, 1n, 8n)))).to.be.revertedWithCustomError(rotations, 'AbsentSigner')
    const sent = await rotations.nameAbsent(...names)
    await expect(sent).to.emit(rotations, 'AbsentNamed').withArgs(1n, 2n, 0n, 8n)
    await expect(sent).to.emit(producers, 'BondCharged').withArgs(next[3], ABSENT, TENTH, NO_REWARD)
    await life.draw(mix('03'))
    const { next: after } = await clusters.cluster(1n)
    assert.deepEqual([...after].slice(0, 3), [...next].slice(0, 3))
    assert.notEqual(after[3], next[3])

    // Two captured clusters could go on, and have one honest member after the other charged.
    await toDeadline(life)
    await expect(rotations.nameAbsent(...(await namesOf(life, 0n, 8n))))
      .to.be.revertedWithCustomError(rotations, 'TooManyNamed')
      .withArgs(1n, 2n)
    await rotations.completeRotation(...(await resultOf(life)))
  })

  it('A65 absent present members pay once, however often a rotation is tried', async () => {
    const life = await loadFixture(drawn)
    const { rotations, clusters, producers } = life
    const { members } = await clusters.cluster(1n)
    for (let attempt = 0; attempt < 3; attempt++) {
      await toDeadline(life)
      await rotations.nameAbsent(...(await namesOf(life, 8n, 0n)))
    }
    const charges = await producers.queryFilter(producers.filters.BondCharged())
    assert.deepEqual(
      charges.map(({ args }) => [args.producerId, args.shares]),
      [[members[3], TENTH]],
    )
    assert.equal((await rotations.attemptOf(1n)).number, 4n)
  })

  it('A03 leave a pool to the members that made its key until its credentials are proven', async () => {
    const life = await loadFixture(drawn)
    const { rotations, clusters, keyGeneration, members, parameters, toEpoch } = life
    await clusters.requestPool()
    await life.draw(mix('03'))
    const { result } = await dkgResultOf(life, { members, poolId: 2 })
    await keyGeneration.completeDkg(2, result)
    await toEpoch((await clusters.cluster(2n)).wholeSince + parameters.rotationPeriod)
    await clusters.requestDraw(2n)
    await life.draw(mix('04'))
    assert.equal((await clusters.ceremonyOf(2n)).stage, 2n)
    for (const call of [rotations.attemptOf(2n), rotations.failRotation(2n)]) {
      await expect(call).to.be.revertedWithCustomError(rotations, 'NoRotation').withArgs(2n)
    }
  })

  it('A33 a dealer pays for a bad share, a member for a false complaint, and nobody of the next cluster deals', async () => {
    const life = await loadFixture(drawn)
    const { dkgDisputes, clusters, producers, keyGeneration, chainId, shares, publicShares } = life
    const { members, next } = await clusters.cluster(1n)
    const judge = { chainId, verifyingContract: String(keyGeneration.target) }
    const world = { pools: { judgeOf: () => judge }, producers: life.members }
    const made = makeCeremony(world, { poolId: 1n, attempt: 1, round: 2, members: [...next], presentMembers: [...members] })
    const place = members.findIndex((id) => id !== next[0])
    const dealer = 5 + place
    const honest = made.deal(dealer, shares[place])
    const bad = { ...honest, ciphertexts: honest.ciphertexts.with(0, made.encrypt(dealer, 1, scalarToBytes(randomScalar()))) }
    const dispute = (dealing: typeof honest) =>
      dkgDisputes.disputeDealing(1n, made.signed(dealing), made.signedComplaint(dealing, made.complain(dealing, 1)))
    const snapshot = await takeSnapshot()
    const sent = await dispute(bad)
    await expect(sent).to.emit(dkgDisputes, 'DealerConvicted').withArgs(1n, 2n, members[place], FLAW.share)
    await expect(sent).to.emit(clusters, 'MemberNamed').withArgs(1n, members[place], DEALT_BADLY)
    await snapshot.restore()
    await expect(dispute(honest)).to.emit(dkgDisputes, 'ComplaintRefuted').withArgs(1n, 2n, next[0], members[place])
    await expect(dispute(made.deal(2))).to.be.revertedWithCustomError(dkgDisputes, 'NoSuchMember')

    const term = (dealing: typeof honest, known = publicShares) => dkgDisputes.disputeConstantTerm(1n, made.signed(dealing), known)
    await expect(term(honest)).to.be.revertedWithCustomError(dkgDisputes, 'ConstantTermFits')
    await expect(term(honest, `0x${'11'.repeat(192)}`)).to.be.revertedWithCustomError(dkgDisputes, 'WrongPublicShares')
    const beforeTerms = await takeSnapshot()
    for (const [wrong, flaw] of [
      [{ ...honest, commitments: honest.commitments.slice(1) }, FLAW.shape],
      [{ ...honest, commitments: honest.commitments.with(0, `0x${'00'.repeat(128)}`) }, FLAW.commitment],
    ] as const) {
      await expect(term(wrong)).to.emit(dkgDisputes, 'DealerConvicted').withArgs(1n, 2n, members[place], flaw)
      await beforeTerms.restore()
    }
    await expect(term(made.deal(dealer)))
      .to.emit(dkgDisputes, 'DealerConvicted')
      .withArgs(1n, 2n, members[place], FLAW.constantTerm)
    assert.ok((await producers.producer(members[place] ?? 0n)).shares < parseEther('4'))
  })

  // The last test: a snapshot of the chain does not hold the validator's record.
  it('A72 leave former members nothing to gain: if they have the pool slashed, each successor pays a tenth, once', async () => {
    const life = await loadFixture(drawn)
    const { rotations, clusters, producers, pools } = life
    const { members: former, next } = await clusters.cluster(1n)
    await rotations.completeRotation(...(await resultOf(life)))
    const bonds = async () => Promise.all(former.map(async (id) => (await producers.producer(id)).shares))
    const before = await bonds()
    await life.report({ slashed: true, exitEpoch: 300, withdrawableEpoch: 600 })
    const charges = await producers.queryFilter(producers.filters.BondCharged())
    assert.deepEqual(
      charges.map(({ args }) => [args.producerId, args.shares, args.reward]),
      [...next].map((id) => [id, TENTH, NO_REWARD]),
    )
    await expect(life.report({})).to.be.revertedWithCustomError(pools, 'NothingToReport')
    const after = await bonds()
    for (const [place, id] of former.entries()) {
      if (!next.includes(id)) assert.equal(after[place], before[place])
    }
    // Their own bonds stay in, and answer for what is proven of them.
    const gone = former.find((id) => !next.includes(id)) ?? assert.fail('the whole cluster came back')
    const { owner } = at(life.members, Number(gone) - 1)
    await producers.connect(await life.as(owner)).leaveNetwork(gone)
    await expect(producers.takeBond(gone)).to.be.revertedWithCustomError(producers, 'StillAnswers')
  })
})
