import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { bls12_381 } from '@noble/curves/bls12-381.js'
import { computeThreshold } from '#client/cluster.ts'
import type { PartialSignature } from '#common/ids.ts'
import { toBlsSignature } from '#common/parse.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import { blst } from '#operator/protocol/bls/backend.ts'
import { BlsError } from '#operator/protocol/bls/errors.ts'
import { computeLagrangeCoefficients } from '#operator/protocol/bls/polynomials.ts'
import { aggregateSignatures, fastAggregateVerify, verifySignature } from '#operator/protocol/bls/signatures.ts'
import { combinePartials, type IndexedPartial } from '#operator/protocol/bls/threshold.ts'
import {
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

/** As members send it to each other. */
const partlySign = (secret: bigint, message: `0x${string}`) =>
  bytesToHex(blst.SecretKey.fromBytes(secretBytes(secret)).sign(hexToBytes(message)).toBytes(false)) as PartialSignature

const clusters = (size: number) =>
  fc.record({
    size: fc.constant(size),
    coefficients: fc.array(scalars, { minLength: computeThreshold(size), maxLength: computeThreshold(size) }),
    members: fc.shuffledSubarray(
      Array.from({ length: size }, (_, i) => i + 1),
      { minLength: computeThreshold(size) },
    ),
    message: roots,
  })

describe('threshold signatures', () => {
  for (const [size, numRuns] of [
    [4, 20],
    [7, 10],
    [24, 1],
  ] as const) {
    it(`any t of ${size} partials give the group's signature`, () => {
      fc.assert(
        fc.property(clusters(size), ({ coefficients, members, message }) => {
          const createPartials = (signOne: typeof sign | typeof partlySign): IndexedPartial[] =>
            members.map((index) => ({
              index,
              signature: signOne(evaluateBigInt(coefficients, BigInt(index)), message),
            }))
          const signature = combinePartials(createPartials(partlySign), computeThreshold(size))
          assert.equal(signature, combinePartials(createPartials(sign), computeThreshold(size)))
          assert.equal(signature, sign(coefficients[0] ?? 0n, message))
          assert.ok(verifySignature(derivePublicKey(coefficients[0] ?? 0n), message, signature))
        }),
        { numRuns },
      )
    })
  }

  it('refuses too few, doubled, zero-index and malformed partials, naming the member', () => {
    const message = createMessage(1)
    const good = [1, 2, 3].map((index) => ({ index, signature: sign(BigInt(index), message) }))

    const getErrorCode = (partials: readonly IndexedPartial[]) => {
      try {
        combinePartials(partials, 3)
      } catch (error) {
        return error instanceof BlsError ? [error.code, error.data.index] : error
      }

      return 'combined'
    }

    assert.deepEqual(getErrorCode(good.slice(1)), ['TOO_FEW_PARTIALS', undefined])
    assert.deepEqual(getErrorCode([...good.slice(1), ...good.slice(2)]), ['BAD_INDEX', undefined])
    assert.deepEqual(getErrorCode([...good.slice(1), { index: 0, signature: sign(5n, message) }]), ['BAD_INDEX', 0])

    const infinity = toBlsSignature(`0xc0${'00'.repeat(95)}`)
    assert.deepEqual(getErrorCode([...good.slice(1), { index: 1, signature: infinity }]), ['BAD_PARTIAL', 1])
    assert.deepEqual(
      getErrorCode([...good.slice(1), { index: 1, signature: toBlsSignature(`0x${'11'.repeat(96)}`) }]),
      ['BAD_PARTIAL', 1],
    )
  })

  it('computes Lagrange coefficients as the smallest integers over a common denominator', () => {
    assert.deepEqual(computeLagrangeCoefficients([3, 1, 2]), { coefficients: [1n, 3n, -3n], denominator: 1n })
    assert.deepEqual(computeLagrangeCoefficients([1, 2, 4]), { coefficients: [8n, -6n, 1n], denominator: 3n })

    fc.assert(
      fc.property(fc.integer({ min: 1, max: 128 }).chain(clusters), ({ members }) => {
        const { coefficients, denominator } = computeLagrangeCoefficients(members)
        const lambdas = members.map((i) =>
          members.reduce(
            (value, j) => (j === i ? value : field.mul(value, field.div(BigInt(j), field.create(BigInt(j - i))))),
            1n,
          ),
        )
        assert.deepEqual(
          coefficients.map((coefficient) => field.div(field.create(coefficient), denominator)),
          lambdas,
        )
        assert.ok(denominator > 0n)

        // They are the smallest if no prime divides them all. A prime above the cluster's size divides no difference of
        // indices.
        for (let divisor = 2n; divisor <= 128n; divisor++) {
          assert.ok([denominator, ...coefficients].some((coefficient) => coefficient % divisor !== 0n))
        }
      }),
    )
  })

  it('never yields a valid signature from a partial outside the subgroup, however it is combined', () => {
    const message = createMessage(1)
    const outside = signatureOutsideSubgroup()
    const point = blst.Signature.fromBytes(hexToBytes(outside))
    assert.throws(() => point.sigValidate(), { code: 'BLST_POINT_NOT_IN_GROUP' })

    const of = (members: readonly number[]): IndexedPartial[] =>
      members.map((index) => ({ index, signature: index === 1 ? outside : sign(BigInt(index), message) }))
    assert.ok(!verifySignature(derivePublicKey(1n), message, combinePartials(of([1, 2, 3]), 3)))
    assert.ok(!verifySignature(derivePublicKey(1n), message, combinePartials(of([1, 2, 4]), 3)))
    assert.ok(!verifySignature(derivePublicKey(1n), message, outside))
  })

  it('computes Lagrange coefficients that interpolate at zero', () => {
    fc.assert(
      fc.property(clusters(7), ({ coefficients, members }) => {
        const whole = computeLagrangeCoefficients(members)
        const terms = members.map(
          (index, i) => (whole.coefficients[i] ?? 0n) * evaluateBigInt(coefficients, BigInt(index)),
        )
        const sum = terms.reduce((total, term) => field.add(total, term), 0n)
        assert.equal(field.div(sum, whole.denominator), coefficients[0])
      }),
      { numRuns: 50 },
    )
  })
})

describe('signatures', () => {
  const message = createMessage(7)

  it('verify what noble signs under the proof-of-possession suite', () => {
    fc.assert(
      fc.property(scalars, roots, (secret, root) => {
        const scheme = bls12_381.longSignatures
        const hashed = scheme.hash(hexToBytes(root), 'BLS_SIG_BLS12381G2_XMD:SHA-256_SSWU_RO_POP_')
        const signature = toBlsSignature(bytesToHex(scheme.sign(hashed, secretBytes(secret)).toBytes(true)))
        assert.equal(sign(secret, root), signature)
        assert.ok(verifySignature(derivePublicKey(secret), root, signature))
        assert.ok(!verifySignature(derivePublicKey(field.create(secret + 1n)), root, signature))
      }),
      { numRuns: 5 },
    )
  })

  it('aggregate over one root', () => {
    const secrets = [3n, 5n, 9n]
    const aggregate = aggregateSignatures(secrets.map((secret) => sign(secret, message)))
    const keys = secrets.map(derivePublicKey)
    assert.ok(fastAggregateVerify(keys, message, aggregate))
    assert.ok(!fastAggregateVerify(keys.slice(1), message, aggregate))
    assert.ok(!fastAggregateVerify(keys, createMessage(8), aggregate))
    assert.ok(!fastAggregateVerify([], message, aggregate))
    assert.throws(() => aggregateSignatures([]), BlsError)
    assert.throws(() => aggregateSignatures([toBlsSignature(`0x${'11'.repeat(96)}`)]), BlsError)
  })

  it('never throw on garbage', () => {
    const infinityKey = `0xc0${'00'.repeat(47)}` as ReturnType<typeof derivePublicKey>
    const infinity = toBlsSignature(`0xc0${'00'.repeat(95)}`)
    assert.ok(!verifySignature(infinityKey, message, infinity))
    assert.ok(!verifySignature(derivePublicKey(3n), message, infinity))
    assert.ok(!verifySignature(outsideSubgroup().compressed, message, sign(3n, message)))
  })
})
