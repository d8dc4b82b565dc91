import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { BlsSignature, PublicKey, Root } from '#common/ids.ts'
import { toBlsSignature } from '#common/parse.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import { blst } from '#operator/protocol/bls/backend.ts'
import { verifyDutySignature } from '#operator/protocol/bls/duty-signatures.ts'
import {
  aggregateSignatures,
  fastAggregateVerify,
  type SignedBy,
  verifyEach,
  verifySignature,
} from '#operator/protocol/bls/signatures.ts'
import {
  createMessage,
  derivePublicKey,
  NobleG2,
  secretBytes,
  signatureOutsideSubgroup,
} from '#test/support/operator/bls.ts'
import { fc } from '#test/support/properties.ts'

const message = createMessage(7)
const sign = (secret: bigint, root: Root = message): BlsSignature =>
  toBlsSignature(bytesToHex(blst.SecretKey.fromBytes(secretBytes(secret)).sign(hexToBytes(root)).toBytes()))
const signedBy = (secret: bigint): SignedBy => ({ publicKey: derivePublicKey(secret), signature: sign(secret) })

const INFINITY_SIGNATURE = toBlsSignature(`0xc0${'00'.repeat(95)}`)
const INFINITY_KEY = `0xc0${'00'.repeat(47)}` as PublicKey

const SECRET = 11n
/** None of these is a valid signature of `message` by `SECRET`. */
const INVALID_SIGNATURES = {
  'is for another message': sign(SECRET, createMessage(8)),
  'is from another key': sign(99n),
  'is not a point': toBlsSignature(`0x${'11'.repeat(96)}`),
  'is outside the subgroup': signatureOutsideSubgroup(),
  'is the point at infinity': INFINITY_SIGNATURE,
}

describe('verifyDutySignature', () => {
  const publicKey = derivePublicKey(SECRET)

  it('accepts a compressed signature', () => {
    assert.ok(verifyDutySignature(publicKey, message, sign(SECRET)))
  })

  it('accepts an uncompressed signature, which is how members send their partials', () => {
    const uncompressed = bytesToHex(blst.Signature.fromHex(sign(SECRET)).toBytes(false)) as BlsSignature

    assert.ok(verifyDutySignature(publicKey, message, uncompressed))
  })

  for (const [flaw, signature] of Object.entries(INVALID_SIGNATURES)) {
    it(`rejects a signature that ${flaw}`, () => {
      assert.equal(verifyDutySignature(publicKey, message, signature), false)
    })
  }

  it('rejects a key and a signature that are both at infinity', () => {
    assert.equal(verifyDutySignature(INFINITY_KEY, message, INFINITY_SIGNATURE), false)
  })
})

describe('verifyEach', () => {
  const validBatch = [SECRET, 12n, 13n, 14n, 15n].map(signedBy)

  for (const size of [1, 2, 3, 4, 5]) {
    it(`accepts a batch of ${size} in which every signature is valid`, () => {
      assert.ok(verifyEach(validBatch.slice(0, size), message))
    })
  }

  it('rejects an empty batch', () => {
    assert.equal(verifyEach([], message), false)
  })

  for (const [flaw, signature] of Object.entries(INVALID_SIGNATURES)) {
    it(`rejects a batch if the signature at any one position ${flaw}`, () => {
      const batches = validBatch.map(({ publicKey }, position) => validBatch.with(position, { publicKey, signature }))

      const accepted = batches.filter((batch) => verifyEach(batch, message))

      assert.deepEqual(accepted, [])
    })
  }

  it('rejects two invalid signatures whose errors cancel out, although their aggregate is valid', () => {
    const errorSizes = fc.bigInt({ min: 1n, max: 1n << 64n })
    const twoPositions = fc.shuffledSubarray([...validBatch.keys()], { minLength: 2, maxLength: 2 })

    fc.assert(
      fc.property(errorSizes, twoPositions, (errorSize, [raised, lowered]) => {
        const error = NobleG2.BASE.multiply(errorSize)
        const batch = validBatch.map(({ publicKey, signature }, position) => {
          let point = NobleG2.fromHex(signature.slice(2))
          if (position === raised) point = point.add(error)
          if (position === lowered) point = point.subtract(error)
          return { publicKey, signature: toBlsSignature(`0x${point.toHex(true)}`) }
        })
        const publicKeys = batch.map(({ publicKey }) => publicKey)
        const aggregate = aggregateSignatures(batch.map(({ signature }) => signature))
        const invalid = batch.filter(({ publicKey, signature }) => !verifySignature(publicKey, message, signature))
        assert.equal(invalid.length, 2)
        assert.ok(fastAggregateVerify(publicKeys, message, aggregate))

        assert.equal(verifyEach(batch, message), false)
      }),
      { numRuns: 5 },
    )
  })
})
