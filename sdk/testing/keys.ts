import { bls12_381 } from '@noble/curves/bls12-381.js'
import { getBytes, hexlify, toBeHex } from 'ethers'

// BLS for tests only. All secrets here are public, so it uses the faster multiplication that is not constant-time.

const { G1, longSignatures, fields } = bls12_381
/** The order of the groups. */
export const { ORDER } = fields.Fr

/** Returns the two words in which EIP-2537 takes a coordinate. */
const toWords = (element: bigint) => [toBeHex(element >> 256n, 32), toBeHex(BigInt.asUintN(256, element), 32)] as const

/** Returns the public key of a secret, as the contracts take it and compressed. */
export function derivePublicKey(secret: bigint) {
  const key = G1.Point.BASE.multiplyUnsafe(secret)
  const [xHi, xLo] = toWords(key.x)
  const [yHi, yLo] = toWords(key.y)
  return { point: { xHi, xLo, yHi, yLo }, compressed: hexlify(key.toBytes()) }
}

/** Returns the signature of 32 bytes, as the contracts take it. */
export function sign(secret: bigint, message: string) {
  const hashed = longSignatures.hash(getBytes(message), 'BLS_SIG_BLS12381G2_XMD:SHA-256_SSWU_RO_POP_')
  const { x, y } = hashed.multiplyUnsafe(secret).toAffine()
  const [xc0Hi, xc0Lo] = toWords(x.c0)
  const [xc1Hi, xc1Lo] = toWords(x.c1)
  const [yc0Hi, yc0Lo] = toWords(y.c0)
  const [yc1Hi, yc1Lo] = toWords(y.c1)
  return { xc0Hi, xc0Lo, xc1Hi, xc1Lo, yc0Hi, yc0Lo, yc1Hi, yc1Lo }
}
