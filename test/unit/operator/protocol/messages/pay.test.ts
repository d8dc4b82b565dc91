import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { Signature, TypedDataEncoder, toBeHex } from 'ethers'
import type { EcdsaSignature, Epoch, Hex, MemberIndex, PoolId, Root } from '#common/ids.ts'
import { CodecError } from '#operator/protocol/messages/bytes.ts'
import { signEcdsa, toCompactSignature } from '#operator/protocol/messages/ecdsa.ts'
import { getDomainSeparator } from '#operator/protocol/messages/eip712.ts'
import { computeParticipationDigest } from '#operator/protocol/messages/participation.ts'
import { decodePayMessage, encodePayMessage, type PayMessage } from '#operator/protocol/messages/pay.ts'
import { Random } from '#test/support/simulation/random.ts'

const term = { poolId: 7 as PoolId, termStart: 100 as Epoch }
const signature = `0x${'ab'.repeat(64)}1b` as EcdsaSignature
/** For each member, the share of the term's duties in which it took part, in basis points. */
const participation = [10_000, 0, 9_999, 5_000]
const votes = [1, 4].map((index) => ({ memberIndex: index as MemberIndex, signature }))
const reports = votes.map((vote) => ({ ...vote, participation }))

describe('decodePayMessage', () => {
  const messages: readonly PayMessage[] = [
    { term, kind: 'reports', reports },
    { term, kind: 'vote', signature },
    { term, kind: 'signed', participation, votes },
    { term, kind: 'request' },
  ]

  for (const message of messages) {
    it(`returns the "${message.kind}" message that was encoded`, () => {
      assert.deepEqual(decodePayMessage(encodePayMessage(message)), message)
    })
  }

  const valid = encodePayMessage({ term, kind: 'reports', reports })
  const UNKNOWN_KIND = 5

  for (const [flaw, bytes] of Object.entries({
    'without its last byte': valid.subarray(0, -1),
    'with an extra byte': Uint8Array.from([...valid, 0]),
    'of an unknown kind': Uint8Array.from([UNKNOWN_KIND, ...valid.subarray(1)]),
  })) {
    it(`rejects a message ${flaw}`, () => {
      assert.throws(() => decodePayMessage(bytes), CodecError)
    })
  }

  it('rejects a message that has a member’s report twice', () => {
    const bytes = encodePayMessage({ term, kind: 'reports', reports: [...reports, ...reports] })

    assert.throws(() => decodePayMessage(bytes), { code: 'MALFORMED', message: /ascending order/ })
  })

  it('rejects a message that has a member’s vote twice', () => {
    const bytes = encodePayMessage({ term, kind: 'signed', participation, votes: [...votes, ...votes] })

    assert.throws(() => decodePayMessage(bytes), { code: 'MALFORMED', message: /ascending order/ })
  })

  it('rejects a participation above 100%', () => {
    const bytes = encodePayMessage({ term, kind: 'signed', participation: [10_001], votes })

    assert.throws(() => decodePayMessage(bytes), { code: 'MALFORMED' })
  })

  it('rejects random bytes of any length below 500', () => {
    // The seed is fixed, because 9 or 74 random bytes are a valid request or vote once in 256 draws.
    const random = new Random(1)

    for (let length = 0; length < 500; length++) {
      const bytes = Uint8Array.from({ length }, () => random.int(0, 255))
      assert.throws(() => decodePayMessage(bytes), CodecError)
    }
  })
})

describe('computeParticipationDigest', () => {
  const chainId = 5n
  const contract = `0x${'99'.repeat(20)}` as Hex
  const domainSeparator = getDomainSeparator({ chainId, contract })
  const values = { ...term, participation }

  it('returns the EIP-712 digest that the contract checks, as computed by ethers', () => {
    const domain = { name: 'Open Pools', version: '1', chainId, verifyingContract: contract }
    const fields = [
      { name: 'poolId', type: 'uint32' },
      { name: 'termStart', type: 'uint32' },
      { name: 'participation', type: 'uint16[]' },
    ]

    const digest = computeParticipationDigest('Participation', domainSeparator, values)

    assert.equal(digest, TypedDataEncoder.hash(domain, { Participation: fields }, values))
  })

  it('returns different digests for a report and a vote, so that a report cannot count as a vote', () => {
    const reportDigest = computeParticipationDigest('SeenParticipation', domainSeparator, values)
    const voteDigest = computeParticipationDigest('Participation', domainSeparator, values)

    assert.notEqual(reportDigest, voteDigest)
  })
})

for (const parity of [0, 1]) {
  it(`toCompactSignature shortens signatures with a y parity of ${parity} as ethers does (EIP-2098)`, () => {
    const privateKey = Buffer.alloc(32, 7)
    const digests = Array.from({ length: 20 }, (_, index) => toBeHex(index + 1, 32) as Root)
    const signatures = digests
      .map((digest) => signEcdsa(digest, privateKey))
      .filter((signed) => Signature.from(signed).yParity === parity)
    const expected = signatures
      .map((signed) => Signature.from(signed))
      .map(({ r, yParityAndS }) => ({ r, vs: yParityAndS }))
    assert.ok(signatures.length > 0)

    assert.deepEqual(signatures.map(toCompactSignature), expected)
  })
}
