import { BoundedMap } from '#common/bounded-map.ts'
import type { Hex, PublicKey } from '#common/ids.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import { blst, type G1, herumi, type Scalar } from './backend.ts'
import { BlsError } from './errors.ts'
import { evaluatePolynomial, scalarFromBigInt } from './scalars.ts'

// A field element has 48 bytes. EIP-2537 left-pads it with zeros to 64.
const FIELD_BYTES = 48
const PADDED_BYTES = 64
const PADDING_BYTES = PADDED_BYTES - FIELD_BYTES
export const INFINITY_FLAG = 0x40

type Affine = { toBytes(compress?: boolean): Uint8Array }

function parse<P extends Affine>(what: string, read: () => P): P {
  try {
    return read()
  } catch (cause) {
    throw new BlsError(
      'BAD_POINT',
      `the ${what} is off the curve, outside the subgroup, or the point at infinity`,
      {},
      { cause },
    )
  }
}

const parseNativeG1 = (bytes: Uint8Array) => parse('G1 point', () => blst.PublicKey.fromBytes(bytes, true))
const parseNativeG2 = (bytes: Uint8Array) => parse('G2 point', () => blst.Signature.fromBytes(bytes, true))

function toMclG1(point: Affine): G1 {
  const g1 = new herumi.PublicKey()
  g1.deserializeUncompressed(point.toBytes(false))
  return g1
}

/**
 * Removes the padding from a G1 point in EIP-2537 form.
 * @throws BlsError
 */
function unpad(bytes: Uint8Array): Uint8Array {
  if (bytes.length !== 2 * PADDED_BYTES)
    throw new BlsError('BAD_POINT', `expected ${2 * PADDED_BYTES} bytes of EIP-2537, got ${bytes.length}`)

  const elements = [bytes.subarray(0, PADDED_BYTES), bytes.subarray(PADDED_BYTES)]

  if (elements.some((element) => element.subarray(0, PADDING_BYTES).some((byte) => byte !== 0))) {
    throw new BlsError('BAD_POINT', 'a field element lacks the 16 leading zero bytes of EIP-2537')
  }

  const joined = Buffer.concat(elements.map((element) => element.subarray(PADDING_BYTES)))
  // The top three bits are flags. A field element never sets them.
  if (((joined[0] ?? 0) & 0xe0) !== 0) throw new BlsError('BAD_POINT', 'a field element is not below the modulus')
  return joined
}

/** Pads the field elements of an uncompressed point for EIP-2537, and writes them in the given order. */
function pad(affine: Uint8Array, order: readonly number[]): Uint8Array {
  return Buffer.concat(
    order.flatMap((from) => [
      new Uint8Array(PADDING_BYTES),
      affine.subarray(from * FIELD_BYTES, (from + 1) * FIELD_BYTES),
    ]),
  )
}

const G1_ORDER = [0, 1] as const
// blst writes c1 before c0, EIP-2537 writes c0 before c1.
const G2_ORDER = [1, 0, 3, 2] as const

/**
 * Reads a G1 point from 48 compressed bytes, and checks it.
 * @throws BlsError
 */
export function g1FromCompressed(hex: Hex): G1 {
  const bytes = hexToBytes(hex)
  if (bytes.length !== FIELD_BYTES)
    throw new BlsError('BAD_POINT', `expected ${FIELD_BYTES} compressed bytes, got ${bytes.length}`)
  return toMclG1(parseNativeG1(bytes))
}

/** Infinity as 48 compressed bytes. */
const INFINITY: Hex = `0xc0${'00'.repeat(FIELD_BYTES - 1)}`

/**
 * Parses a member's public share. Unlike other keys it may be the point at infinity, because the dealer that deals last
 * in a ceremony can make its own share zero. Rejecting that share would fail the whole result, whereas accepting it
 * only leaves that member unable to sign.
 * @throws BlsError
 */
export function g1FromPublicShare(hex: Hex): G1 {
  return hex === INFINITY ? new herumi.PublicKey() : g1FromCompressed(hex)
}

// A ceremony parses the same points at each step, and each subgroup check takes time. The cache holds the points of
// two ceremonies with 64 members.
const POINT_CACHE_SIZE = 8192
const pointCache = new BoundedMap<Hex, G1>(POINT_CACHE_SIZE)
const encodings = new WeakMap<G1, Hex>()

/**
 * Reads a G1 point from 128 bytes of EIP-2537, and checks it.
 * @throws BlsError
 */
export function g1FromEip2537(hex: Hex): G1 {
  const cached = pointCache.get(hex)
  if (cached !== undefined) return cached

  const point = toMclG1(parseNativeG1(unpad(hexToBytes(hex))))
  pointCache.set(hex, point)
  encodings.set(point, g1ToEip2537(point))
  return point
}

/** Returns a point as 48 compressed bytes. */
export function g1ToCompressed(point: G1): PublicKey {
  return bytesToHex(point.serialize()) as PublicKey
}

/** Returns a point as 128 bytes of EIP-2537. */
export function g1ToEip2537(point: G1): Hex {
  return encodings.get(point) ?? bytesToHex(pad(point.serializeUncompressed(), G1_ORDER))
}

/**
 * Turns a compressed public key into EIP-2537 form.
 * @throws BlsError for an invalid point.
 */
export function publicKeyToEip2537(key: Hex): Hex {
  return bytesToHex(pad(parseNativeG1(hexToBytes(key)).toBytes(false), G1_ORDER))
}

/**
 * Turns a compressed signature into the 256 bytes of EIP-2537.
 * @throws BlsError for an invalid point.
 */
export function signatureToEip2537(signature: Hex): Hex {
  return bytesToHex(pad(parseNativeG2(hexToBytes(signature)).toBytes(false), G2_ORDER))
}

/** G, the standard generator of G1. */
export const G: G1 = scalarFromBigInt(1n).getPublicKey()

/**
 * Returns base^scalar for a scalar that may be secret. For the base `G` blst computes it in constant time.
 *
 * For other bases only mcl has the operation, and its time depends on the scalar. A hostile operator can time its signer
 * on points of its choice. So each call splits the scalar at random, as base^(scalar − r) · base^r (Clavier and Joye
 * 2001), and mcl sees only random scalars.
 */
export function multiply(base: G1, scalar: Scalar): G1 {
  if (base === G) return multiplyGenerator(scalar)

  const blinding = new herumi.SecretKey()
  blinding.setByCSPRNG()

  // scalar − r, evaluated as a polynomial at −1, so that no secret passes through a BigInt.
  const blinded = evaluatePolynomial([scalar, blinding], -1n)
  return sumPoints([multiplyPublic(base, blinded), multiplyPublic(base, blinding)])
}

function multiplyGenerator(scalar: Scalar): G1 {
  // blst refuses zero as a secret key.
  if (scalar.isZero()) return new herumi.PublicKey()

  const bytes = scalar.serialize()
  const secret = blst.SecretKey.fromBytes(bytes)
  bytes.fill(0)
  return toMclG1(secret.toPublicKey())
}

/** Returns base^scalar in variable time. Never use it for a secret scalar: see `multiply`. */
export function multiplyPublic(base: G1, scalar: Scalar): G1 {
  if (base === G) return multiplyGenerator(scalar)

  const product = base.clone()
  product.mul(scalar)
  return product
}

/** Returns the sum of points. */
export function sumPoints(points: readonly G1[]): G1 {
  const sum = new herumi.PublicKey()
  for (const point of points) sum.add(point)
  return sum
}
