import assert from 'node:assert/strict'
import { bls12_381 } from '@noble/curves/bls12-381.js'
import { expect } from 'chai'
import { concat, hexlify, parseEther } from 'ethers'
import { network } from 'hardhat'
import type { Hex } from '#common/ids.ts'
import { toPoolId } from '#common/parse.ts'
import type { Complaint, Dealing } from '#operator/ports/ceremony.ts'
import { G, g1ToEip2537, multiply } from '#operator/protocol/bls/points.ts'
import { scalarToBytes } from '#operator/protocol/bls/scalars.ts'
import { judgeComplaint } from '#operator/protocol/dkg/complaint.ts'
import { at } from '#test/support/at.ts'
import { createCeremony, randomScalar } from '#test/support/contracts/dealings.ts'
import { assertGasBelow } from '#test/support/contracts/gas-bounds.ts'
import { type Network, NO_QUEUE, SMALL, startNetwork } from '#test/support/network/network.ts'

const FLAW = { shape: 1n, 'join-key': 2n, commitment: 3n, 'share-range': 4n, share: 5n, constantTerm: 6n } as const
const DEALER = 2
const MEMBER = 3
const CHARGE = parseEther('1')
const REWARD = parseEther('0.05')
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

const TERM = 450n

let net: Network
let restore: () => Promise<void>
/** A cluster of four that generates the key of pool 1, all its secrets in one hand. */
let ceremony: Awaited<ReturnType<typeof createCeremony>>
let members: bigint[]

const withShare = (share?: Uint8Array): Dealing => ceremony.dealBadly(DEALER, MEMBER, share)

async function assertConvicted(
  dealing: Dealing,
  flaw: keyof typeof FLAW,
  complaint = ceremony.complain(dealing, MEMBER),
) {
  const dealer = at(members, DEALER - 1)
  const sent = await ceremony.dispute(dealing, complaint)
  await expect(sent).to.emit(net.dkgDisputes, 'DealerConvicted').withArgs(1n, 1n, dealer, FLAW[flaw])
  await expect(sent).to.emit(net.producers, 'BondPenalized').withArgs(dealer, 0n, CHARGE, REWARD)
  // Off chain everybody comes to the same judgement.
  assert.deepEqual(judgeComplaint(ceremony.context, dealing, complaint), { guilty: 'dealer', fault: flaw })
  return sent
}

async function assertRefuted(dealing: Dealing, complaint: Complaint, fault: 'none' | 'proof') {
  const dealer = at(members, DEALER - 1)
  const member = at(members, MEMBER - 1)
  const sent = await ceremony.dispute(dealing, complaint)
  await expect(sent).to.emit(net.dkgDisputes, 'ComplaintRefuted').withArgs(1n, 1n, member, dealer)
  await expect(sent).to.emit(net.producers, 'BondPenalized').withArgs(member, 1n, CHARGE, REWARD)
  assert.equal((await net.producers.producer(dealer)).shares, parseEther('4'))
  assert.deepEqual(judgeComplaint(ceremony.context, dealing, complaint), { guilty: 'complainer', fault })
}

describe('DkgDisputes', () => {
  before(async () => {
    net = await startNetwork(await network.create(), { parameters: { ...SMALL, term: TERM }, rules: NO_QUEUE })
    await net.launch({ producers: 9 })
    await net.stake(parseEther('32'))
    await net.requestPool()
    await net.draw()
    ceremony = await createCeremony(net, 1)
    members = [...(await net.clusters.getCeremony(1)).members]
    restore = await net.save()
  })
  beforeEach(() => restore())

  it('A33 a true complaint costs the dealer: a share that does not fit, or is no scalar', async () => {
    const sent = await assertConvicted(withShare(), 'share')
    const gas = (await sent.wait())?.gasUsed
    assertGasBelow(gas, 900_000n)
    await restore()

    const order = Uint8Array.from(Buffer.from(ORDER.toString(16), 'hex'))
    await assertConvicted(withShare(order), 'share-range')
  })

  it('A33 commitments and join keys that are no points cost the dealer', async () => {
    const dealing = ceremony.deal(DEALER)

    for (const point of [INFINITY, OFF_CURVE, OUTSIDE]) {
      await assertConvicted({ ...dealing, commitments: dealing.commitments.with(1, point) }, 'commitment')
      await restore()
    }

    const tampered = { ...dealing, joinKeys: ceremony.joinKeys.with(DEALER - 1, OUTSIDE) }
    await assertConvicted(tampered, 'join-key', ceremony.complain(dealing, MEMBER))
  })

  it('A33 a commitment that is not a valid point convicts its dealer without a complaint', async () => {
    const { dkgDisputes } = net
    const dealing = ceremony.deal(DEALER)
    const judged = (each: Dealing, index: number) => dkgDisputes.disputeCommitment(1n, ceremony.signed(each), index)
    await expect(judged(dealing, 1)).to.be.revertedWithCustomError(dkgDisputes, 'CommitmentIsValid').withArgs(1n)
    await expect(judged(dealing, 3)).to.be.revertedWithCustomError(dkgDisputes, 'NoSuchCommitment').withArgs(3n)

    for (const [bad, flaw] of [
      [{ ...dealing, commitments: dealing.commitments.with(1, OUTSIDE) }, FLAW.commitment],
      [{ ...dealing, commitments: dealing.commitments.slice(1) }, FLAW.shape],
    ] as const) {
      await expect(judged(bad, 1))
        .to.emit(dkgDisputes, 'DealerConvicted')
        .withArgs(1n, 1n, members[DEALER - 1], flaw)
      await restore()
    }
  })

  it('A33 lists of other lengths than the cluster’s cost the dealer', async () => {
    const dealing = ceremony.deal(DEALER)

    for (const tampered of [
      { ...dealing, commitments: dealing.commitments.slice(1) },
      { ...dealing, ciphertexts: dealing.ciphertexts.slice(1) },
      { ...dealing, joinKeys: dealing.joinKeys.slice(0, 3) },
    ]) {
      await assertConvicted(tampered, 'shape')
      await restore()
    }
  })

  it('A33 a false or malformed complaint penalizes the complainer, however bad the dealing is', async () => {
    const honest = ceremony.deal(DEALER)
    await assertRefuted(honest, ceremony.complain(honest, MEMBER), 'none')

    const bad = withShare()
    const complaint = ceremony.complain(bad, MEMBER)
    const { proof } = complaint

    for (const tampered of [
      { ...complaint, sharedPoint: g1ToEip2537(multiply(G, randomScalar())) },
      { ...complaint, sharedPoint: OUTSIDE },
      { ...complaint, sharedPoint: INFINITY },
      { ...complaint, proof: { ...proof, response: proof.challenge } },
      {
        ...complaint,
        proof: { ...proof, response: `0x${(BigInt(proof.response) + ORDER).toString(16).padStart(64, '0')}` as Hex },
      },
    ]) {
      await restore()
      await assertRefuted(bad, tampered, 'proof')
    }

    // The member itself signed a join key that is no point.
    await restore()

    const keyless = { ...bad, joinKeys: ceremony.joinKeys.with(MEMBER - 1, OUTSIDE) }
    await assertRefuted(keyless, complaint, 'proof')
  })

  it('A52 with too little gas nobody is convicted or penalized', async () => {
    const honest = ceremony.deal(DEALER)
    const bad = { ...honest, commitments: honest.commitments.with(1, OUTSIDE) }

    for (const [dealing, judgement] of [
      [honest, 'ComplaintRefuted'],
      [bad, 'DealerConvicted'],
    ] as const) {
      const args = [
        1n,
        ceremony.signed(dealing),
        ceremony.signedComplaint(dealing, ceremony.complain(dealing, MEMBER)),
      ] as const
      const enough = await net.dkgDisputes.disputeDealing.estimateGas(...args)
      let refused = 0

      for (let gasLimit = enough; gasLimit > 150_000n; gasLimit -= 25_000n) {
        const receipt = await (
          await net.dkgDisputes.disputeDealing(...args, { gasLimit }).catch(() => undefined)
        )?.wait()

        if (!receipt) refused++
        else {
          const names = receipt.logs
            .map((log) => net.dkgDisputes.interface.parseLog(log)?.name)
            .filter((name) => name !== undefined)
          assert.deepEqual(names, [judgement], `with ${gasLimit} gas`)
        }

        await restore()
      }

      assert.ok(refused > 5, `${refused} refused`)
    }
  })

  it('A28 a producer is penalized once for a pool and draw, whatever its faults and attempts, and nobody complains about its own dealing', async () => {
    const bad = withShare()
    await ceremony.dispute(bad, ceremony.complain(bad, MEMBER))

    for (const member of [MEMBER, 1]) {
      const twice = ceremony.dealBadly(DEALER, member)
      await expect(ceremony.dispute(twice, ceremony.complain(twice, member)))
        .to.be.revertedWithCustomError(net.dkgDisputes, 'AlreadyJudged')
        .withArgs(members[DEALER - 1])
    }

    const later = await createCeremony(net, 1, { attempt: 2 })
    const again = later.dealBadly(DEALER, MEMBER)
    const honest = later.deal(1)
    await expect(later.dispute(again, later.complain(again, MEMBER))).to.be.revertedWithCustomError(
      net.dkgDisputes,
      'AlreadyJudged',
    )
    await expect(later.dispute(honest, later.complain(honest, DEALER))).to.be.revertedWithCustomError(
      net.dkgDisputes,
      'AlreadyJudged',
    )
    // Another producer still pays, once.
    await expect(later.dispute(honest, later.complain(honest, MEMBER))).to.emit(net.dkgDisputes, 'ComplaintRefuted')

    const other = ceremony.deal(4)
    await expect(ceremony.dispute(other, ceremony.complain(other, MEMBER))).to.be.revertedWithCustomError(
      net.dkgDisputes,
      'AlreadyJudged',
    )

    const own = ceremony.deal(DEALER)
    await expect(ceremony.dispute(own, ceremony.complain(own, DEALER))).to.be.revertedWithCustomError(
      net.dkgDisputes,
      'OwnDealing',
    )
  })

  it('A18 what was signed for another pool or round, or by another member, convicts and penalizes nobody', async () => {
    const { dkgDisputes } = net
    type Signed = Omit<ReturnType<typeof ceremony.signedComplaint>, 'member'> & { readonly member: number }
    const send = (dealing: ReturnType<typeof ceremony.signed>, complaint: Signed, pool = 1n) =>
      dkgDisputes.disputeDealing(pool, dealing, complaint)
    const bad = withShare()
    const complaint = ceremony.complain(bad, MEMBER)
    const dealt = ceremony.signed(bad)
    const complained = ceremony.signedComplaint(bad, complaint)
    // The dealer's signature covers the proof for its constant term.
    await expect(send({ ...dealt, proof: '0x' }, complained)).to.be.revertedWithCustomError(dkgDisputes, 'WrongSigner')

    // The dealer's signature of its own join key says nothing about the member's.
    const borrowed = { ...complained, joinSignature: dealt.joinSignature }
    await expect(send(dealt, borrowed)).to.be.revertedWithCustomError(dkgDisputes, 'WrongSigner')
    // There is no old key whose public shares a dealing of a key generation could miss.
    await expect(dkgDisputes.disputeConstantTerm(1n, dealt, '0x')).to.be.revertedWithCustomError(
      dkgDisputes,
      'NoCeremony',
    )

    for (const changes of [{ poolId: toPoolId(2) }, { drawId: 2 }, { attempt: 2 }]) {
      const other = await createCeremony(net, 1, changes)
      await expect(send(other.signed(bad), complained)).to.be.revertedWithCustomError(dkgDisputes, 'WrongSigner')
      await expect(send(dealt, other.signedComplaint(bad, complaint))).to.be.revertedWithCustomError(
        dkgDisputes,
        'WrongSigner',
      )
    }

    await expect(send(ceremony.signed(bad, 1), complained)).to.be.revertedWithCustomError(dkgDisputes, 'WrongSigner')
    await expect(send(dealt, ceremony.signedComplaint(bad, complaint, 1))).to.be.revertedWithCustomError(
      dkgDisputes,
      'WrongSigner',
    )
    await expect(send(dealt, { ...complained, member: 5 })).to.be.revertedWithCustomError(dkgDisputes, 'NoSuchMember')
    await expect(send(dealt, { ...complained, member: 0 })).to.be.revertedWithCustomError(dkgDisputes, 'NoSuchMember')
    await expect(send({ ...dealt, dealer: 5 as never }, complained)).to.be.revertedWithCustomError(
      dkgDisputes,
      'NoSuchMember',
    )
    await expect(send(dealt, complained, 2n)).to.be.revertedWithCustomError(dkgDisputes, 'NoCeremony')
    await send(dealt, complained)
  })

  it('A33 judges a dealing after the key is made, and after the pool has expired', async () => {
    await net.completeDkg(1)
    await net.wait({ days: 8 })
    await net.pools.expire(1)
    await assertConvicted(withShare(), 'share')
  })

  it('A33 a dealer pays for a bad share, a member for a false complaint, and nobody of the next cluster deals', async () => {
    const { dkgDisputes } = net
    const shares = members.map(randomScalar)
    const publicShares = concat(
      shares.map((share) => bls12_381.G1.Point.BASE.multiply(BigInt(hexlify(scalarToBytes(share)))).toBytes()),
    )
    await net.completeDkg(1, { publicShares })
    await net.deposit(1)
    await net.advance({ epochs: TERM })
    await net.clusters.requestDraw(1)
    await net.draw()
    // The evidence of the key generation held until this draw.
    await expect(ceremony.dispute(withShare(), ceremony.complain(withShare(), MEMBER))).to.be.revertedWithCustomError(
      dkgDisputes,
      'NoSuchMember',
    )

    const rotation = await createCeremony(net, 1)
    const { next } = await net.clusters.cluster(1)
    const drawn = await net.save()
    const index = members.findIndex((id) => id !== next[0])
    const honest = rotation.deal(5 + index, shares[index])
    const dispute = (dealing: Dealing) => rotation.dispute(dealing, rotation.complain(dealing, 1))
    const term = (dealing: Dealing, known = publicShares) =>
      dkgDisputes.disputeConstantTerm(1n, rotation.signed(dealing), known)
    await expect(dispute(honest)).to.emit(dkgDisputes, 'ComplaintRefuted').withArgs(1n, 2n, next[0], members[index])
    await expect(dispute(rotation.deal(2))).to.be.revertedWithCustomError(dkgDisputes, 'NoSuchMember')
    await expect(term(honest)).to.be.revertedWithCustomError(dkgDisputes, 'ConstantTermFits')
    await expect(term(honest, `0x${'11'.repeat(192)}`)).to.be.revertedWithCustomError(dkgDisputes, 'WrongPublicShares')

    for (const [send, flaw] of [
      [() => dispute(rotation.dealBadly(5 + index, 1)), FLAW.share],
      [() => term({ ...honest, commitments: honest.commitments.slice(1) }), FLAW.shape],
      [() => term({ ...honest, commitments: honest.commitments.with(0, INFINITY) }), FLAW.commitment],
      [() => term(rotation.deal(5 + index)), FLAW.constantTerm],
    ] as const) {
      await drawn()
      await expect(send()).to.emit(dkgDisputes, 'DealerConvicted').withArgs(1n, 2n, members[index], flaw)
    }
  })

  it('a dealer that was convicted can be convicted again in the next draw of that pool', async () => {
    await assertConvicted(withShare(), 'share')
    await net.completeDkg(1)
    await net.deposit(1)
    await net.advance({ epochs: TERM })
    await net.clusters.requestDraw(1)
    await net.draw()

    const dealer = at(members, DEALER - 1)
    const receiver = (await net.clusters.cluster(1)).next.findIndex((id) => id !== dealer) + 1
    const rotation = await createCeremony(net, 1)
    const dealing = rotation.dealBadly(members.length + DEALER, receiver)
    await expect(rotation.dispute(dealing, rotation.complain(dealing, receiver)))
      .to.emit(net.dkgDisputes, 'DealerConvicted')
      .withArgs(1n, 2n, dealer, FLAW.share)
  })
})
