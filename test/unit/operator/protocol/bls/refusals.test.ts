import assert from 'node:assert/strict'
import { it } from 'node:test'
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

it('combineChecked names the senders of bad partial signatures, and signs only with a quorum of good ones', () => {
  const scheme = { combine: combinePartials, verify: verifySignature }
  const key = { publicKey: groupKey, publicShares, quorum: 11 }
  const good = shares.slice(5).map(({ info, secret }) => ({
    index: info.memberIndex,
    signature: signRootWith(secret, ROOT) as Hex as PartialSignature,
  }))

  for (const bad of [
    { ...at(good, 0), index: 1 as MemberIndex },
    { ...at(good, 0), index: 17 as MemberIndex },
    { index: 1 as MemberIndex, signature: INFINITY as PartialSignature },
  ]) {
    const culprits = [bad.index]
    assert.deepEqual(combineChecked(scheme, key, ROOT, good.with(0, bad)), {
      signature: undefined,
      signers: [],
      culprits,
    })
    assert.deepEqual(combineChecked(scheme, key, ROOT, [bad, ...good]), {
      signature: combinePartials(good, 11),
      signers: members.slice(5),
      culprits,
    })
  }
})

it('combinePartials refuses the point at infinity', () => {
  assert.throws(() => combinePartials([{ index: 1, signature: INFINITY as BlsSignature }], 1), { code: 'BAD_PARTIAL' })
})

it('fastAggregateVerify returns false for a signature that is no point', () => {
  assert.equal(fastAggregateVerify([groupKey], ROOT, `0x${'11'.repeat(96)}` as BlsSignature), false)
})

it('computeBoundKey refuses a group key or a bound key at infinity, whose secrets everybody knows', () => {
  assert.throws(() => computeBoundKey(sumPoints([]), 1n), { code: 'BAD_POINT' })
  assert.throws(() => computeBoundKey(G, -1n), { code: 'BAD_POINT' })
})

it('g1FromEip2537 refuses a coordinate with a flag of the compressed form, as the precompiles do', () => {
  for (const flag of [0x80, 0x40, 0x20]) {
    const bytes = Buffer.from(g1ToEip2537(G).slice(2), 'hex')
    bytes.writeUInt8(bytes.readUInt8(16) | flag, 16)
    assert.throws(() => g1FromEip2537(`0x${bytes.toString('hex')}`), { code: 'BAD_POINT', message: /modulus/ })
  }
})

it('assertNativeBls throws if the library makes a wrong signature', (test) => {
  const wrong = at(shares, 0).secret.sign(new Uint8Array(32))
  test.mock.method(blst.SecretKey.prototype, 'sign', () => wrong)
  assert.throws(assertNativeBls, { code: 'NO_NATIVE_BACKEND' })
})
