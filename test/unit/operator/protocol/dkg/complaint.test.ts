import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { describe, it } from 'node:test'
import { keccak256 } from 'ethers'
import type { Hex, MemberIndex } from '#common/ids.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import type { Complaint, Dealing } from '#operator/ports/ceremony.ts'
import { proveDleq, verifyDleq } from '#operator/protocol/bls/dleq.ts'
import { G, g1ToEip2537, multiply } from '#operator/protocol/bls/points.ts'
import { bigIntToBytes, scalarFromBigInt, scalarToBytes } from '#operator/protocol/bls/scalars.ts'
import { judgeComplaint, makeComplaint } from '#operator/protocol/dkg/complaint.ts'
import { encodeBinding } from '#operator/protocol/dkg/context.ts'
import { deriveSharePad, parseJoinKey, xorShare } from '#operator/protocol/dkg/dealing.ts'
import { createPossessionStatement, verifyPossession } from '#operator/protocol/dkg/join.ts'
import { NobleG1, order, outsideSubgroup } from '#test/support/operator/bls.ts'
import { createCeremony, noProof } from '#test/support/operator/dkg.ts'

const DEALER = 2 as MemberIndex
const MEMBER = 3 as MemberIndex
const ceremony = createCeremony(5n, 4)
const { context, getJoinSecret } = ceremony
const honest = ceremony.dealings[DEALER - 1] as Dealing
const complain = (dealing: Dealing, member: MemberIndex = MEMBER): Complaint =>
  makeComplaint(context, { dealing, member }, { ephemeral: getJoinSecret(member) })

const encrypt = (share: bigint): Hex => {
  const shared = multiply(parseJoinKey(honest.joinKeys[MEMBER - 1] ?? '0x', MEMBER), getJoinSecret(DEALER))
  return bytesToHex(xorShare(bigIntToBytes(share), deriveSharePad(shared, context, DEALER, MEMBER)))
}

const dealt = (share: bigint): Dealing => ({
  ...honest,
  ciphertexts: honest.ciphertexts.with(MEMBER - 1, encrypt(share)),
})

const toNoblePoint = (hex: Hex) => {
  const [x = 0n, y = 0n] = [hex.slice(2, 130), hex.slice(130)].map((digits) => BigInt(`0x${digits}`))
  return NobleG1.fromAffine({ x, y })
}

const eip2537 = (point: InstanceType<typeof NobleG1>): string => {
  const { x, y } = point.toAffine()
  return [x, y].map((value) => value.toString(16).padStart(128, '0')).join('')
}

describe('complaints', () => {
  it('A33 convict the dealer if they are true, and name its fault', () => {
    const faults = [
      [dealt(77n), 'share'],
      [dealt(order), 'share-range'],
      [dealt(2n ** 256n - 1n), 'share-range'],
      [{ ...honest, commitments: honest.commitments.with(1, `0x${'00'.repeat(128)}`) }, 'commitment'],
      [{ ...honest, commitments: honest.commitments.slice(1) }, 'shape'],
      [{ ...honest, ciphertexts: [...honest.ciphertexts, null] }, 'shape'],
      [{ ...honest, ciphertexts: honest.ciphertexts.with(MEMBER - 1, null) }, null],
    ] as const

    for (const [dealing, fault] of faults) {
      const judgement = judgeComplaint(context, dealing, complain(dealing))
      assert.equal(judgement.guilty, 'dealer')
      if (fault !== null) assert.equal(judgement.fault, fault)
    }
  })

  it('A33 convict the complainer if they are false, or if their proof is invalid however bad the dealing is', () => {
    assert.deepEqual(judgeComplaint(context, honest, complain(honest)), { guilty: 'complainer', fault: 'none' })

    const bad = dealt(77n)
    const complaint = complain(bad)
    const { proof } = complaint
    const other = g1ToEip2537(multiply(G, scalarFromBigInt(9n)))
    const { x, y } = outsideSubgroup()
    const outside: Hex = `0x${[x, y].map((value) => value.toString(16).padStart(128, '0')).join('')}`
    const tampered: Complaint[] = [
      { ...complaint, sharedPoint: other },
      { ...complaint, sharedPoint: outside },
      { ...complaint, sharedPoint: `0x${'00'.repeat(128)}` },
      { ...complaint, proof: { ...proof, response: proof.challenge } },
      { ...complaint, proof: { ...proof, response: bytesToHex(bigIntToBytes(BigInt(proof.response) + order)) } },
      // These complaints are about another dealer's point, and by another member.
      { ...complain(ceremony.dealings[0] as Dealing), dealer: DEALER },
      { ...complain(bad, 1 as MemberIndex), member: MEMBER },
    ]
    for (const invalid of tampered)
      assert.deepEqual(judgeComplaint(context, bad, invalid), { guilty: 'complainer', fault: 'proof' })
  })

  it('A18 are invalid in any other ceremony', () => {
    const bad = dealt(77n)
    const complaint = complain(bad)

    for (const change of [{ chainId: 2n }, { poolId: 4 as typeof context.poolId }, { drawId: 3 }, { attempt: 2 }]) {
      const otherContext = { ...context, ...change }
      assert.deepEqual(judgeComplaint(otherContext, bad, complaint), { guilty: 'complainer', fault: 'proof' })
    }
  })

  it('match what noble computes: the shared point, its proof and the share', () => {
    const bad = dealt(77n)
    const { sharedPoint, proof } = complain(bad)
    const secret = BigInt(bytesToHex(scalarToBytes(getJoinSecret(MEMBER))))
    const dealerKey = toNoblePoint(honest.joinKeys[DEALER - 1] ?? '0x')
    const memberKey = NobleG1.BASE.multiply(secret)
    const shared = dealerKey.multiply(secret)
    assert.equal(sharedPoint, `0x${eip2537(shared)}`)

    const challenge = BigInt(proof.challenge)
    const response = BigInt(proof.response)
    const commitments = [
      NobleG1.BASE.multiply(response).add(memberKey.multiply(challenge)),
      dealerKey.multiply(response).add(shared.multiply(challenge)),
    ]
    const label = keccak256(Buffer.from('open-pools/dkg/shared-point')).slice(2)
    const binding = Buffer.from(encodeBinding(context, DEALER, MEMBER)).toString('hex')
    const points = [NobleG1.BASE, memberKey, dealerKey, shared, ...commitments].map(eip2537)
    assert.equal(BigInt(keccak256(`0x${label}${binding}${points.join('')}`)) % order, challenge)

    const pad = createHash('sha256')
      .update(hexToBytes(`0x${shared.toHex(true)}`))
      .update(Buffer.from(binding, 'hex'))
      .digest()
    const opened = BigInt(`0x${pad.toString('hex')}`) ^ BigInt(bad.ciphertexts[MEMBER - 1] ?? '0x')
    assert.equal(opened, 77n)
  })
})

describe('possession of join keys', () => {
  const joinKey = honest.joinKeys[DEALER - 1] ?? '0x'
  const proof = proveDleq(createPossessionStatement(context, DEALER, joinKey), getJoinSecret(DEALER))

  it('is proven only by the holder of the secret, for its own member index and ceremony', () => {
    assert.ok(verifyPossession(context, { member: DEALER, joinKey, proof }))
    assert.ok(verifyDleq(createPossessionStatement(context, DEALER, joinKey), proof))

    const others = [{ chainId: 2n }, { drawId: 3 }, { poolId: 4 as typeof context.poolId }, { attempt: 2 }]
    for (const change of others)
      assert.ok(!verifyPossession({ ...context, ...change }, { member: DEALER, joinKey, proof }))
    assert.ok(!verifyPossession(context, { member: DEALER, joinKey, proof: { ...proof, challenge: proof.response } }))
    assert.ok(!verifyPossession(context, { member: DEALER, joinKey, proof: noProof }))
  })

  it('cannot be proven for a copied key, whose bad dealing would make a complaint reveal an honest share', () => {
    // The thief joins as member 4 with the dealer's key and its proof, and deals garbage to member 3.
    assert.ok(!verifyPossession(context, { member: 4 as MemberIndex, joinKey, proof }))

    // This is why the join must be rejected: member 3's complaint would reveal the very point that encrypts the honest
    // dealer's share.
    const joinKeys = honest.joinKeys.with(3, joinKey)
    const garbage: Dealing = { ...dealt(77n), dealer: 4 as MemberIndex, joinKeys }
    const { sharedPoint } = complain(garbage)
    const stolen = xorShare(
      hexToBytes(honest.ciphertexts[MEMBER - 1] ?? '0x'),
      deriveSharePad(parseJoinKey(sharedPoint, MEMBER), context, DEALER, MEMBER),
    )
    const share = ceremony.polynomial(DEALER).reduce((sum, coefficient, k) => {
      return (sum + BigInt(bytesToHex(scalarToBytes(coefficient))) * BigInt(MEMBER) ** BigInt(k)) % order
    }, 0n)
    assert.equal(BigInt(bytesToHex(stolen)), share)
  })
})

it('a join key that is missing or no point gets no complaint, proves no possession, and convicts its dealer', () => {
  for (const [joinKey, code] of [
    [null, 'BAD_DEALING_SHAPE'],
    [`0x${'00'.repeat(128)}`, 'BAD_JOIN_KEY'],
  ] as const) {
    const dealing = { ...honest, joinKeys: honest.joinKeys.with(DEALER - 1, joinKey) }
    assert.throws(() => complain(dealing), { code })
    assert.equal(verifyPossession(context, { member: DEALER, joinKey: joinKey ?? '0x', proof: noProof }), false)
    assert.deepEqual(judgeComplaint(context, dealing, complain(honest)), { guilty: 'dealer', fault: 'join-key' })
  }
})

it('judgeComplaint convicts a dealer whose list of join keys is too long', () => {
  const dealing = { ...honest, joinKeys: [...honest.joinKeys, null] }
  assert.deepEqual(judgeComplaint(context, dealing, complain(honest)), { guilty: 'dealer', fault: 'shape' })
})
