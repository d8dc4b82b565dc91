import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { TypedDataEncoder } from 'ethers'
import type { BlsSignature, MemberIndex } from '../../../../../client/ids.ts'
import { type AbsenceMessage, decodeCeremony, encodeCeremony } from '../../../../../operator/protocol/messages/ceremony-codec.ts'
import { dkgFailureDigest, rotationFailureDigest } from '../../../../../operator/protocol/messages/failure.ts'
import { decodeRotation, encodeRotation } from '../../../../../operator/protocol/messages/rotation-codec.ts'
import { ceremonyFrom } from '../dkg/support.ts'
import { rotationFrom } from '../resharing/support.ts'

const { context } = ceremonyFrom(11n, 4)
const { rotation } = rotationFrom(21n, { presentSize: 4, size: 4 })
const typesOf = (name: string, fields: readonly string[]) => ({
  [name]: [
    { name: 'poolId', type: 'uint32' },
    { name: 'round', type: 'uint32' },
    ...fields.map((field) => ({ name: field, type: 'uint256' })),
  ],
})

describe('names of absent members', () => {
  it('is signed as the contracts check it', () => {
    const domain = { name: 'Open Pools', version: '1', chainId: context.chainId, verifyingContract: context.contract }
    const { poolId, round } = context
    for (const absent of [0n, 0b1010n, 2n ** 127n]) {
      const value = { poolId, round, absent }
      assert.equal(dkgFailureDigest(context, absent), TypedDataEncoder.hash(domain, typesOf('DkgFailure', ['absent']), value))
    }
    const both = { absentPresent: 0b0001n, absentNext: 0b0100n }
    const value = { poolId: rotation.poolId, round: rotation.round, attempt: rotation.attempt, ...both }
    const judge = { ...domain, chainId: rotation.chainId, verifyingContract: rotation.contract }
    const types = typesOf('RotationFailure', ['absentPresent', 'absentNext'])
    types.RotationFailure?.splice(2, 0, { name: 'attempt', type: 'uint32' })
    assert.equal(rotationFailureDigest(rotation, both), TypedDataEncoder.hash(judge, types, value))
  })

  it('comes back as it was sent, of members that there are', () => {
    const said = (member: number): AbsenceMessage => ({
      kind: 'absence',
      member: member as MemberIndex,
      absent: 0b1001n,
      signature: `0x${'ab'.repeat(96)}` as BlsSignature,
    })
    assert.deepEqual(decodeCeremony(encodeCeremony(context, said(4)), context), said(4))
    assert.throws(() => decodeCeremony(encodeCeremony(context, said(5)), context))
    assert.deepEqual(decodeRotation(encodeRotation(rotation, said(8)), rotation), said(8))
    assert.throws(() => decodeRotation(encodeRotation(rotation, said(9)), rotation))
  })
})
