import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { BlsSignature, Hex, MemberIndex, PartialSignature, ProducerId, Root } from '#common/ids.ts'
import { assertNativeBls, blst } from '#operator/protocol/bls/backend.ts'
import { computeBoundKey } from '#operator/protocol/bls/bound-key.ts'
import { combineChecked } from '#operator/protocol/bls/combine-checked.ts'
import { G, g1FromEip2537, g1ToEip2537, sumPoints } from '#operator/protocol/bls/points.ts'
import { fastAggregateVerify, verifySignature } from '#operator/protocol/bls/signatures.ts'
import { combinePartials } from '#operator/protocol/bls/threshold.ts'
import { signRootWith } from '#operator/signer/keys/signing-key.ts'
import { at } from '#test/support/at.ts'
import { createInitialShares } from '#test/support/simulation/rotation/crypto.ts'

const ROOT = `0x${'01'.repeat(32)}` as Root
const INFINITY: Hex = `0xc0${'00'.repeat(95)}`
const members = Array.from({ length: 16 }, (_, index) => (index + 1) as ProducerId)
const shares = createInitialShares(1, { members, threshold: 11 })
const { groupKey, publicShares } = at(shares, 0).info

describe('combineChecked with a quorum of 11', () => {
  const scheme = { combine: combinePartials, verify: verifySignature }
  const key = { publicKey: groupKey, publicShares, quorum: 11 }
  const honestMembers = members.slice(-11)
  const validPartials = shares.slice(-11).map(({ info, secret }) => ({
    index: info.memberIndex,
    signature: signRootWith(secret, ROOT) as Hex as PartialSignature,
  }))
  const copiedSignature = at(validPartials, 0).signature

  for (const [flaw, invalid] of Object.entries({
    'is a copy of another member’s': { index: 1 as MemberIndex, signature: copiedSignature },
    'comes from outside the cluster': { index: 17 as MemberIndex, signature: copiedSignature },
    'is the point at infinity': { index: 1 as MemberIndex, signature: INFINITY as PartialSignature },
  })) {
    it(`names the culprit and returns no signature if one of 11 partials ${flaw}`, () => {
      const result = combineChecked(scheme, key, ROOT, [invalid, ...validPartials.slice(1)])

      assert.deepEqual(result, { signature: undefined, signers: [], culprits: [invalid.index] })
    })

    it(`names the culprit and combines the other 11 if one of 12 partials ${flaw}`, () => {
      const result = combineChecked(scheme, key, ROOT, [invalid, ...validPartials])

      assert.deepEqual(result, {
        signature: combinePartials(validPartials, 11),
        signers: honestMembers,
        culprits: [invalid.index],
      })
    })
  }
})

it('combinePartials refuses the point at infinity', () => {
  assert.throws(() => combinePartials([{ index: 1, signature: INFINITY as BlsSignature }], 1), { code: 'BAD_PARTIAL' })
})

it('fastAggregateVerify returns false for a signature that is no point', () => {
  assert.equal(fastAggregateVerify([groupKey], ROOT, `0x${'11'.repeat(96)}` as BlsSignature), false)
})

// Everyone knows the secret key of the point at infinity: it is zero.
it('computeBoundKey refuses a group key at infinity', () => {
  const infinity = sumPoints([])

  assert.throws(() => computeBoundKey(infinity, 1n), { code: 'BAD_POINT' })
})

it('computeBoundKey refuses a tweak that cancels the group key, which would put the bound key at infinity', () => {
  const groupSecret = 1n

  assert.throws(() => computeBoundKey(G, -groupSecret), { code: 'BAD_POINT' })
})

for (const [name, flag] of Object.entries({ compression: 0x80, infinity: 0x40, sign: 0x20 })) {
  it(`g1FromEip2537 refuses a coordinate with the ${name} flag of the compressed form, as the precompiles do`, () => {
    const PADDING_BYTES = 16
    const bytes = Buffer.from(g1ToEip2537(G).slice(2), 'hex')
    bytes.writeUInt8(bytes.readUInt8(PADDING_BYTES) | flag, PADDING_BYTES)

    assert.throws(() => g1FromEip2537(`0x${bytes.toString('hex')}`), { code: 'BAD_POINT', message: /modulus/ })
  })
}

it('assertNativeBls throws if the library makes a wrong signature', (test) => {
  const wrongSignature = at(shares, 0).secret.sign(new Uint8Array(32))
  test.mock.method(blst.SecretKey.prototype, 'sign', () => wrongSignature)

  assert.throws(assertNativeBls, { code: 'NO_NATIVE_BACKEND' })
})
