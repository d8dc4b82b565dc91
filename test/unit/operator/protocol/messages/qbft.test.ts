import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { describe, it } from 'node:test'
import { TypedDataEncoder, verifyTypedData } from 'ethers'
import type { EcdsaSignature, MemberIndex, Root } from '#common/ids.ts'
import { CodecError } from '#operator/protocol/messages/bytes.ts'
import { privateKeyToAddress, signEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { computeQbftDigest, QBFT_TYPE } from '#operator/protocol/messages/qbft.ts'
import { decodeCertificate, encodeCertificate, qbftMessage } from '#operator/protocol/messages/qbft-codec.ts'
import * as ssz from '#operator/protocol/messages/ssz.ts'
import type { QbftMessage, SignedStatement, Statement, StatementMessage } from '#operator/protocol/qbft/types.ts'
import { STATEMENT_CODES, type StatementType, ZERO_ROOT } from '#operator/protocol/qbft/types.ts'
import { fc } from '#test/support/properties.ts'

const LIMITS = { size: 7, maxValueBytes: 1_000 }
const ROOT = `0x${'01'.repeat(32)}` as Root
const PREPARED_ROOT = `0x${'02'.repeat(32)}` as Root

const PREPARE: Statement = { type: 'prepare', round: 1, value: ROOT, preparedRound: 0, preparedValue: ZERO_ROOT }
const COMMIT: Statement = { ...PREPARE, type: 'commit' }
const ROUND_CHANGE: Statement = { ...PREPARE, type: 'round-change', round: 4, value: ZERO_ROOT }
const PREPARED_ROUND_CHANGE: Statement = { ...ROUND_CHANGE, preparedRound: 3, preparedValue: PREPARED_ROOT }

const createValue = (length: number) => new Uint8Array(randomBytes(length))

/** Adds a sender and a random signature. The codec does not verify signatures. */
const from = (sender: number, statement: Statement): SignedStatement => ({
  ...statement,
  sender: sender as MemberIndex,
  signature: `0x${randomBytes(65).toString('hex')}` as EcdsaSignature,
})
const toMessage = (signed: SignedStatement, attachments: Partial<StatementMessage> = {}): StatementMessage => ({
  kind: 'statement',
  signed,
  roundChanges: [],
  prepares: [],
  value: undefined,
  ...attachments,
})

const encode = (message: QbftMessage): Uint8Array => ssz.encode(qbftMessage, message)
const decode = (bytes: Uint8Array): QbftMessage => ssz.decode(qbftMessage, bytes, LIMITS)

describe('the signature of a QBFT statement', () => {
  const domain = { name: 'Open Pools', version: '1', chainId: 1337n, verifyingContract: `0x${'5a'.repeat(20)}` }
  const domainSeparator = TypedDataEncoder.hashDomain(domain) as Root
  const fields = QBFT_TYPE.slice('QbftMessage('.length, -1).split(',')
  const types = {
    QbftMessage: fields.map((field) => field.split(' ')).map(([type = '', name = '']) => ({ type, name })),
  }
  const instance = { poolId: 77, height: 2 ** 40 + 3, duty: 2 }

  for (const [type, messageType] of Object.entries(STATEMENT_CODES) as [StatementType, number][]) {
    it(`covers the EIP-712 digest that ethers computes for a ${type}`, () => {
      const statement = { type, round: 9, value: ROOT, preparedRound: 5, preparedValue: PREPARED_ROOT }

      const digest = computeQbftDigest(domainSeparator, instance, statement)

      assert.equal(digest, TypedDataEncoder.hash(domain, types, { ...instance, ...statement, messageType }))
    })
  }

  it('lets ethers recover the operator’s address', () => {
    const operatorKey = randomBytes(32)
    const typedData = { ...instance, ...PREPARE, messageType: STATEMENT_CODES.prepare }

    const signature = signEcdsa(computeQbftDigest(domainSeparator, instance, PREPARE), operatorKey)

    const recovered = verifyTypedData(domain, types, typedData, signature)
    assert.equal(recovered.toLowerCase(), privateKeyToAddress(operatorKey))
  })
})

describe('the QBFT codec in a cluster of 7, with values of up to 1,000 bytes', () => {
  const prepares = [1, 2, 5].map((sender) => from(sender, { ...PREPARE, round: 3, value: PREPARED_ROOT }))
  const commits = [1, 4, 6].map((sender) => from(sender, { ...COMMIT, round: 2 }))
  const validMessages: Record<string, QbftMessage> = {
    'a prepare': toMessage(from(1, PREPARE)),
    'a commit': toMessage(from(7, COMMIT)),
    'a round change': toMessage(from(3, ROUND_CHANGE)),
    'a round change with a prepared value': toMessage(from(3, PREPARED_ROUND_CHANGE), {
      prepares,
      value: createValue(40),
    }),
    'a proposal of round 1': toMessage(from(3, PREPARE), { value: createValue(128) }),
    'a later proposal with its justification': toMessage(from(3, { ...PREPARE, round: 4, value: PREPARED_ROOT }), {
      roundChanges: [from(1, ROUND_CHANGE), from(2, PREPARED_ROUND_CHANGE)],
      prepares,
      value: createValue(128),
    }),
    'a decision': { kind: 'decided', proof: commits, value: createValue(9) },
  }

  for (const [name, message] of Object.entries(validMessages)) {
    it(`decodes ${name} as it was encoded`, () => {
      assert.deepEqual(decode(encode(message)), message)
    })
  }

  it('decodes a prepared certificate as it was encoded', () => {
    const certificate = { round: 1, root: ROOT, value: createValue(50), prepares: [] }

    assert.deepEqual(decodeCertificate(encodeCertificate(certificate), LIMITS), certificate)
  })

  for (const [name, message] of Object.entries<QbftMessage>({
    'a proposal of 1,001 bytes': toMessage(from(3, PREPARE), { value: createValue(1_001) }),
    'a prepare from member 8': toMessage(from(8, PREPARE)),
    'a prepare from member 0': toMessage(from(0, PREPARE)),
    'a decision with 8 commits': { kind: 'decided', proof: Array(8).fill(from(1, COMMIT)), value: createValue(9) },
    'a decision without commits': { kind: 'decided', proof: [], value: createValue(9) },
  })) {
    it(`rejects ${name}`, () => {
      const bytes = encode(message)

      assert.throws(() => decode(bytes), CodecError)
    })
  }

  it('rejects a proposal that names a round for its prepares, but has no prepares', () => {
    // With an empty value, the encoding ends with that round and two offsets, of 4 bytes each.
    const ROUND_OF_PREPARES = -12
    const valid = encode(toMessage(from(3, PREPARE), { value: new Uint8Array() }))
    assert.doesNotThrow(() => decode(valid))

    const tampered = valid.with(ROUND_OF_PREPARES, 1)

    assert.throws(() => decode(tampered), CodecError)
  })

  it('throws nothing but CodecError for random bytes, or for a valid message that is corrupted or truncated', () => {
    const encodings = fc.constantFrom(...Object.values(validMessages).map(encode))
    const corrupted = fc
      .tuple(encodings, fc.nat(), fc.nat(255))
      .map(([bytes, at, byte]) => bytes.with(at % bytes.length, byte))
    const truncated = fc.tuple(encodings, fc.nat()).map(([bytes, at]) => bytes.subarray(0, at % bytes.length))
    const inputs = fc.oneof(
      { weight: 5, arbitrary: fc.uint8Array({ maxLength: 400 }) },
      { weight: 4, arbitrary: corrupted },
      { weight: 1, arbitrary: truncated },
    )

    fc.assert(
      fc.property(inputs, (bytes) => {
        try {
          decode(bytes)
        } catch (error) {
          assert.ok(error instanceof CodecError, String(error))
        }
      }),
      { numRuns: 2_000 },
    )
  })
})
