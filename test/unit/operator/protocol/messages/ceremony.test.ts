import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { describe, it } from 'node:test'
import { concat, keccak256, TypedDataEncoder } from 'ethers'
import type { BlsSignature, Hex, MemberIndex, Root } from '#common/ids.ts'
import { bytesToHex } from '#ethereum/spec/hex.ts'
import type { CeremonyStatement } from '#operator/ports/operator-messages.ts'
import { computeResult } from '#operator/protocol/dkg/result.ts'
import { CodecError } from '#operator/protocol/messages/bytes.ts'
import {
  COMPLAINT_TYPE,
  computeCeremonyDigest,
  computeResultDigest,
  DEALING_TYPE,
  JOIN_TYPE,
  RESULT_TYPE,
} from '#operator/protocol/messages/ceremony.ts'
import {
  type CeremonyMessage,
  decodeCeremony,
  decodeCeremonyHeader,
  encodeCeremony,
} from '#operator/protocol/messages/ceremony-codec.ts'
import { computeTypedDigest, createStructHasher, getDomainSeparator } from '#operator/protocol/messages/eip712.ts'
import { createCeremony, noSignature } from '#test/support/operator/dkg.ts'
import { fc } from '#test/support/properties.ts'

const ceremony = createCeremony(11n, 4)
const { context } = ceremony
const domain = { name: 'Open Pools', version: '1', chainId: context.chainId, verifyingContract: context.contract }

/** ethers' own encoder, from the same type text. */
function oracle(type: string, values: readonly unknown[]): string {
  const [name = '', list = ''] = type.slice(0, -1).split('(')
  const fields = list.split(',').map((field) => {
    const [fieldType = '', fieldName = ''] = field.split(' ')
    return { type: fieldType, name: fieldName }
  })
  return TypedDataEncoder.hash(
    domain,
    { [name]: fields },
    Object.fromEntries(fields.map((field, i) => [field.name, values[i]])),
  )
}

const absent: Hex = `0x${'00'.repeat(128)}`
const position = [3, 2, 1] as const
const member = 2 as MemberIndex
const [, dealing] = ceremony.dealings
assert.ok(dealing)

const result = computeResult(context, ceremony.dealings.slice(1))

describe('EIP-712', () => {
  it("equals ethers' encoder for any values", () => {
    const type = 'Thing(uint32 a,bytes32 b,bytes c,address d,uint256 e)'
    const hasher = createStructHasher(type)
    const bytes = (min: number, max = min) => fc.uint8Array({ minLength: min, maxLength: max }).map(bytesToHex)
    fc.assert(
      fc.property(
        fc.integer({ min: 0, max: 2 ** 32 - 1 }),
        bytes(32),
        bytes(0, 200),
        bytes(20),
        fc.bigInt({ min: 0n, max: 2n ** 256n - 1n }),
        (...values) => {
          assert.equal(computeTypedDigest(getDomainSeparator(context), hasher(values)), oracle(type, values))
        },
      ),
      { numRuns: 100 },
    )
  })
})

describe('ceremony messages', () => {
  const statements: readonly (readonly [CeremonyStatement, string])[] = [
    [
      { kind: 'join', member, joinKey: ceremony.joinKeys[1] ?? '0x' },
      oracle(JOIN_TYPE, [...position, member, ceremony.joinKeys[1]]),
    ],
    [
      {
        kind: 'dealing',
        dealing: {
          ...dealing,
          joinKeys: dealing.joinKeys.with(3, null),
          ciphertexts: dealing.ciphertexts.with(3, null),
        },
      },
      oracle(DEALING_TYPE, [
        ...position,
        member,
        concat(dealing.joinKeys.map((key, i) => (i === 3 || key === null ? absent : key))),
        concat(dealing.commitments),
        concat([dealing.proof.challenge, dealing.proof.response]),
        concat(dealing.ciphertexts.map((text, i) => (i === 3 || text === null ? `0x${'00'.repeat(32)}` : text))),
      ]),
    ],
  ]

  it('sign the EIP-712 digests that ethers computes', () => {
    for (const [statement, expected] of statements) assert.equal(computeCeremonyDigest(context, statement), expected)
  })

  it('sign a result as `Ceremonies` checks it', () => {
    const expected = oracle(RESULT_TYPE, [
      ...position,
      result.groupKey,
      keccak256(concat(result.publicShares)),
      result.transcriptRoot,
    ])
    assert.equal(computeResultDigest(context, result), expected)
  })

  it('have the types that the contracts have', () => {
    const source = ['Ceremonies', 'DkgDisputes']
      .map((name) => readFileSync(`contracts/pools/${name}.sol`, 'utf8'))
      .join()
    for (const type of [JOIN_TYPE, DEALING_TYPE, COMPLAINT_TYPE, RESULT_TYPE])
      assert.ok(source.includes(`"${type}"`), type)
  })

  it('A18 have different digests for another chain, contract, pool, draw or attempt', () => {
    const statement: CeremonyStatement = { kind: 'join', member, joinKey: absent }
    const others = [
      { chainId: 2n },
      { contract: `0x${'5b'.repeat(20)}` as const },
      { poolId: 4 as typeof context.poolId },
      { drawId: 3 },
      { attempt: 2 },
    ]
    const digests = [{}, ...others].map((change) => computeCeremonyDigest({ ...context, ...change }, statement))
    assert.equal(new Set(digests).size, digests.length)
  })

  const messages: readonly CeremonyMessage[] = [
    ceremony.join(member),
    ceremony.sign(ceremony.deal(2, { joined: [1, 2, 3] })),
    ceremony.complain(1, dealing),
    { kind: 'result', member, ...result, partial: `0x${'01'.repeat(96)}` as BlsSignature },
    { kind: 'signature', member, signature: `0x${'02'.repeat(96)}` as BlsSignature },
    {
      kind: 'qbft',
      message: {
        kind: 'statement',
        signed: {
          type: 'prepare',
          round: 1,
          value: `0x${'03'.repeat(32)}` as Root,
          preparedRound: 0,
          preparedValue: `0x${'00'.repeat(32)}` as Root,
          sender: member,
          signature: noSignature,
        },
        roundChanges: [],
        prepares: [],
        value: undefined,
      },
    },
  ]

  it('round-trip', () => {
    for (const message of messages) {
      const bytes = encodeCeremony(context, message)
      assert.deepEqual(decodeCeremonyHeader(bytes), { poolId: context.poolId, attempt: 1, drawId: 2 })
      assert.deepEqual(decodeCeremony(bytes, context), message)
    }
  })

  it('A33 decode zeros as null only, because both hash alike', () => {
    const honest = ceremony.dealings[0]
    assert.ok(honest)

    const zeros = (size: number): Hex => `0x${'00'.repeat(size)}`
    const withText = (text: Hex | null) =>
      ({ kind: 'dealing', dealing: { ...honest, ciphertexts: honest.ciphertexts.with(1, text) } }) as const
    const withKey = (key: Hex | null) =>
      ({ kind: 'dealing', dealing: { ...honest, joinKeys: honest.joinKeys.with(1, key) } }) as const

    for (const [none, zero] of [
      [withText(null), withText(zeros(32))],
      [withKey(null), withKey(zeros(128))],
    ] as const) {
      assert.equal(computeCeremonyDigest(context, none), computeCeremonyDigest(context, zero))

      const read = decodeCeremony(encodeCeremony(context, { ...zero, signature: noSignature }), context)
      assert.deepEqual(read, { ...none, signature: noSignature })
    }
  })

  it('round-trip in a rotation, and are then rejected as messages of a key generation', () => {
    const rotation = createCeremony(21n, 4, 4)
    const signature = {
      kind: 'signature',
      member: 8 as MemberIndex,
      signature: `0x${'02'.repeat(96)}` as BlsSignature,
    } as const
    const dealt = [rotation.deal(2), rotation.deal(4, { joined: [1, 2, 4] })].map(rotation.sign)

    for (const message of [rotation.join(8), ...dealt, rotation.complain(3, rotation.deal(1)), signature]) {
      const bytes = encodeCeremony(rotation.context, message)
      assert.deepEqual(decodeCeremony(bytes, rotation.context), message)
      assert.throws(() => decodeCeremony(bytes, context), CodecError)
    }

    const refused = [ceremony.sign(dealing), { ...rotation.join(8), publicShares: [] }, { ...rotation.join(8), member }]
    for (const message of refused)
      assert.throws(() => decodeCeremony(encodeCeremony(context, message), rotation.context), CodecError)
  })

  it('throw only CodecError for truncated, extended and random bytes', () => {
    for (const message of messages) {
      const bytes = encodeCeremony(context, message)

      for (const bad of [bytes.subarray(0, -1), Buffer.concat([bytes, Buffer.of(0)]), bytes.subarray(0, 12)]) {
        assert.throws(() => decodeCeremony(bad, context), CodecError)
      }
    }

    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 600 }), fc.nat(messages.length - 1), fc.nat(100), (noise, index, at) => {
        const message = messages[index]
        assert.ok(message)

        const bytes = Buffer.concat([encodeCeremony(context, message).subarray(0, at), noise])

        try {
          decodeCeremony(bytes, context)
        } catch (error) {
          assert.ok(error instanceof CodecError, String(error))
        }
      }),
      { numRuns: 300 },
    )
  })
})
