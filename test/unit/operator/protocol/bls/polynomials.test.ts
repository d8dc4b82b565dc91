import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { G, g1ToCompressed, multiply } from '#operator/protocol/bls/points.ts'
import { evaluateCommitments, haveDegreeBelow, interpolate } from '#operator/protocol/bls/polynomials.ts'
import { evaluatePolynomial, scalarFromBigInt, scalarToBytes } from '#operator/protocol/bls/scalars.ts'
import { at } from '#test/support/at.ts'
import { derivePublicKey, evaluateBigInt, scalars, secretBytes } from '#test/support/operator/bls.ts'
import { fc } from '#test/support/properties.ts'

/** Returns the public commitments to a polynomial: each coefficient times the generator. */
const commit = (coefficients: readonly bigint[]) => coefficients.map((value) => multiply(G, scalarFromBigInt(value)))

/** Generates the coefficients of random polynomials, constant term first. */
const polynomials = (degree: number) => fc.array(scalars, { minLength: degree + 1, maxLength: degree + 1 })
const memberIndices = fc.integer({ min: 1, max: 65535 })

it('evaluatePolynomial returns the same value as bigint arithmetic', () => {
  fc.assert(
    fc.property(polynomials(4), memberIndices, (coefficients, x) => {
      const value = evaluatePolynomial(coefficients.map(scalarFromBigInt), x)

      assert.deepEqual(scalarToBytes(value), secretBytes(evaluateBigInt(coefficients, BigInt(x))))
    }),
    { numRuns: 20 },
  )
})

it('evaluateCommitments returns the public key of the polynomial’s value', () => {
  fc.assert(
    fc.property(polynomials(4), memberIndices, (coefficients, x) => {
      const point = evaluateCommitments(commit(coefficients), x)

      assert.equal(g1ToCompressed(point), derivePublicKey(evaluateBigInt(coefficients, BigInt(x))))
    }),
    { numRuns: 20 },
  )
})

it('interpolate recovers the constant term of a polynomial of degree 2 from any three of its points', () => {
  const threeOfSevenIndices = fc.shuffledSubarray([1, 2, 3, 4, 5, 6, 7], { minLength: 3, maxLength: 3 })

  fc.assert(
    fc.property(polynomials(2), threeOfSevenIndices, (coefficients, indices) => {
      const commitments = commit(coefficients)
      const points = indices.map((index) => ({ index, point: evaluateCommitments(commitments, index) }))

      const constantTerm = interpolate(points)

      assert.ok(constantTerm.isEqual(at(commitments, 0)))
    }),
    { numRuns: 10 },
  )
})

for (const { size, threshold } of [
  { size: 4, threshold: 3 },
  { size: 7, threshold: 5 },
  { size: 24, threshold: 16 },
]) {
  describe(`haveDegreeBelow for a key that ${threshold} of ${size} members can sign with`, () => {
    /** Generates a group key followed by its public shares: a polynomial's points at 0, 1, …, `size`. */
    const keysWithShares = polynomials(threshold - 1).map((coefficients) => {
      const commitments = commit(coefficients)
      const publicShares = Array.from({ length: size }, (_, index) => evaluateCommitments(commitments, index + 1))
      return [at(commitments, 0), ...publicShares]
    })

    it('accepts the group key and its public shares', () => {
      fc.assert(
        fc.property(keysWithShares, (points) => {
          assert.ok(haveDegreeBelow(threshold, points))
        }),
        { numRuns: 3 },
      )
    })

    it('rejects them if any one point is replaced', () => {
      fc.assert(
        fc.property(keysWithShares, fc.integer({ min: 0, max: size }), scalars, (points, position, otherSecret) => {
          const tampered = points.with(position, multiply(G, scalarFromBigInt(otherSecret)))

          assert.equal(haveDegreeBelow(threshold, tampered), false)
        }),
        { numRuns: 3 },
      )
    })
  })
}
