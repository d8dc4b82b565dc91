import { bls12_381 } from '@noble/curves/bls12-381.js'
import type { BlsSignature, Hex, PublicKey, Root } from '#common/ids.ts'
import { toBlsSignature, toPublicKey, toRoot } from '#common/parse.ts'
import { bytesToHex } from '#ethereum/spec/hex.ts'
import { bigIntToBytes } from '#operator/protocol/bls/scalars.ts'
import { fc } from '../properties.ts'

/** The oracle: an independent implementation on bigints. */
export const NobleG1 = bls12_381.G1.Point
export const NobleG2 = bls12_381.G2.Point
export const order = bls12_381.fields.Fr.ORDER
export const field = bls12_381.fields.Fr

/**
 * Scalars without fast-check's bias to the extremes, whose sums are often zero, which is not a valid key. They do not
 * shrink, because each attempt costs a signature.
 */
export const scalars = fc.noShrink(fc.noBias(fc.bigInt({ min: 1n, max: order - 1n })))
export const roots = fc.uint8Array({ minLength: 32, maxLength: 32 }).map((bytes) => toRoot(bytesToHex(bytes)))

/** f(x) on bigints, coefficients from the constant term up. */
export const evaluateBigInt = (coefficients: readonly bigint[], x: bigint): bigint =>
  coefficients.reduceRight((value, coefficient) => field.create(value * x + coefficient), 0n)

export const secretBytes = (secret: bigint): Uint8Array => bigIntToBytes(secret)

export const derivePublicKey = (secret: bigint): PublicKey =>
  toPublicKey(`0x${NobleG1.BASE.multiply(secret).toHex(true)}`)

/** A point on the curve but outside the subgroup: its coordinates and its compressed form. */
export function outsideSubgroup(): { readonly x: bigint; readonly y: bigint; readonly compressed: PublicKey } {
  const { Fp } = bls12_381.fields

  for (let x = 1n; ; x++) {
    const square = Fp.add(Fp.pow(x, 3n), 4n)
    if (Fp.pow(square, (Fp.ORDER - 1n) / 2n) !== 1n) continue

    const y = Fp.sqrt(square)
    const larger = y > (Fp.ORDER - 1n) / 2n
    const compressed = x | (1n << 383n) | (larger ? 1n << 381n : 0n)
    if (!NobleG1.fromAffine({ x, y }).isTorsionFree())
      return { x, y, compressed: toPublicKey(`0x${compressed.toString(16)}`) }
  }
}

/** A compressed G2 point on the curve that is not in the subgroup: the one with x = 2. */
export const signatureOutsideSubgroup = (): BlsSignature => toBlsSignature(`0x80${'00'.repeat(94)}02`)

export const createMessage = (byte: number): Root => toRoot(`0x${byte.toString(16).padStart(2, '0').repeat(32)}`)

/** Returns the weight of member `i` when `members` interpolate at zero: the product of j / (j − i) over the others. */
export const computeLagrangeCoefficient = (members: readonly number[], i: number): bigint =>
  members
    .filter((j) => j !== i)
    .reduce((product, j) => field.mul(product, field.div(BigInt(j), field.create(BigInt(j - i)))), 1n)

/** Encodes coordinates as the precompiles of EIP-2537 expect them, with 64 bytes each. */
export const toEip2537 = (...coordinates: readonly bigint[]): Hex =>
  `0x${coordinates.map((value) => value.toString(16).padStart(128, '0')).join('')}`
