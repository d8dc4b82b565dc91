import assert from 'node:assert/strict'
import { bls12_381 } from '@noble/curves/bls12-381.js'
import { expect } from 'chai'
import { parseEther } from 'ethers'
import { network } from 'hardhat'
import type { Hex } from '../../../client/ids.ts'
import type { Complaint, Dealing } from '../../../operator/core/ports/ceremony.ts'
import { G } from '../../../operator/protocol/bls/generators.ts'
import { g1ToEip2537, multiply } from '../../../operator/protocol/bls/points.ts'
import { scalarToBytes } from '../../../operator/protocol/bls/scalars.ts'
import { judgeComplaint } from '../../../operator/protocol/dkg/complaint.ts'
import { at } from '../../support/at.ts'
import { makeCeremony, randomScalar } from '../../support/contracts/dealings.ts'
import { withinGas } from '../../support/contracts/gas-bounds.ts'
import type { Member } from '../../support/network/chain.ts'
import { resultOf, startNetwork } from '../../support/network/network.ts'

const connection = await network.create()
const { loadFixture, takeSnapshot } = connection.networkHelpers
const FLAW = { shape: 1n, 'join-key': 2n, commitment: 3n, 'share-range': 4n, share: 5n } as const
const [DEALER, MEMBER] = [2, 3]
const [CHARGE, REWARD] = [parseEther('1'), parseEther('0.05')]
const MIX = `0x${'01'.repeat(32)}`
const INFINITY: Hex = `0x${'00'.repeat(128)}`
const OFF_CURVE: Hex = `0x${'00'.repeat(63)}05${'00'.repeat(63)}05`
const ORDER = bls12_381.fields.Fr.ORDER

/** A point on the curve that is not in the subgroup. */
const OUTSIDE: Hex = (() => {
  const { Fp } = bls12_381.fields
  for (let x = 1n; ; x++) {
    const square = Fp.add(Fp.pow(x, 3n), 4n)
    if (Fp.pow(square, (Fp.ORDER - 1n) / 2n) !== 1n) continue
    const y = Fp.sqrt(square)
    if (bls12_381.G1.Point.fromAffine({ x, y }).isTorsionFree()) continue
    return `0x${[x, y].map((value) => value.toString(16).padStart(128, '0')).join('')}`
  }
})()

/** A cluster of four that generates the key of pool 1, all its secrets in one hand. */
const drawn = async () => {
  const all = await startNetwork(connection, { meanSeats: 1_000_000n })
  await all.stakingPool.connect(all.staker).deposit({ value: parseEther('30') })
  const producers: Member[] = []
  for (let i = 0; i < 9; i++) producers.push(await all.register())
  await all.toEpoch(2)
  await all.clusters.requestPool()
  await all.draw(MIX)
  const members = [...(await all.clusters.ceremonyOf(1n)).members]
  const judge = { chainId: all.chainId, verifyingContract: String(all.keyGeneration.target) }
  const ceremonyOf = (choices: { readonly poolId?: bigint; readonly round?: number; readonly members?: readonly bigint[] } = {}) =>
    makeCeremony({ pools: { judgeOf: () => judge }, producers }, { poolId: 1n, round: 1, members, ...choices })
  return { all, producers, members, ceremonyOf, made: ceremonyOf() }
}
type World = Awaited<ReturnType<typeof drawn>>

const withShare = ({ made }: World, share = scalarToBytes(randomScalar())): Dealing => {
  const dealing = made.deal(DEALER)
  return { ...dealing, ciphertexts: dealing.ciphertexts.with(MEMBER - 1, made.encrypt(DEALER, MEMBER, share)) }
}
const dispute = ({ all, made }: World, dealing: Dealing, complaint: Complaint) =>
  all.dkgDisputes.disputeDealing(1n, made.signed(dealing), made.signedComplaint(dealing, complaint))

async function assertConvicted(world: World, dealing: Dealing, flaw: keyof typeof FLAW, complaint = world.made.complain(dealing, MEMBER)) {
  const { all, made, members } = world
  const dealer = at(members, DEALER - 1)
  const sent = await dispute(world, dealing, complaint)
  await expect(sent).to.emit(all.dkgDisputes, 'DealerConvicted').withArgs(1n, 1n, dealer, FLAW[flaw])
  await expect(sent).to.emit(all.producers, 'BondCharged').withArgs(dealer, 0n, CHARGE, REWARD)
  await expect(sent).to.emit(all.clusters, 'MemberNamed').withArgs(1n, dealer, 2n)
  // Off chain everybody comes to the same judgement.
  assert.deepEqual(judgeComplaint(made.context, dealing, complaint), { guilty: 'dealer', fault: flaw })
  return sent
}

async function assertRefuted(world: World, dealing: Dealing, complaint: Complaint, fault: 'none' | 'proof') {
  const { all, made, members } = world
  const [dealer, member] = [at(members, DEALER - 1), at(members, MEMBER - 1)]
  const sent = await dispute(world, dealing, complaint)
  await expect(sent).to.emit(all.dkgDisputes, 'ComplaintRefuted').withArgs(1n, 1n, member, dealer)
  await expect(sent).to.emit(all.producers, 'BondCharged').withArgs(member, 1n, CHARGE, REWARD)
  assert.equal((await all.producers.producer(dealer)).shares, parseEther('4'))
  assert.deepEqual(judgeComplaint(made.context, dealing, complaint), { guilty: 'complainer', fault })
}

describe('DkgDisputes', () => {
  it('A33 a true complaint costs the dealer: a share that does not fit, or is no scalar', async () => {
    const world = await loadFixture(drawn)
    const snapshot = await takeSnapshot()
    const sent = await assertConvicted(world, withShare(world), 'share')
    const gas = (await sent.wait())?.gasUsed
    console.log(`      disputeDealing: ${gas}`)
    withinGas(gas, 900_000n)
    await snapshot.restore()
    const order = Uint8Array.from(Buffer.from(ORDER.toString(16), 'hex'))
    await assertConvicted(world, withShare(world, order), 'share-range')
  })

  it('A33 commitments and join keys that are no points cost the dealer', async () => {
    const world = await loadFixture(drawn)
    const { made } = world
    const dealing = made.deal(DEALER)
    const snapshot = await takeSnapshot()
    for (const point of [INFINITY, OFF_CURVE, OUTSIDE]) {
      await assertConvicted(world, { ...dealing, commitments: dealing.commitments.with(1, point) }, 'commitment')
      await snapshot.restore()
    }
    const bent = { ...dealing, joinKeys: made.joinKeys.with(DEALER - 1, OUTSIDE) }
    await assertConvicted(world, bent, 'join-key', made.complain(dealing, MEMBER))
  })

  it('A33 a commitment that everybody can see is none convicts without a complaint', async () => {
    const world = await loadFixture(drawn)
    const { made, all, members } = world
    const { dkgDisputes } = all
    const dealing = made.deal(DEALER)
    const judged = (each: Dealing, place: number) => dkgDisputes.disputeCommitment(1n, made.signed(each), place)
    await expect(judged(dealing, 1)).to.be.revertedWithCustomError(dkgDisputes, 'CommitmentIsValid').withArgs(1n)
    await expect(judged(dealing, 3)).to.be.revertedWithCustomError(dkgDisputes, 'NoSuchCommitment').withArgs(3n)
    const snapshot = await takeSnapshot()
    for (const [bad, flaw] of [
      [{ ...dealing, commitments: dealing.commitments.with(1, OUTSIDE) }, FLAW.commitment],
      [{ ...dealing, commitments: dealing.commitments.slice(1) }, FLAW.shape],
    ] as const) {
      await expect(judged(bad, 1))
        .to.emit(dkgDisputes, 'DealerConvicted')
        .withArgs(1n, 1n, members[DEALER - 1], flaw)
      await snapshot.restore()
    }
  })

  it('A33 lists of other lengths than the cluster’s cost the dealer', async () => {
    const world = await loadFixture(drawn)
    const dealing = world.made.deal(DEALER)
    const snapshot = await takeSnapshot()
    for (const bent of [
      { ...dealing, commitments: dealing.commitments.slice(1) },
      { ...dealing, ciphertexts: dealing.ciphertexts.slice(1) },
      { ...dealing, joinKeys: dealing.joinKeys.slice(0, 3) },
    ]) {
      await assertConvicted(world, bent, 'shape')
      await snapshot.restore()
    }
  })

  it('A33 a false complaint costs the member that complains, and so does a bent one, however bad the dealing', async () => {
    const world = await loadFixture(drawn)
    const { made } = world
    const snapshot = await takeSnapshot()
    const honest = made.deal(DEALER)
    await assertRefuted(world, honest, made.complain(honest, MEMBER), 'none')
    const bad = withShare(world)
    const complaint = made.complain(bad, MEMBER)
    const { proof } = complaint
    for (const bent of [
      { ...complaint, sharedPoint: g1ToEip2537(multiply(G, randomScalar())) },
      { ...complaint, sharedPoint: OUTSIDE },
      { ...complaint, sharedPoint: INFINITY },
      { ...complaint, proof: { ...proof, response: proof.challenge } },
      { ...complaint, proof: { ...proof, response: `0x${(BigInt(proof.response) + ORDER).toString(16).padStart(64, '0')}` as Hex } },
    ]) {
      await snapshot.restore()
      await assertRefuted(world, bad, bent, 'proof')
    }
    // The member itself signed a join key that is no point.
    await snapshot.restore()
    const keyless = { ...bad, joinKeys: made.joinKeys.with(MEMBER - 1, OUTSIDE) }
    await assertRefuted(world, keyless, complaint, 'proof')
  })

  it('A52 with too little gas nobody is convicted or charged', async () => {
    const world = await loadFixture(drawn)
    const { made, all } = world
    const honest = made.deal(DEALER)
    const bad = { ...honest, commitments: honest.commitments.with(1, OUTSIDE) }
    const snapshot = await takeSnapshot()
    for (const [dealing, judgement] of [
      [honest, 'ComplaintRefuted'],
      [bad, 'DealerConvicted'],
    ] as const) {
      const args = [1n, made.signed(dealing), made.signedComplaint(dealing, made.complain(dealing, MEMBER))] as const
      const enough = await all.dkgDisputes.disputeDealing.estimateGas(...args)
      let refused = 0
      for (let gasLimit = enough; gasLimit > 150_000n; gasLimit -= 15_000n) {
        const receipt = await (await all.dkgDisputes.disputeDealing(...args, { gasLimit }).catch(() => undefined))?.wait()
        if (!receipt) refused++
        else {
          const names = receipt.logs.map((log) => all.dkgDisputes.interface.parseLog(log)?.name).filter((name) => name !== undefined)
          assert.deepEqual(names, [judgement], `with ${gasLimit} gas`)
        }
        await snapshot.restore()
      }
      assert.ok(refused > 5, `${refused} refused`)
    }
  })

  it('A28 each fault is charged once, and nobody complains about its own dealing', async () => {
    const world = await loadFixture(drawn)
    const { made, all, members } = world
    const bad = withShare(world)
    await dispute(world, bad, made.complain(bad, MEMBER))
    for (const member of [MEMBER, 1]) {
      const twice = { ...bad, ciphertexts: bad.ciphertexts.with(member - 1, made.encrypt(DEALER, member, scalarToBytes(randomScalar()))) }
      await expect(dispute(world, twice, made.complain(twice, member)))
        .to.be.revertedWithCustomError(all.dkgDisputes, 'AlreadyJudged')
        .withArgs(members[DEALER - 1])
    }
    const own = made.deal(DEALER)
    await expect(dispute(world, own, made.complain(own, DEALER))).to.be.revertedWithCustomError(all.dkgDisputes, 'OwnDealing')
  })

  it('A18 what was signed for another pool or round, or by another member, convicts and charges nobody', async () => {
    const world = await loadFixture(drawn)
    const { made, all, ceremonyOf } = world
    const { dkgDisputes } = all
    type Signed = Omit<ReturnType<typeof made.signedComplaint>, 'member'> & { readonly member: number }
    const send = (dealing: ReturnType<typeof made.signed>, complaint: Signed, pool = 1n) =>
      dkgDisputes.disputeDealing(pool, dealing, complaint)
    const bad = withShare(world)
    const complaint = made.complain(bad, MEMBER)
    const [dealt, complained] = [made.signed(bad), made.signedComplaint(bad, complaint)]
    // The dealer's signature of its own join key says nothing about the member's.
    const borrowed = { ...complained, joinSignature: dealt.joinSignature }
    await expect(send(dealt, borrowed)).to.be.revertedWithCustomError(dkgDisputes, 'WrongSigner')
    // There is no old key whose public shares a dealing of a key generation could miss.
    await expect(dkgDisputes.disputeConstantTerm(1n, dealt, '0x')).to.be.revertedWithCustomError(dkgDisputes, 'NoCeremony')
    for (const other of [ceremonyOf({ poolId: 2n }), ceremonyOf({ round: 2 })]) {
      await expect(send(other.signed(bad), complained)).to.be.revertedWithCustomError(dkgDisputes, 'WrongSigner')
      await expect(send(dealt, other.signedComplaint(bad, complaint))).to.be.revertedWithCustomError(dkgDisputes, 'WrongSigner')
    }
    await expect(send(made.signed(bad, 1), complained)).to.be.revertedWithCustomError(dkgDisputes, 'WrongSigner')
    await expect(send(dealt, made.signedComplaint(bad, complaint, 1))).to.be.revertedWithCustomError(dkgDisputes, 'WrongSigner')
    await expect(send(dealt, { ...complained, member: 5 })).to.be.revertedWithCustomError(dkgDisputes, 'NoSuchMember')
    await expect(send(dealt, { ...complained, member: 0 })).to.be.revertedWithCustomError(dkgDisputes, 'NoSuchMember')
    await expect(send({ ...dealt, dealer: 5 as never }, complained)).to.be.revertedWithCustomError(dkgDisputes, 'NoSuchMember')
    await expect(send(dealt, complained, 2n)).to.be.revertedWithCustomError(dkgDisputes, 'NoCeremony')
    await send(dealt, complained)
  })

  it('A33 judges a dealing after the key is made too, until the cluster changes', async () => {
    const world = await loadFixture(drawn)
    const { all, producers, members } = world
    const { clusters, keyGeneration, toEpoch, epochNow } = all
    const { result } = await resultOf(all, { members: producers, poolId: 1 })
    await keyGeneration.completeDkg(1, result)
    const bad = withShare(world)
    await assertConvicted(world, bad, 'share')
    await toEpoch((await epochNow()) + 4)
    await clusters.requestDraw(1n)
    await all.draw(`0x${'02'.repeat(32)}`)
    assert.ok(!(await clusters.ceremonyOf(1n)).members.includes(at(members, DEALER - 1)))
    await expect(dispute(world, bad, world.made.complain(bad, 1))).to.be.revertedWithCustomError(all.rotations, 'NoRotation')
  })
})
