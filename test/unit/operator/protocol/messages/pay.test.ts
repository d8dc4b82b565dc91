import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { describe, it } from 'node:test'
import { Signature, TypedDataEncoder } from 'ethers'
import type { EcdsaSignature, Epoch, Hex, MemberIndex, PoolId, Root } from '#common/ids.ts'
import { CodecError } from '#operator/protocol/messages/bytes.ts'
import { signEcdsa, toCompactSignature } from '#operator/protocol/messages/ecdsa.ts'
import { getDomainSeparator } from '#operator/protocol/messages/eip712.ts'
import { computeParticipationDigest } from '#operator/protocol/messages/participation.ts'
import { decodePayMessage, encodePayMessage, type PayMessage } from '#operator/protocol/messages/pay.ts'

const term = { poolId: 7 as PoolId, termStart: 100 as Epoch }
const signature = `0x${'ab'.repeat(64)}1b` as EcdsaSignature
const participation = [10_000, 0, 9_999, 5_000]
const votes = [1, 4].map((index) => ({ memberIndex: index as MemberIndex, signature }))
const reports = votes.map((vote) => ({ ...vote, participation }))
const messages: readonly PayMessage[] = [
  { term, kind: 'reports', reports },
  { term, kind: 'vote', signature },
  { term, kind: 'signed', participation, votes },
  { term, kind: 'request' },
]

describe('pay messages', () => {
  it('round-trip', () => {
    for (const message of messages) assert.deepEqual(decodePayMessage(encodePayMessage(message)), message)
  })

  it('are rejected if truncated, extended, of an unknown kind, or out of range', () => {
    const [first] = messages
    const bytes = encodePayMessage(first as PayMessage)
    const cases = [bytes.subarray(0, -1), Uint8Array.from([...bytes, 0]), Uint8Array.from([5, ...bytes.subarray(1)])]
    for (const wrong of cases) assert.throws(() => decodePayMessage(wrong), CodecError)

    const twice = encodePayMessage({ term, kind: 'reports', reports: [...reports, ...reports] })
    assert.throws(() => decodePayMessage(twice), { code: 'MALFORMED', message: /ascending order/ })

    const doubled = encodePayMessage({ term, kind: 'signed', participation, votes: [...votes, ...votes] })
    assert.throws(() => decodePayMessage(doubled), { code: 'MALFORMED', message: /ascending order/ })

    const outOfRange = encodePayMessage({ term, kind: 'signed', participation: [10_001], votes })
    assert.throws(() => decodePayMessage(outOfRange), { code: 'MALFORMED' })
    for (let i = 0; i < 500; i++) assert.throws(() => decodePayMessage(randomBytes(i)), CodecError)
  })

  it('are signed as the contract hashes a participation', () => {
    const verifyingContract = `0x${'99'.repeat(20)}` as Hex
    const types = {
      Participation: [
        { name: 'poolId', type: 'uint32' },
        { name: 'termStart', type: 'uint32' },
        { name: 'participation', type: 'uint16[]' },
      ],
    }
    const expected = TypedDataEncoder.hash(
      { name: 'Open Pools', version: '1', chainId: 5n, verifyingContract },
      types,
      {
        ...term,
        participation,
      },
    )
    const domain = getDomainSeparator({ chainId: 5n, contract: verifyingContract })
    assert.equal(computeParticipationDigest('Participation', domain, { ...term, participation }), expected)
    assert.notEqual(computeParticipationDigest('SeenParticipation', domain, { ...term, participation }), expected)
  })

  it('have signatures that EIP-2098 shortens', () => {
    const parities = new Set<number>()

    for (let i = 1; i <= 20; i++) {
      const signed = signEcdsa(`0x${'00'.repeat(31)}${i.toString(16).padStart(2, '0')}` as Root, Buffer.alloc(32, 7))
      const { r, yParityAndS, yParity } = Signature.from(signed)
      assert.deepEqual(toCompactSignature(signed), { r, vs: yParityAndS })

      parities.add(yParity)
    }

    assert.equal(parities.size, 2)
  })
})
