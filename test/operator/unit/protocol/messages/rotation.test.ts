import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { BlsSignature, EcdsaSignature, Hex, MemberIndex, Root } from '../../../../../client/ids.ts'
import type { Dealing } from '../../../../../operator/core/ports/ceremony.ts'
import { CodecError } from '../../../../../operator/protocol/messages/bytes.ts'
import { dealingHash } from '../../../../../operator/protocol/messages/ceremony.ts'
import { peekCeremony } from '../../../../../operator/protocol/messages/ceremony-codec.ts'
import { decodeRotation, encodeRotation, type RotationMessage } from '../../../../../operator/protocol/messages/rotation-codec.ts'
import { rotationFrom } from '../resharing/support.ts'

const made = rotationFrom(21n, { presentSize: 4, size: 4 })
const { rotation } = made
const hex = (bytes: number): Hex => `0x${'ab'.repeat(bytes)}`
const signature = hex(65) as EcdsaSignature
const proof = { challenge: hex(32), response: hex(32) }

describe('messages of a rotation', () => {
  it('come back as they were sent, and nothing else is one', () => {
    const member = 3 as MemberIndex
    const messages: readonly RotationMessage[] = [
      { kind: 'join', member, joinKey: hex(128), proof, publicShares: [], signature },
      { kind: 'join', member: 8 as MemberIndex, joinKey: hex(128), proof, publicShares: rotation.presentPublicShares, signature },
      { kind: 'dealing', dealing: made.deal(2), signature },
      { kind: 'dealing', dealing: made.deal(4, { joined: [1, 2, 4] }), signature },
      {
        kind: 'complaint',
        complaint: { dealer: 5 as MemberIndex, member, sharedPoint: hex(128), proof },
        about: hex(32) as Root,
        signature,
      },
      {
        ...{
          kind: 'result',
          member,
          groupKey: rotation.groupKey,
          publicShares: rotation.presentPublicShares,
          transcriptRoot: hex(32) as Root,
        },
        partial: hex(96) as BlsSignature,
      },
      { kind: 'signature', member: 8 as MemberIndex, signature: hex(96) as BlsSignature },
    ]
    for (const message of messages) {
      const bytes = encodeRotation(rotation, message)
      assert.deepEqual(peekCeremony(bytes), { poolId: rotation.poolId, round: rotation.round, attempt: rotation.attempt })
      assert.deepEqual(decodeRotation(bytes, rotation), message)
      for (const cut of [0, 5, 12, 13, bytes.length - 1]) assert.throws(() => decodeRotation(bytes.subarray(0, cut), rotation))
      assert.throws(() => decodeRotation(Buffer.concat([bytes, Buffer.alloc(1)]), rotation))
      // No cluster has this member.
      const nobody = Buffer.from(bytes)
      nobody.writeUInt32BE(99, 13)
      assert.throws(() => decodeRotation(nobody, rotation))
    }
  })

  it('A33 hold nothing in one form only: zeros hash alike, so two dealings would pass for one', () => {
    const honest = made.deal(2)
    const signedOf = (change: Partial<Dealing>) =>
      encodeRotation(rotation, { kind: 'dealing', dealing: { ...honest, ...change }, signature })
    const withText = (text: Hex | null) => ({ ciphertexts: honest.ciphertexts.with(1, text) })
    const withKey = (key: Hex | null) => ({ joinKeys: honest.joinKeys.with(1, key) })
    const [noText, noKey] = [32, 128].map((size): Hex => `0x${'00'.repeat(size)}`)
    assert.ok(noText !== undefined && noKey !== undefined)
    assert.equal(dealingHash(rotation, { ...honest, ...withText(null) }), dealingHash(rotation, { ...honest, ...withText(noText) }))
    assert.equal(dealingHash(rotation, { ...honest, ...withKey(null) }), dealingHash(rotation, { ...honest, ...withKey(noKey) }))
    const read = (change: Partial<Dealing>) => decodeRotation(signedOf(change), rotation)
    assert.deepEqual(read(withText(noText)), { kind: 'dealing', dealing: { ...honest, ...withText(null) }, signature })
    assert.deepEqual(read(withKey(noKey)), { kind: 'dealing', dealing: { ...honest, ...withKey(null) }, signature })
    assert.throws(() => read({ commitments: honest.commitments.slice(1) }), CodecError)
  })
})
