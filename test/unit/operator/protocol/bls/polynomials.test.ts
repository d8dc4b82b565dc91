import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { G1 } from '#operator/protocol/bls/backend.ts'
import { G, g1ToCompressed, multiply } from '#operator/protocol/bls/points.ts'
import { evaluateCommitments, haveDegreeBelow, interpolate } from '#operator/protocol/bls/polynomials.ts'
import { evaluatePolynomial, scalarFromBigInt, scalarToBytes } from '#operator/protocol/bls/scalars.ts'
import { derivePublicKey, evaluateBigInt, scalars, secretBytes } from '#test/support/operator/bls.ts'
import { fc } from '#test/support/properties.ts'

const commit = (coefficients: readonly bigint[], base: G1 = G) =>
  coefficients.map((c) => multiply(base, scalarFromBigInt(c)))
const polynomials = (degree: number) => fc.array(scalars, { minLength: degree + 1, maxLength: degree + 1 })

describe('polynomials in the exponent', () => {
  it('evaluate to the same values as bigint arithmetic, from coefficients and from commitments', () => {
    fc.assert(
      fc.property(polynomials(4), fc.integer({ min: 1, max: 65535 }), (coefficients, at) => {
        const value = evaluateBigInt(coefficients, BigInt(at))
        assert.deepEqual(scalarToBytes(evaluatePolynomial(coefficients.map(scalarFromBigInt), at)), secretBytes(value))
        assert.equal(g1ToCompressed(evaluateCommitments(commit(coefficients), at)), derivePublicKey(value))
      }),
      { numRuns: 20 },
    )
  })

  it('interpolate to the constant term', () => {
    fc.assert(
      fc.property(
        polynomials(2),
        fc.shuffledSubarray([1, 2, 3, 4, 5, 6, 7], { minLength: 3, maxLength: 3 }),
        (coefficients, indices) => {
          const commitments = commit(coefficients)
          const points = indices.map((index) => ({ index, point: evaluateCommitments(commitments, index) }))
          assert.ok(interpolate(points).isEqual(commitments[0] ?? assert.fail()))
        },
      ),
      { numRuns: 10 },
    )
  })

  for (const [size, threshold] of [
    [4, 3],
    [7, 5],
    [24, 16],
  ] as const) {
    it(`pass haveDegreeBelow with degree ${threshold - 1}, and fail it for other values at ${size + 1} points`, () => {
      fc.assert(
        fc.property(
          polynomials(threshold - 1),
          fc.integer({ min: 0, max: size }),
          scalars,
          (coefficients, at, offset) => {
            const shares = Array.from({ length: size }, (_, i) => evaluateCommitments(commit(coefficients), i + 1))
            const values = [multiply(G, scalarFromBigInt(coefficients[0] ?? 0n)), ...shares]
            assert.ok(haveDegreeBelow(threshold, values))

            const wrong = values.with(at, multiply(G, scalarFromBigInt(offset)))
            assert.ok(!haveDegreeBelow(threshold, wrong))
          },
        ),
        { numRuns: 3 },
      )
    })
  }
})
