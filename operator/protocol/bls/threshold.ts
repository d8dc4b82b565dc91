import type { BlsSignature, PartialSignature } from '#common/ids.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import { blst, FIELD_ORDER, type G2, herumi } from './backend.ts'
import { BlsError } from './errors.ts'
import { INFINITY_FLAG } from './points.ts'
import { computeLagrangeCoefficients } from './polynomials.ts'
import { toFieldId } from './scalars.ts'

/** A signature by one share. `index` is the member index. */
export type IndexedPartial = { readonly index: number; readonly signature: BlsSignature | PartialSignature }

/**
 * Combines the first `threshold` partial signatures into the group signature. It does not
 * check them: verify the result.
 * @throws BlsError if there are too few, or for a repeated or malformed one (`data.index` names the member).
 */
export function combinePartials(partials: readonly IndexedPartial[], threshold: number): BlsSignature {
  if (partials.length < threshold) {
    throw new BlsError('TOO_FEW_PARTIALS', `expected ${threshold} partial signatures, got ${partials.length}`)
  }

  const used = partials.slice(0, threshold)
  const { coefficients, denominator } = computeLagrangeCoefficients(used.map(({ index }) => index))
  const sum = sumMultiples(used.map((partial, at) => parseMultiple(partial, coefficients[at] ?? 0n)))
  return bytesToHex(denominator === 1n ? sum.toBytes() : divide(sum, denominator).serialize()) as BlsSignature
}

type Point = ReturnType<typeof blst.Signature.fromBytes>
type Multiple = { readonly times: bigint; readonly point: Point }

/** The byte offsets of the two Fp components of y in an uncompressed G2 point. */
const Y_PARTS = [96, 144]
const FIELD_BYTES = 48

function parseMultiple({ index, signature }: IndexedPartial, coefficient: bigint): Multiple {
  const bytes = hexToBytes(signature)
  const isNegative = coefficient < 0n

  try {
    if (((bytes[0] ?? INFINITY_FLAG) & INFINITY_FLAG) !== 0) throw new Error('infinity')

    const point = blst.Signature.fromBytes(bytes)
    return isNegative ? { times: -coefficient, point: negate(point) } : { times: coefficient, point }
  } catch (cause) {
    throw new BlsError('BAD_PARTIAL', `the partial signature of member ${index} is invalid`, { index }, { cause })
  }
}

/** Returns −point. blst's bindings cannot negate, so each component of y is replaced by p − y. */
function negate(point: Point): Point {
  const bytes = Buffer.from(point.toBytes(false))

  for (const at of Y_PARTS) {
    const part = BigInt(`0x${bytes.toString('hex', at, at + FIELD_BYTES)}`)
    if (part > 0n) bytes.write((FIELD_ORDER - part).toString(16).padStart(2 * FIELD_BYTES, '0'), at, 'hex')
  }

  return blst.Signature.fromBytes(bytes)
}

/**
 * Returns Σ times · point by double-and-add, with one doubling for all points. blst's bindings can only add, which is
 * fast enough for the small integer Lagrange coefficients.
 */
function sumMultiples(multiples: readonly Multiple[]): Point {
  const bits = Math.max(...multiples.map(({ times }) => times.toString(2).length))
  let sum: readonly Point[] = []

  for (let bit = 1n << BigInt(bits - 1); bit > 0n; bit >>= 1n) {
    const added = multiples.filter(({ times }) => (times & bit) !== 0n).map(({ point }) => point)
    sum = [blst.aggregateSignatures([...sum, ...sum, ...added])]
  }

  return blst.aggregateSignatures([...sum])
}

/**
 * Returns point / divisor. mcl offers that only as an interpolation: the line through infinity at x = 1 and the point
 * at x = 1 − divisor has that value at 0.
 */
function divide(point: Point, divisor: bigint): G2 {
  const dividend = new herumi.Signature()
  const quotient = new herumi.Signature()
  dividend.deserializeUncompressed(point.toBytes(false))
  quotient.recover([dividend, new herumi.Signature()], [toFieldId(1n - divisor), toFieldId(1)])
  return quotient
}
