import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { bls12_381 } from '@noble/curves/bls12-381.js'
import type { Hex } from '#common/ids.ts'
import { toBlsSignature } from '#common/parse.ts'
import { publicKeyFromEip2537 } from '#ethereum/keys/eip2537.ts'
import { bytesToHex } from '#ethereum/spec/hex.ts'
import { assertNativeBls, GROUP_ORDER } from '#operator/protocol/bls/backend.ts'
import { BlsError } from '#operator/protocol/bls/errors.ts'
import {
  G,
  g1FromCompressed,
  g1FromEip2537,
  g1ToCompressed,
  g1ToEip2537,
  multiply,
  publicKeyToEip2537,
  signatureToEip2537,
} from '#operator/protocol/bls/points.ts'
import { scalarFromBigInt, scalarFromBytes } from '#operator/protocol/bls/scalars.ts'
import {
  derivePublicKey,
  NobleG1,
  order,
  outsideSubgroup,
  scalars,
  secretBytes,
  toEip2537,
} from '#test/support/operator/bls.ts'
import { fc } from '#test/support/properties.ts'

const BAD_POINT = { constructor: BlsError, code: 'BAD_POINT' }

// The expected values come from noble, an independent library for BLS12-381.

describe('the BLS backend', () => {
  it('is the native library', () => {
    assert.doesNotThrow(assertNativeBls)
  })

  it('has the group order of BLS12-381', () => {
    assert.equal(GROUP_ORDER, order)
  })

  it('has the standard generator', () => {
    assert.equal(g1ToCompressed(G), `0x${NobleG1.BASE.toHex(true)}`)
  })
})

describe('multiply', () => {
  for (const [name, scalar] of Object.entries({
    one: 1n,
    'a scalar of 201 bits': 2n ** 200n + 5n,
    'the largest scalar': order - 1n,
  })) {
    it(`returns the same point as the noble library for the generator times ${name}`, () => {
      const product = multiply(G, scalarFromBigInt(scalar))

      assert.equal(g1ToCompressed(product), `0x${NobleG1.BASE.multiply(scalar).toHex(true)}`)
    })
  }

  it('returns the point at infinity for the generator times zero', () => {
    assert.ok(multiply(G, scalarFromBigInt(0n)).isZero())
  })
})

it('a G1 point converts between its compressed and its EIP-2537 form as in the noble library', () => {
  fc.assert(
    fc.property(scalars, (secret) => {
      const { x, y } = NobleG1.BASE.multiply(secret).toAffine()
      const compressed = derivePublicKey(secret)
      const uncompressed = toEip2537(x, y)

      const point = multiply(G, scalarFromBytes(secretBytes(secret)))

      assert.equal(g1ToCompressed(point), compressed)
      assert.equal(g1ToEip2537(point), uncompressed)
      assert.equal(g1ToEip2537(g1FromCompressed(compressed)), uncompressed)
      assert.equal(g1ToCompressed(g1FromEip2537(uncompressed)), compressed)
      assert.equal(publicKeyToEip2537(compressed), uncompressed)
      assert.equal(publicKeyFromEip2537(uncompressed), compressed)
    }),
    { numRuns: 25 },
  )
})

const outside = outsideSubgroup()

describe('g1FromEip2537', () => {
  const { x, y } = NobleG1.BASE.toAffine()

  for (const [flaw, encoding] of Object.entries({
    'the point at infinity': toEip2537(0n, 0n),
    'a point outside the subgroup': toEip2537(outside.x, outside.y),
    'a point off the curve': toEip2537(x, y + 1n),
    'padding that is not zero': toEip2537(x + (1n << 384n), y),
    'a coordinate above the field’s modulus': toEip2537(x + bls12_381.fields.Fp.ORDER, y),
    'a coordinate with the infinity flag': toEip2537(x | (1n << 382n), y),
    'a coordinate with the compression flag': toEip2537(x | (1n << 383n), y),
    'a single coordinate': toEip2537(x),
    'empty input': toEip2537(),
  })) {
    it(`rejects ${flaw}`, () => {
      assert.throws(() => g1FromEip2537(encoding), BAD_POINT)
    })
  }
})

describe('g1FromCompressed', () => {
  for (const [flaw, encoding] of Object.entries<Hex>({
    'a point outside the subgroup': outside.compressed,
    'the point at infinity': bytesToHex(NobleG1.ZERO.toBytes(true)),
    'an uncompressed point': bytesToHex(NobleG1.BASE.toBytes(false)),
    'empty input': '0x',
    '48 bytes that are no point': `0x${'ff'.repeat(48)}`,
  })) {
    it(`rejects ${flaw}`, () => {
      assert.throws(() => g1FromCompressed(encoding), BAD_POINT)
    })
  }
})

describe('scalarFromBytes', () => {
  for (const [flaw, bytes] of Object.entries({
    'the group order': secretBytes(order),
    'a number just above the group order': secretBytes(order + 5n),
    'the largest number of 32 bytes': new Uint8Array(32).fill(255),
    'an input of 31 bytes': new Uint8Array(31),
  })) {
    it(`rejects ${flaw}`, () => {
      assert.throws(() => scalarFromBytes(bytes), { constructor: BlsError, code: 'BAD_SCALAR' })
    })
  }
})

it('scalarFromBigInt reduces a negative number modulo the group order', () => {
  assert.equal(scalarFromBigInt(-1n).serializeToHexStr(), (order - 1n).toString(16))
})

describe('signatureToEip2537', () => {
  it('returns the same coordinates as the noble library', () => {
    const signature = bls12_381.longSignatures.sign(bls12_381.longSignatures.hash(new Uint8Array(32)), secretBytes(77n))
    const { x, y } = signature.toAffine()

    const encoding = signatureToEip2537(toBlsSignature(bytesToHex(signature.toBytes(true))))

    assert.equal(encoding, toEip2537(x.c0, x.c1, y.c0, y.c1))
  })

  it('rejects the point at infinity', () => {
    const infinity: Hex = `0xc0${'00'.repeat(95)}`

    assert.throws(() => signatureToEip2537(infinity), BAD_POINT)
  })
})
