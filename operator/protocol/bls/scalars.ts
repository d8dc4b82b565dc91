import { type FieldId, GROUP_ORDER, herumi, type Scalar } from './backend.ts'
import { BlsError } from './errors.ts'

const SCALAR_BYTES = 32

/**
 * Reads a scalar from 32 big-endian bytes.
 * @throws BlsError if it is not below the group order.
 */
export function scalarFromBytes(bytes: Uint8Array): Scalar {
  if (bytes.length !== SCALAR_BYTES)
    throw new BlsError('BAD_SCALAR', `expected a scalar of ${SCALAR_BYTES} bytes, got ${bytes.length}`)

  const scalar = new herumi.SecretKey()

  try {
    scalar.deserialize(bytes)
  } catch {
    throw new BlsError('BAD_SCALAR', 'the scalar is not below the group order')
  }

  return scalar
}

/**
 * Returns a uniform scalar other than zero, by rejection sampling. Reducing modulo the order would favor small scalars,
 * and biased nonces leak their secret. `draw` returns 32 new uniform bytes at each call, which are erased after use.
 */
export function sampleScalar(draw: () => Uint8Array): Scalar {
  for (;;) {
    const bytes = draw()
    // The order has 255 bits.
    bytes[0] = (bytes[0] ?? 0) & 0x7f

    try {
      const scalar = scalarFromBytes(bytes)
      if (!scalar.isZero()) return scalar
    } catch {
      // The number is not below the order. That happens for one draw in ten.
    } finally {
      bytes.fill(0)
    }
  }
}

/** Returns a scalar as 32 big-endian bytes. */
export function scalarToBytes(scalar: Scalar): Uint8Array {
  return scalar.serialize()
}

/** Returns a bigint as a scalar, modulo the group order. Never for secrets. */
export function scalarFromBigInt(value: bigint): Scalar {
  return scalarFromBytes(bigIntToBytes(modOrder(value)))
}

/** Returns a public number below 2^256 as 32 big-endian bytes. */
export function bigIntToBytes(value: bigint): Uint8Array {
  return new Uint8Array(Buffer.from(value.toString(16).padStart(SCALAR_BYTES * 2, '0'), 'hex'))
}

/** Returns the non-negative remainder modulo the group order. */
export function modOrder(value: bigint): bigint {
  return ((value % GROUP_ORDER) + GROUP_ORDER) % GROUP_ORDER
}

/** Returns Σ coefficients[k] · at^k. The coefficients may be secret, `at` is public. */
export function evaluatePolynomial(coefficients: readonly Scalar[], at: number | bigint): Scalar {
  const value = new herumi.SecretKey()
  value.share([...coefficients], toFieldId(at))
  return value
}

/** Returns the sum of scalars. */
export function sumScalars(scalars: readonly Scalar[]): Scalar {
  const sum = new herumi.SecretKey()
  for (const scalar of scalars) sum.add(scalar)
  return sum
}

/** Converts a number to the type in which mcl takes the x coordinate of an evaluation. */
export function toFieldId(value: number | bigint): FieldId {
  const id = new herumi.Id()
  id.deserialize(bigIntToBytes(modOrder(BigInt(value))))
  return id
}

/**
 * Checks that a member index is an integer from 1 to 65,535.
 * @throws BlsError
 */
export function assertIndex(index: number): void {
  if (!Number.isInteger(index) || index < 1 || index > 0xffff) {
    throw new BlsError('BAD_INDEX', `expected a member index from 1 to 65535, got ${index}`, { index })
  }
}
