import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { bls12_381 } from '@noble/curves/bls12-381.js'
import { computeThreshold } from '#client/rules/cluster.ts'
import type { PartialSignature, PublicKey } from '#common/ids.ts'
import { toBlsSignature } from '#common/parse.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import { blst } from '#operator/protocol/bls/backend.ts'
import { BlsError } from '#operator/protocol/bls/errors.ts'
import { computeLagrangeCoefficients } from '#operator/protocol/bls/polynomials.ts'
import { aggregateSignatures, fastAggregateVerify, verifySignature } from '#operator/protocol/bls/signatures.ts'
import { combinePartials, type IndexedPartial } from '#operator/protocol/bls/threshold.ts'
import { at } from '#test/support/at.ts'
import {
  computeLagrangeCoefficient,
  createMessage,
  derivePublicKey,
  evaluateBigInt,
  field,
  outsideSubgroup,
  roots,
  scalars,
  secretBytes,
  signatureOutsideSubgroup,
} from '#test/support/operator/bls.ts'
import { fc } from '#test/support/properties.ts'

const sign = (secret: bigint, message: `0x${string}`) =>
  toBlsSignature(bytesToHex(blst.SecretKey.fromBytes(secretBytes(secret)).sign(hexToBytes(message)).toBytes()))

/** Signs without compressing the point, as members do with the partials that they send each other. */
const signUncompressed = (secret: bigint, message: `0x${string}`) =>
  bytesToHex(blst.SecretKey.fromBytes(secretBytes(secret)).sign(hexToBytes(message)).toBytes(false)) as PartialSignature

/** Generates a cluster's secret polynomial, at least a threshold of its members in any order, and a message. */
const clusters = (size: number) =>
  fc.record({
    coefficients: fc.array(scalars, { minLength: computeThreshold(size), maxLength: computeThreshold(size) }),
    members: fc.shuffledSubarray(
      Array.from({ length: size }, (_, i) => i + 1),
      { minLength: computeThreshold(size) },
    ),
    message: roots,
  })

const MESSAGE = createMessage(1)
const INFINITY_SIGNATURE = toBlsSignature(`0xc0${'00'.repeat(95)}`)
const NOT_A_POINT = toBlsSignature(`0x${'11'.repeat(96)}`)

describe('combinePartials', () => {
  for (const { size, numRuns } of [
    { size: 4, numRuns: 20 },
    { size: 7, numRuns: 10 },
    { size: 24, numRuns: 1 },
  ]) {
    const threshold = computeThreshold(size)

    it(`returns the group key’s signature from any ${threshold} of ${size} partials, compressed or not`, () => {
      fc.assert(
        fc.property(clusters(size), ({ coefficients, members, message }) => {
          const groupSecret = at(coefficients, 0)
          const getShare = (index: number) => evaluateBigInt(coefficients, BigInt(index))
          const compressed = members.map((index) => ({ index, signature: sign(getShare(index), message) }))
          const uncompressed = members.map((index) => ({
            index,
            signature: signUncompressed(getShare(index), message),
          }))

          const signature = combinePartials(uncompressed, threshold)

          assert.equal(signature, sign(groupSecret, message))
          assert.equal(signature, combinePartials(compressed, threshold))
          assert.ok(verifySignature(derivePublicKey(groupSecret), message, signature))
        }),
        { numRuns },
      )
    })
  }

  const THRESHOLD = 3
  const partialOf = (index: number): IndexedPartial => ({ index, signature: sign(BigInt(index), MESSAGE) })
  const twoPartials = [partialOf(2), partialOf(3)]

  for (const { flaw, partials, code, culprit } of [
    { flaw: 'fewer partials than the threshold', partials: twoPartials, code: 'TOO_FEW_PARTIALS' },
    { flaw: 'two partials of the same member', partials: [...twoPartials, partialOf(3)], code: 'BAD_INDEX' },
    {
      flaw: 'a partial with the index 0, and names that index',
      partials: [...twoPartials, { ...partialOf(5), index: 0 }],
      code: 'BAD_INDEX',
      culprit: 0,
    },
    {
      flaw: 'a partial at infinity, and names its member',
      partials: [...twoPartials, { index: 1, signature: INFINITY_SIGNATURE }],
      code: 'BAD_PARTIAL',
      culprit: 1,
    },
    {
      flaw: 'a partial that is not a point, and names its member',
      partials: [...twoPartials, { index: 1, signature: NOT_A_POINT }],
      code: 'BAD_PARTIAL',
      culprit: 1,
    },
  ]) {
    it(`rejects ${flaw}`, () => {
      assert.throws(
        () => combinePartials(partials, THRESHOLD),
        (error) => {
          assert.ok(error instanceof BlsError)
          assert.equal(error.code, code)
          assert.equal(error.data.index, culprit)
          return true
        },
      )
    })
  }

  // Members 1, 2 and 3 have whole Lagrange coefficients. For 1, 2 and 4 the sum is also divided, by 3.
  for (const others of [
    [2, 3],
    [2, 4],
  ]) {
    it(`returns no valid signature from a partial outside the subgroup and those of members ${others.join(' and ')}`, () => {
      const partials = [{ index: 1, signature: signatureOutsideSubgroup() }, ...others.map(partialOf)]

      const signature = combinePartials(partials, THRESHOLD)

      assert.equal(verifySignature(derivePublicKey(1n), MESSAGE, signature), false)
    })
  }
})

describe('computeLagrangeCoefficients', () => {
  const clustersOfAnySize = fc.integer({ min: 1, max: 128 }).chain(clusters)

  it('returns whole coefficients for members 1 to 3, in the order of the members', () => {
    assert.deepEqual(computeLagrangeCoefficients([3, 1, 2]), { coefficients: [1n, 3n, -3n], denominator: 1n })
  })

  it('returns the fractions 8/3, −6/3 and 1/3 for members 1, 2 and 4', () => {
    assert.deepEqual(computeLagrangeCoefficients([1, 2, 4]), { coefficients: [8n, -6n, 1n], denominator: 3n })
  })

  it('returns fractions that equal the textbook’s coefficients, the products of j / (j − i)', () => {
    fc.assert(
      fc.property(clustersOfAnySize, ({ members }) => {
        const expected = members.map((i) => computeLagrangeCoefficient(members, i))

        const { coefficients, denominator } = computeLagrangeCoefficients(members)

        const fractions = coefficients.map((coefficient) => field.div(field.create(coefficient), denominator))
        assert.deepEqual(fractions, expected)
      }),
    )
  })

  it('returns fractions in lowest terms, with a positive denominator', () => {
    // A prime above the cluster's size divides no difference of indices, so it cannot be a common divisor.
    const possibleDivisors = Array.from({ length: 127 }, (_, index) => BigInt(index + 2))

    fc.assert(
      fc.property(clustersOfAnySize, ({ members }) => {
        const { coefficients, denominator } = computeLagrangeCoefficients(members)

        const dividesAll = (divisor: bigint) => [denominator, ...coefficients].every((value) => value % divisor === 0n)
        assert.deepEqual(possibleDivisors.filter(dividesAll), [])
        assert.ok(denominator > 0n)
      }),
    )
  })

  it('returns the weights with which the members’ shares add up to the group’s secret', () => {
    fc.assert(
      fc.property(clusters(7), ({ coefficients: polynomial, members }) => {
        const groupSecret = at(polynomial, 0)
        const shares = members.map((index) => evaluateBigInt(polynomial, BigInt(index)))

        const { coefficients: weights, denominator } = computeLagrangeCoefficients(members)

        const weightedSum = shares.reduce((sum, share, index) => field.add(sum, at(weights, index) * share), 0n)
        assert.equal(field.div(weightedSum, denominator), groupSecret)
      }),
      { numRuns: 50 },
    )
  })
})

describe('verifySignature', () => {
  it('accepts the noble library’s signature in Ethereum’s cipher suite, which equals ours, and only for its key', () => {
    const noble = bls12_381.longSignatures

    fc.assert(
      fc.property(scalars, roots, (secret, root) => {
        const otherSecret = field.create(secret + 1n)
        const hashed = noble.hash(hexToBytes(root), 'BLS_SIG_BLS12381G2_XMD:SHA-256_SSWU_RO_POP_')

        const signature = toBlsSignature(bytesToHex(noble.sign(hashed, secretBytes(secret)).toBytes(true)))

        assert.equal(signature, sign(secret, root))
        assert.ok(verifySignature(derivePublicKey(secret), root, signature))
        assert.equal(verifySignature(derivePublicKey(otherSecret), root, signature), false)
      }),
      { numRuns: 5 },
    )
  })

  it('returns false for a signature that is on the curve but outside the subgroup', () => {
    const signature = signatureOutsideSubgroup()
    const point = blst.Signature.fromBytes(hexToBytes(signature))
    assert.throws(() => point.sigValidate(), { code: 'BLST_POINT_NOT_IN_GROUP' })

    assert.equal(verifySignature(derivePublicKey(1n), MESSAGE, signature), false)
  })

  it('returns false for a signature at infinity', () => {
    assert.equal(verifySignature(derivePublicKey(3n), MESSAGE, INFINITY_SIGNATURE), false)
  })

  it('returns false if both the key and the signature are at infinity', () => {
    const infinityKey = `0xc0${'00'.repeat(47)}` as PublicKey

    assert.equal(verifySignature(infinityKey, MESSAGE, INFINITY_SIGNATURE), false)
  })

  it('returns false for a key outside the subgroup', () => {
    assert.equal(verifySignature(outsideSubgroup().compressed, MESSAGE, sign(3n, MESSAGE)), false)
  })
})

describe('fastAggregateVerify', () => {
  const secrets = [3n, 5n, 9n]
  const signerKeys = secrets.map(derivePublicKey)
  const aggregate = aggregateSignatures(secrets.map((secret) => sign(secret, MESSAGE)))

  it('accepts the aggregate of three signatures of one message', () => {
    assert.ok(fastAggregateVerify(signerKeys, MESSAGE, aggregate))
  })

  it('rejects an aggregate if the key of one signer is missing', () => {
    assert.equal(fastAggregateVerify(signerKeys.slice(1), MESSAGE, aggregate), false)
  })

  it('rejects an aggregate of another message', () => {
    assert.equal(fastAggregateVerify(signerKeys, createMessage(8), aggregate), false)
  })

  it('rejects an aggregate if it is given no keys', () => {
    assert.equal(fastAggregateVerify([], MESSAGE, aggregate), false)
  })
})

describe('aggregateSignatures', () => {
  it('throws for an empty list', () => {
    assert.throws(() => aggregateSignatures([]), BlsError)
  })

  it('throws for a signature that is not a point', () => {
    assert.throws(() => aggregateSignatures([NOT_A_POINT]), BlsError)
  })
})
