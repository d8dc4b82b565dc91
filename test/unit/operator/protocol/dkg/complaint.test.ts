import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { describe, it } from 'node:test'
import { concat, keccak256 } from 'ethers'
import type { Hex, MemberIndex } from '#common/ids.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import type { Complaint, Dealing } from '#operator/ports/ceremony.ts'
import type { Scalar } from '#operator/protocol/bls/backend.ts'
import { proveDleq, verifyDleq } from '#operator/protocol/bls/dleq.ts'
import { G, g1ToEip2537, multiply } from '#operator/protocol/bls/points.ts'
import { bigIntToBytes, scalarFromBigInt, scalarToBytes } from '#operator/protocol/bls/scalars.ts'
import { judgeComplaint, makeComplaint } from '#operator/protocol/dkg/complaint.ts'
import { encodeBinding } from '#operator/protocol/dkg/context.ts'
import { deriveSharePad, parseJoinKey, xorShare } from '#operator/protocol/dkg/dealing.ts'
import { createPossessionStatement, verifyPossession } from '#operator/protocol/dkg/join.ts'
import { at } from '#test/support/at.ts'
import { evaluateBigInt, NobleG1, order, outsideSubgroup, toEip2537 } from '#test/support/operator/bls.ts'
import { createCeremony, noProof, OTHER_CEREMONIES } from '#test/support/operator/dkg.ts'

const DEALER = 2 as MemberIndex
const MEMBER = 3 as MemberIndex
const INFINITY = toEip2537(0n, 0n)
const WRONG_SHARE = 77n

const { context, dealings, joinKeys, getJoinSecret, polynomial } = createCeremony(5n, 4)
const honestDealing = at(dealings, DEALER - 1)
const dealerJoinKey = at(joinKeys, DEALER - 1)

const complain = (dealing: Dealing, member: MemberIndex = MEMBER): Complaint =>
  makeComplaint(context, { dealing, member }, { ephemeral: getJoinSecret(member) })
const toBigInt = (scalar: Scalar): bigint => BigInt(bytesToHex(scalarToBytes(scalar)))

/** Returns the dealer's dealing with `share` encrypted for `MEMBER`, in place of the right one. */
function dealShare(share: bigint): Dealing {
  const sharedPoint = multiply(parseJoinKey(at(joinKeys, MEMBER - 1), MEMBER), getJoinSecret(DEALER))
  const ciphertext = bytesToHex(xorShare(bigIntToBytes(share), deriveSharePad(sharedPoint, context, DEALER, MEMBER)))
  return { ...honestDealing, ciphertexts: honestDealing.ciphertexts.with(MEMBER - 1, ciphertext) }
}

const badDealing = dealShare(WRONG_SHARE)
const trueComplaint = complain(badDealing)

describe('judgeComplaint', () => {
  const { commitments, ciphertexts } = honestDealing

  for (const { flaw, dealing, fault } of [
    { flaw: 'a share that does not match the commitments', dealing: badDealing, fault: 'share' },
    { flaw: 'a share equal to the group order', dealing: dealShare(order), fault: 'share-range' },
    { flaw: 'a share with all 256 bits set', dealing: dealShare(2n ** 256n - 1n), fault: 'share-range' },
    {
      flaw: 'a commitment at infinity',
      dealing: { ...honestDealing, commitments: commitments.with(1, INFINITY) },
      fault: 'commitment',
    },
    { flaw: 'too few commitments', dealing: { ...honestDealing, commitments: commitments.slice(1) }, fault: 'shape' },
    {
      flaw: 'too many ciphertexts',
      dealing: { ...honestDealing, ciphertexts: [...ciphertexts, null] },
      fault: 'shape',
    },
    { flaw: 'too many join keys', dealing: { ...honestDealing, joinKeys: [...joinKeys, null] }, fault: 'shape' },
  ]) {
    it(`A33 convicts the dealer of ${flaw}`, () => {
      const judgement = judgeComplaint(context, dealing, complain(dealing))

      assert.deepEqual(judgement, { guilty: 'dealer', fault })
    })
  }

  it('A33 convicts a dealer that has left out the complainer’s share', () => {
    const dealing = { ...honestDealing, ciphertexts: ciphertexts.with(MEMBER - 1, null) }

    const { guilty } = judgeComplaint(context, dealing, complain(dealing))

    assert.equal(guilty, 'dealer')
  })

  it('A33 convicts a member that complains about an honest dealing', () => {
    const judgement = judgeComplaint(context, honestDealing, complain(honestDealing))

    assert.deepEqual(judgement, { guilty: 'complainer', fault: 'none' })
  })

  // A complaint reveals the point that decrypts the share, and proves that it is the right point.
  const { proof } = trueComplaint
  const outside = outsideSubgroup()
  const responsePlusOrder = bytesToHex(bigIntToBytes(BigInt(proof.response) + order))

  for (const [flaw, complaint] of Object.entries<Complaint>({
    'reveals a wrong point': { ...trueComplaint, sharedPoint: g1ToEip2537(multiply(G, scalarFromBigInt(9n))) },
    'reveals a point outside the subgroup': { ...trueComplaint, sharedPoint: toEip2537(outside.x, outside.y) },
    'reveals the point at infinity': { ...trueComplaint, sharedPoint: INFINITY },
    'has a proof with a wrong response': { ...trueComplaint, proof: { ...proof, response: proof.challenge } },
    'has a proof with an unreduced response': { ...trueComplaint, proof: { ...proof, response: responsePlusOrder } },
    'was made about another dealer': { ...complain(at(dealings, 0)), dealer: DEALER },
    'was made by another member': { ...complain(badDealing, 1 as MemberIndex), member: MEMBER },
  })) {
    it(`A33 convicts the complainer, even of a bad dealing, if the complaint ${flaw}`, () => {
      const judgement = judgeComplaint(context, badDealing, complaint)

      assert.deepEqual(judgement, { guilty: 'complainer', fault: 'proof' })
    })
  }

  for (const [part, change] of Object.entries(OTHER_CEREMONIES)) {
    it(`A18 rejects the proof of a true complaint that is replayed for another ${part}`, () => {
      const judgement = judgeComplaint({ ...context, ...change }, badDealing, trueComplaint)

      assert.deepEqual(judgement, { guilty: 'complainer', fault: 'proof' })
    })
  }
})

describe('makeComplaint, recomputed with the independent library noble', () => {
  type Point = typeof NobleG1.BASE
  const encode = (point: Point): Hex => toEip2537(point.toAffine().x, point.toAffine().y)

  const memberSecret = toBigInt(getJoinSecret(MEMBER))
  const memberKey = NobleG1.BASE.multiply(memberSecret)
  const dealerKey = NobleG1.BASE.multiply(toBigInt(getJoinSecret(DEALER)))
  const sharedPoint = dealerKey.multiply(memberSecret)
  const binding = encodeBinding(context, DEALER, MEMBER)

  it('reveals the Diffie–Hellman point of the member’s and the dealer’s join keys', () => {
    assert.equal(trueComplaint.sharedPoint, encode(sharedPoint))
  })

  it('proves that point with a challenge that hashes the label, the ceremony, the points and the commitments', () => {
    const challenge = BigInt(trueComplaint.proof.challenge)
    const response = BigInt(trueComplaint.proof.response)
    const commitments = [
      NobleG1.BASE.multiply(response).add(memberKey.multiply(challenge)),
      dealerKey.multiply(response).add(sharedPoint.multiply(challenge)),
    ]
    const labelHash = keccak256(Buffer.from('open-pools/dkg/shared-point'))
    const points = [NobleG1.BASE, memberKey, dealerKey, sharedPoint, ...commitments].map(encode)

    const expectedChallenge = BigInt(keccak256(concat([labelHash, binding, ...points]))) % order

    assert.equal(challenge, expectedChallenge)
  })

  it('lets anyone decrypt the disputed share, with the hash of that point as the pad', () => {
    const pad = createHash('sha256').update(sharedPoint.toBytes(true)).update(binding).digest()
    const ciphertext = badDealing.ciphertexts[MEMBER - 1] ?? assert.fail()

    const share = BigInt(bytesToHex(pad)) ^ BigInt(ciphertext)

    assert.equal(share, WRONG_SHARE)
  })
})

describe('verifyPossession', () => {
  const statement = createPossessionStatement(context, DEALER, dealerJoinKey)
  const proof = proveDleq(statement, getJoinSecret(DEALER))
  const join = { member: DEALER, joinKey: dealerJoinKey, proof }
  const THIEF = 4 as MemberIndex

  it('accepts a proof by the holder of the join key’s secret', () => {
    assert.ok(verifyDleq(statement, proof))
    assert.ok(verifyPossession(context, join))
  })

  for (const [part, change] of Object.entries(OTHER_CEREMONIES)) {
    it(`rejects a proof that is replayed for another ${part}`, () => {
      assert.equal(verifyPossession({ ...context, ...change }, join), false)
    })
  }

  it('rejects a proof with a wrong challenge', () => {
    assert.equal(verifyPossession(context, { ...join, proof: { ...proof, challenge: proof.response } }), false)
  })

  it('rejects a proof that is all zeros', () => {
    assert.equal(verifyPossession(context, { ...join, proof: noProof }), false)
  })

  it('rejects a join key and its proof if another member has copied them', () => {
    assert.equal(verifyPossession(context, { ...join, member: THIEF }), false)
  })

  it('is needed because a complaint about a dealer with a copied join key would reveal an honest share', () => {
    // The thief has joined with the honest dealer's key, and deals garbage to provoke a complaint.
    const thiefsDealing = { ...badDealing, dealer: THIEF, joinKeys: joinKeys.with(THIEF - 1, dealerJoinKey) }
    const honestCiphertext = honestDealing.ciphertexts[MEMBER - 1] ?? assert.fail()
    const honestShare = evaluateBigInt(polynomial(DEALER).map(toBigInt), BigInt(MEMBER))

    const revealedPoint = parseJoinKey(complain(thiefsDealing).sharedPoint, MEMBER)

    const stolen = xorShare(hexToBytes(honestCiphertext), deriveSharePad(revealedPoint, context, DEALER, MEMBER))
    assert.equal(BigInt(bytesToHex(stolen)), honestShare)
  })
})

for (const { flaw, joinKey, code } of [
  { flaw: 'missing', joinKey: null, code: 'BAD_DEALING_SHAPE' },
  { flaw: 'the point at infinity', joinKey: INFINITY, code: 'BAD_JOIN_KEY' },
]) {
  describe(`if a dealer’s own join key is ${flaw}`, () => {
    const dealing = { ...honestDealing, joinKeys: honestDealing.joinKeys.with(DEALER - 1, joinKey) }

    it('makeComplaint refuses to complain about its dealing', () => {
      assert.throws(() => complain(dealing), { code })
    })

    it('verifyPossession returns false instead of throwing', () => {
      assert.equal(verifyPossession(context, { member: DEALER, joinKey: joinKey ?? '0x', proof: noProof }), false)
    })

    it('judgeComplaint convicts the dealer, whatever the complaint says', () => {
      const judgement = judgeComplaint(context, dealing, complain(honestDealing))

      assert.deepEqual(judgement, { guilty: 'dealer', fault: 'join-key' })
    })
  })
}
