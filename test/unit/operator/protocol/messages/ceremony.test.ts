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
import { at } from '#test/support/at.ts'
import { createCeremony, noSignature, OTHER_CEREMONIES } from '#test/support/operator/dkg.ts'
import { fc } from '#test/support/properties.ts'

const keyGeneration = createCeremony(11n, 4)
const { context } = keyGeneration
const { poolId, drawId, attempt } = context
const member = 2 as MemberIndex
const joinKey = at(keyGeneration.joinKeys, member - 1)
const dealing = at(keyGeneration.dealings, member - 1)
const result = computeResult(context, keyGeneration.dealings.slice(1))

const ZERO_KEY: Hex = `0x${'00'.repeat(128)}`
const ZERO_CIPHERTEXT: Hex = `0x${'00'.repeat(32)}`
const ANY_BLS_SIGNATURE = `0x${'02'.repeat(96)}` as BlsSignature

/** Returns the EIP-712 digest that ethers computes for a type such as "Name(uint32 a,bytes b)" and its values. */
function hashWithEthers(type: string, values: readonly unknown[]): string {
  const domain = { name: 'Open Pools', version: '1', chainId: context.chainId, verifyingContract: context.contract }
  const [name = '', list = ''] = type.slice(0, -1).split('(')
  const fields = list.split(',').map((field) => {
    const [fieldType = '', fieldName = ''] = field.split(' ')
    return { type: fieldType, name: fieldName }
  })
  const struct = Object.fromEntries(fields.map((field, index) => [field.name, values[index]]))
  return TypedDataEncoder.hash(domain, { [name]: fields }, struct)
}

it('computeTypedDigest returns the same EIP-712 digest as ethers, for any values', () => {
  const type = 'Thing(uint32 a,bytes32 b,bytes c,address d,uint256 e)'
  const hashStruct = createStructHasher(type)
  const bytes = (minLength: number, maxLength = minLength) => fc.uint8Array({ minLength, maxLength }).map(bytesToHex)
  const uint32 = fc.integer({ min: 0, max: 2 ** 32 - 1 })
  const uint256 = fc.bigInt({ min: 0n, max: 2n ** 256n - 1n })

  fc.assert(
    fc.property(uint32, bytes(32), bytes(0, 200), bytes(20), uint256, (...values) => {
      const digest = computeTypedDigest(getDomainSeparator(context), hashStruct(values))

      assert.equal(digest, hashWithEthers(type, values))
    }),
    { numRuns: 100 },
  )
})

describe('the digest that a member signs', () => {
  const join: CeremonyStatement = { kind: 'join', member, joinKey }

  it('is the EIP-712 digest that ethers computes for a join', () => {
    const expected = hashWithEthers(JOIN_TYPE, [poolId, drawId, attempt, member, joinKey])

    assert.equal(computeCeremonyDigest(context, join), expected)
  })

  it('is the EIP-712 digest that ethers computes for a dealing, with zeros for a member that has not joined', () => {
    const withoutMember4 = keyGeneration.deal(member, { joined: [1, 2, 3] })
    const { joinKeys, commitments, proof, ciphertexts } = withoutMember4
    const expected = hashWithEthers(DEALING_TYPE, [
      poolId,
      drawId,
      attempt,
      member,
      concat(joinKeys.map((key) => key ?? ZERO_KEY)),
      concat(commitments),
      concat([proof.challenge, proof.response]),
      concat(ciphertexts.map((ciphertext) => ciphertext ?? ZERO_CIPHERTEXT)),
    ])

    assert.equal(computeCeremonyDigest(context, { kind: 'dealing', dealing: withoutMember4 }), expected)
  })

  it('is the EIP-712 digest that ethers computes for a result, with its public shares as one hash', () => {
    const { groupKey, publicShares, transcriptRoot } = result
    const publicSharesHash = keccak256(concat(publicShares))
    const expected = hashWithEthers(RESULT_TYPE, [poolId, drawId, attempt, groupKey, publicSharesHash, transcriptRoot])

    assert.equal(computeResultDigest(context, result), expected)
  })

  for (const [name, type] of Object.entries({ JOIN_TYPE, DEALING_TYPE, COMPLAINT_TYPE, RESULT_TYPE })) {
    it(`uses a ${name} that the contracts’ source code has too`, () => {
      const sources = ['Ceremonies', 'DkgDisputes'].map((file) => readFileSync(`contracts/pools/${file}.sol`, 'utf8'))

      assert.ok(sources.some((source) => source.includes(`"${type}"`)))
    })
  }

  it('A18 differs for another chain, contract, pool, draw or attempt', () => {
    const contexts = [context, ...Object.values(OTHER_CEREMONIES).map((change) => ({ ...context, ...change }))]

    const digests = contexts.map((each) => computeCeremonyDigest(each, join))

    assert.equal(new Set(digests).size, contexts.length)
  })
})

describe('decodeCeremony in a key generation', () => {
  const prepare = {
    type: 'prepare',
    round: 1,
    value: `0x${'03'.repeat(32)}` as Root,
    preparedRound: 0,
    preparedValue: `0x${'00'.repeat(32)}` as Root,
    sender: member,
    signature: noSignature,
  } as const
  const messages: readonly CeremonyMessage[] = [
    keyGeneration.join(member),
    keyGeneration.sign(keyGeneration.deal(member, { joined: [1, 2, 3] })),
    keyGeneration.complain(1, dealing),
    { kind: 'result', member, ...result, partial: ANY_BLS_SIGNATURE },
    { kind: 'signature', member, signature: ANY_BLS_SIGNATURE },
    { kind: 'qbft', message: { kind: 'statement', signed: prepare, roundChanges: [], prepares: [], value: undefined } },
  ]

  for (const message of messages) {
    const bytes = encodeCeremony(context, message)

    it(`returns the ${message.kind} message that was encoded, and its header names the ceremony`, () => {
      assert.deepEqual(decodeCeremony(bytes, context), message)
      assert.deepEqual(decodeCeremonyHeader(bytes), { poolId, drawId, attempt })
    })

    for (const [flaw, malformed] of Object.entries({
      'without its last byte': bytes.subarray(0, -1),
      'with an extra byte': Buffer.concat([bytes, Buffer.of(0)]),
      'that ends after 12 bytes': bytes.subarray(0, 12),
    })) {
      it(`rejects a ${message.kind} message ${flaw}`, () => {
        assert.throws(() => decodeCeremony(malformed, context), CodecError)
      })
    }
  }

  it('throws nothing but CodecError for the start of a valid message followed by random bytes', () => {
    const encodings = fc.constantFrom(...messages.map((message) => encodeCeremony(context, message)))

    fc.assert(
      fc.property(encodings, fc.nat(100), fc.uint8Array({ maxLength: 600 }), (valid, keptBytes, noise) => {
        const bytes = Buffer.concat([valid.subarray(0, keptBytes), noise])

        try {
          decodeCeremony(bytes, context)
        } catch (error) {
          assert.ok(error instanceof CodecError, String(error))
        }
      }),
      { numRuns: 300 },
    )
  })

  // Otherwise one signature would cover two dealings that members treat differently.
  for (const [list, zeros] of [
    ['ciphertexts', ZERO_CIPHERTEXT],
    ['joinKeys', ZERO_KEY],
  ] as const) {
    it(`A33 reads zeros in a dealing’s ${list} as a missing entry, because both have the same digest`, () => {
      const withFirstEntry = (entry: Hex | null) =>
        keyGeneration.sign({ ...dealing, [list]: dealing[list].with(0, entry) })
      const withZeros = withFirstEntry(zeros)
      const withMissingEntry = withFirstEntry(null)

      const decoded = decodeCeremony(encodeCeremony(context, withZeros), context)

      assert.deepEqual(decoded, withMissingEntry)
      assert.equal(computeCeremonyDigest(context, withZeros), computeCeremonyDigest(context, withMissingEntry))
    })
  }
})

// Members 1 to 4 are the new cluster. Members 5 to 8 are the current one: they deal, and join with its public shares.
describe('decodeCeremony in a rotation', () => {
  const rotation = createCeremony(21n, 4, 4)
  const currentMember = 8 as MemberIndex

  for (const [name, message] of Object.entries<CeremonyMessage>({
    'a current member’s join': rotation.join(currentMember),
    'a dealing for all new members': rotation.sign(rotation.deal(2)),
    'a dealing that leaves out a new member': rotation.sign(rotation.deal(4, { joined: [1, 2, 4] })),
    'a complaint about a current member': rotation.complain(3, rotation.deal(1)),
    'a current member’s signature': { kind: 'signature', member: currentMember, signature: ANY_BLS_SIGNATURE },
  })) {
    const bytes = encodeCeremony(rotation.context, message)

    it(`returns ${name} as it was encoded`, () => {
      assert.deepEqual(decodeCeremony(bytes, rotation.context), message)
    })

    it(`rejects ${name} if the receiver is in a key generation instead`, () => {
      assert.throws(() => decodeCeremony(bytes, keyGeneration.context), CodecError)
    })
  }

  for (const [name, message] of Object.entries<CeremonyMessage>({
    'a dealing of a key generation': keyGeneration.sign(dealing),
    'a current member’s join without public shares': { ...rotation.join(currentMember), publicShares: [] },
    'a new member’s join with public shares': { ...rotation.join(currentMember), member },
  })) {
    it(`rejects ${name}`, () => {
      const bytes = encodeCeremony(context, message)

      assert.throws(() => decodeCeremony(bytes, rotation.context), CodecError)
    })
  }
})
