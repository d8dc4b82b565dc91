import { type G1, herumi } from './backend.ts'
import { BlsError } from './errors.ts'
import { multiplyPublic, sumPoints } from './points.ts'
import { assertIndex, scalarFromBigInt, toFieldId } from './scalars.ts'

/** G^f(index) for a secret polynomial f. */
export type IndexedPoint = { readonly index: number; readonly point: G1 }

/** Evaluates a committed polynomial in the exponent at a member index: Π_k commitments[k]^(at^k). */
export function evaluateCommitments(commitments: readonly G1[], at: number): G1 {
  assertIndex(at)

  const value = new herumi.PublicKey()
  value.share([...commitments], toFieldId(at))
  return value
}

/**
 * Checks that the member indices are valid and distinct, and that there is at least one.
 * @throws BlsError
 */
function assertDistinct(indices: readonly number[]): void {
  indices.forEach(assertIndex)

  if (indices.length === 0 || new Set(indices).size !== indices.length) {
    throw new BlsError('BAD_INDEX', `expected distinct member indices, got [${indices.join(', ')}]`, { indices })
  }
}

/**
 * Returns the Lagrange coefficients at 0 for some member indices, as small integers over a common denominator:
 * λ_i = Π_{j≠i} j / (j − i) = coefficients[i] / denominator.
 *
 * Members 1, 2, 3 have 3, −3, 1 over 1. Members 1, 2, 4 have 8, −6, 1 over 3.
 * @throws BlsError for a repeated or invalid index.
 */
export function computeLagrangeCoefficients(indices: readonly number[]): {
  readonly coefficients: readonly bigint[]
  readonly denominator: bigint
} {
  assertDistinct(indices)

  const fractions = indices.map((i) => {
    const others = indices.filter((j) => j !== i).map(BigInt)
    const above = others.reduce((product, j) => product * j, 1n)
    const below = others.reduce((product, j) => product * (j - BigInt(i)), 1n)
    const common = gcd(above, below) * (below < 0n ? -1n : 1n)
    return { above: above / common, below: below / common }
  })
  const denominator = fractions.reduce((multiple, { below }) => (multiple / gcd(multiple, below)) * below, 1n)
  return { coefficients: fractions.map(({ above, below }) => above * (denominator / below)), denominator }
}

/** Returns the greatest common divisor. */
function gcd(a: bigint, b: bigint): bigint {
  let x = a
  let y = b
  while (y !== 0n) [x, y] = [y, x % y]
  return x < 0n ? -x : x
}

/** Interpolates in the exponent: returns G^f(0) for the polynomial f through these points. */
export function interpolate(points: readonly IndexedPoint[]): G1 {
  assertDistinct(points.map(({ index }) => index))

  const value = new herumi.PublicKey()
  value.recover(
    points.map(({ point }) => point),
    points.map(({ index }) => toFieldId(index)),
  )
  return value
}

/**
 * Returns whether the values at 0, 1, 2 … lie on one polynomial of degree below `threshold`. That is so exactly if all
 * finite differences of order `threshold` are zero.
 */
export function haveDegreeBelow(threshold: number, values: readonly G1[]): boolean {
  const binomials = Array.from({ length: threshold + 1 }, (_, k) => scalarFromBigInt(binomial(threshold, k)))

  for (let from = 0; from + threshold < values.length; from++) {
    const window = values.slice(from, from + threshold + 1)
    const terms = window.map((value, k) => multiplyPublic(value, binomials[k] ?? scalarFromBigInt(0n)))
    const even = sumPoints(terms.filter((_, k) => k % 2 === 0))
    const odd = sumPoints(terms.filter((_, k) => k % 2 === 1))
    if (!even.isEqual(odd)) return false
  }

  return true
}

/** Returns the binomial coefficient "n choose k". */
function binomial(n: number, k: number): bigint {
  let value = 1n
  for (let i = 1n; i <= BigInt(k); i++) value = (value * (BigInt(n) - i + 1n)) / i
  return value
}
