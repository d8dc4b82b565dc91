import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { BlsSignature, Root } from '#common/ids.ts'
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
const SECRETS = [11n, 12n, 13n, 14n, 15n]

describe('verifyDutySignature', () => {
  const key = derivePublicKey(11n)
  const infinity = toBlsSignature(`0xc0${'00'.repeat(95)}`)

  it('accepts a signature, and a partial one, which is not compressed', () => {
    const partial = bytesToHex(blst.Signature.fromHex(sign(11n)).toBytes(false)) as BlsSignature
    for (const signature of [sign(11n), partial]) assert.ok(verifyDutySignature(key, message, signature))
  })

  it('refuses another root, another key, a malformed point, a point outside the subgroup, and infinity', () => {
    const wrong = [
      sign(11n, createMessage(8)),
      sign(99n),
      toBlsSignature(`0x${'11'.repeat(96)}`),
      signatureOutsideSubgroup(),
      infinity,
    ]
    for (const signature of wrong) assert.equal(verifyDutySignature(key, message, signature), false)
    assert.equal(verifyDutySignature(`0xc0${'00'.repeat(47)}` as typeof key, message, infinity), false)
  })
})

describe('verifyEach', () => {
  it('returns true if every signature is valid', () => {
    for (let count = 1; count <= SECRETS.length; count++)
      assert.ok(verifyEach(SECRETS.slice(0, count).map(signedBy), message))
  })

  it('returns false if one is for another root or key, malformed, or outside the subgroup', () => {
    const good = SECRETS.map(signedBy)
    const infinity = toBlsSignature(`0xc0${'00'.repeat(95)}`)
    const wrong = [
      sign(11n, createMessage(8)),
      sign(99n),
      signatureOutsideSubgroup(),
      infinity,
      toBlsSignature(`0x${'11'.repeat(96)}`),
    ]

    for (const signature of wrong) {
      for (const at of good.keys()) {
        assert.equal(
          verifyEach(good.with(at, { publicKey: derivePublicKey(SECRETS[at] ?? 0n), signature }), message),
          false,
        )
      }
    }

    assert.equal(verifyEach([], message), false)
  })

  it('returns false if the errors of two invalid signatures cancel out in their sum', () => {
    const good = SECRETS.map(signedBy)
    fc.assert(
      fc.property(
        fc.bigInt({ min: 1n, max: 1n << 64n }),
        fc.shuffledSubarray([0, 1, 2, 3, 4], { minLength: 2, maxLength: 2 }),
        (by, pair) => {
          const delta = NobleG2.BASE.multiply(by)
          const bad = good.map(({ publicKey, signature }, at) => {
            const point = NobleG2.fromHex(signature.slice(2))
            const other = at === pair[0] ? point.add(delta) : at === pair[1] ? point.subtract(delta) : point
            return { publicKey, signature: toBlsSignature(`0x${other.toHex(true)}`) }
          })
          // A plain aggregate accepts them.
          const sum = aggregateSignatures(bad.map(({ signature }) => signature))
          assert.ok(
            fastAggregateVerify(
              bad.map(({ publicKey }) => publicKey),
              message,
              sum,
            ),
          )
          assert.equal(
            bad.filter(({ publicKey, signature }) => verifySignature(publicKey, message, signature)).length,
            SECRETS.length - 2,
          )
          assert.equal(verifyEach(bad, message), false)
        },
      ),
      { numRuns: 5 },
    )
  })
})
