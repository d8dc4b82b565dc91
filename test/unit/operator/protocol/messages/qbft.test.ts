import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { describe, it } from 'node:test'
import { TypedDataEncoder, verifyTypedData } from 'ethers'
import type { Address, EcdsaSignature, MemberIndex, Root } from '#common/ids.ts'
import { CodecError } from '#operator/protocol/messages/bytes.ts'
import { privateKeyToAddress, signEcdsa, verifyEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { computeQbftDigest, QBFT_TYPE } from '#operator/protocol/messages/qbft.ts'
import { decodeCertificate, encodeCertificate, qbftMessage } from '#operator/protocol/messages/qbft-codec.ts'
import * as ssz from '#operator/protocol/messages/ssz.ts'
import type { QbftMessage, SignedStatement, Statement } from '#operator/protocol/qbft/types.ts'
import { STATEMENT_CODES, type StatementType, ZERO_ROOT } from '#operator/protocol/qbft/types.ts'
import { fc } from '#test/support/properties.ts'

const hex = (size: number): string => `0x${randomBytes(size).toString('hex')}`
const root = (): Root => hex(32) as Root
const domain = { name: 'Open Pools', version: '1', chainId: 1337n, verifyingContract: hex(20) }
const fields = QBFT_TYPE.slice('QbftMessage('.length, -1)
  .split(',')
  .map((field) => ({ type: field.split(' ')[0] ?? '', name: field.split(' ')[1] ?? '' }))
const limits = { size: 7, maxValueBytes: 1_000 }

function statement(change: Partial<Statement> = {}): Statement {
  return { type: 'prepare', round: 1, value: root(), preparedRound: 0, preparedValue: ZERO_ROOT, ...change }
}

function by(sender: number, of: Statement): SignedStatement {
  return { ...of, sender: sender as MemberIndex, signature: hex(65) as EcdsaSignature }
}

function examples(): QbftMessage[] {
  const value = root()
  const prepared = root()
  const base = { roundChanges: [], prepares: [], value: undefined }
  const prepares = [1, 2, 5].map((sender) => by(sender, statement({ value: prepared, round: 3 })))
  const change = { type: 'round-change', round: 4, value: ZERO_ROOT } as const
  const roundChanges = [
    by(1, statement(change)),
    by(2, statement({ ...change, preparedRound: 3, preparedValue: prepared })),
  ]
  return [
    { kind: 'statement', signed: by(1, statement({ type: 'prepare', value })), ...base },
    { kind: 'statement', signed: by(7, statement({ type: 'commit', value })), ...base },
    { kind: 'statement', signed: by(3, statement(change)), ...base },
    {
      kind: 'statement',
      signed: by(3, statement({ ...change, preparedRound: 3, preparedValue: prepared })),
      roundChanges: [],
      prepares,
      value: randomBytes(40),
    },
    { kind: 'statement', signed: by(3, statement({ type: 'prepare', value })), ...base, value: randomBytes(128) },
    {
      kind: 'statement',
      signed: by(3, statement({ type: 'prepare', round: 4, value: prepared })),
      roundChanges,
      prepares,
      value: randomBytes(128),
    },
    {
      kind: 'decided',
      proof: [1, 4, 6].map((sender) => by(sender, statement({ type: 'commit', value, round: 2 }))),
      value: randomBytes(9),
    },
  ]
}

const encode = (message: QbftMessage): Uint8Array => ssz.encode(qbftMessage, message)
const decode = (bytes: Uint8Array): QbftMessage => ssz.decode(qbftMessage, bytes, limits)
// Buffers of the examples against plain arrays of the decoder: compared by content.
const plain = (message: unknown): unknown =>
  JSON.parse(
    JSON.stringify(message, (_, item) =>
      ArrayBuffer.isView(item) ? toBytes(item) : item?.type === 'Buffer' ? item.data : item,
    ),
  )
const toBytes = (view: ArrayBufferView): number[] => [...new Uint8Array(view.buffer, view.byteOffset, view.byteLength)]

describe('QBFT messages', () => {
  it('have the EIP-712 digest that ethers computes', () => {
    const separator = TypedDataEncoder.hashDomain(domain) as Root

    for (const [type, messageType] of Object.entries(STATEMENT_CODES) as [StatementType, number][]) {
      const instance = { poolId: 77, height: 2 ** 40 + 3, duty: 2 }
      const signed = statement({ type, round: 9, preparedRound: 5, preparedValue: root() })
      const { value, round, preparedRound, preparedValue } = signed
      const expected = TypedDataEncoder.hash(
        domain,
        { QbftMessage: fields },
        { ...instance, messageType, round, value, preparedRound, preparedValue },
      )
      assert.equal(computeQbftDigest(separator, instance, signed), expected)
    }
  })

  it('are rejected if they name a round of prepares without any signer', () => {
    const read = (bytes: Uint8Array) => () => decode(bytes)
    assert.throws(read(encode({ kind: 'decided', proof: [], value: randomBytes(9) })), CodecError)

    const proposal = encode({
      kind: 'statement',
      signed: by(3, statement()),
      roundChanges: [],
      prepares: [],
      value: new Uint8Array(),
    })
    assert.doesNotThrow(read(proposal))
    // The round of the prepares stands before the offsets of their signers and of the value.
    assert.throws(read(proposal.with(-12, 1)), CodecError)
  })

  it('are signed so that ecrecover names the operator', () => {
    const key = randomBytes(32)
    const address = privateKeyToAddress(key)
    const verify = verifyEcdsa
    const order = 0xfffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141n
    const message = {
      poolId: 1,
      height: 2,
      duty: 1,
      messageType: 2,
      round: 1,
      value: root(),
      preparedRound: 0,
      preparedValue: ZERO_ROOT,
    }
    const digest = TypedDataEncoder.hash(domain, { QbftMessage: fields }, message) as Root
    const signature = signEcdsa(digest, key)
    assert.equal(verifyTypedData(domain, { QbftMessage: fields }, message, signature).toLowerCase(), address)

    const flipped = signature.endsWith('1b') ? '1c' : '1b'
    const highS = (order - BigInt(`0x${signature.slice(66, 130)}`)).toString(16).padStart(64, '0')

    // The result must not depend on earlier calls: a signature that only some members accept could split the cluster.
    for (let attempt = 0; attempt < 2; attempt++) {
      assert.ok(!verify({ digest, signature: `${signature.slice(0, -2)}${flipped}` as EcdsaSignature, address }))
      assert.ok(
        !verify({ digest, signature: `${signature.slice(0, 66)}${highS}${flipped}` as EcdsaSignature, address }),
      )
      assert.ok(verify({ digest, signature, address }))
      assert.ok(!verify({ digest: root(), signature, address }))
      assert.ok(!verify({ digest, signature, address: hex(20) as Address }))
      assert.ok(!verify({ digest, signature: `0x${'00'.repeat(64)}1b` as EcdsaSignature, address }))
      assert.ok(!verify({ digest, signature: `0x${'ff'.repeat(64)}1b` as EcdsaSignature, address }))
      assert.ok(!verify({ digest, signature: `${signature.slice(0, -2)}05` as EcdsaSignature, address }))
    }
  })

  it('round-trip', () => {
    for (const message of examples()) {
      assert.deepEqual(plain(decode(encode(message))), plain(message))
    }

    const prepares = [by(1, statement()), by(2, statement())]
    const certificate = { round: 1, root: prepares[0]?.value ?? ZERO_ROOT, value: randomBytes(50), prepares: [] }
    assert.deepEqual(plain(decodeCertificate(encodeCertificate(certificate), limits)), plain(certificate))
  })

  it('are rejected with an oversized value, an unknown sender or too many signers', () => {
    const [prepare, , , , proposal, , decided] = examples()
    assert.ok(prepare?.kind === 'statement' && proposal?.kind === 'statement' && decided?.kind === 'decided')

    const refused = (message: QbftMessage) => assert.throws(() => decode(encode(message)), CodecError)
    refused({ ...proposal, value: randomBytes(1_001) })
    refused({ ...prepare, signed: { ...prepare.signed, sender: 8 as MemberIndex } })
    refused({ ...prepare, signed: { ...prepare.signed, sender: 0 as MemberIndex } })
    refused({ ...decided, proof: Array(8).fill(decided.proof[0]) })
  })

  it('never throw anything but CodecError on garbage', () => {
    const inputs = fc.oneof(
      fc.uint8Array({ maxLength: 400 }),
      fc.tuple(fc.constantFrom(...examples().map(encode)), fc.nat(), fc.nat(255)).map(([bytes, at, value]) => {
        const changed = Uint8Array.from(bytes)
        changed[at % changed.length] = value
        return changed.subarray(0, value % 5 === 0 ? at % changed.length : changed.length)
      }),
    )
    fc.assert(
      fc.property(inputs, (bytes) => {
        try {
          decode(bytes)
        } catch (thrown) {
          assert.ok(thrown instanceof CodecError)
        }
      }),
      { numRuns: 2_000 },
    )
  })
})
