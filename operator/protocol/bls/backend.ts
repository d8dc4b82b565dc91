import blst from '@chainsafe/blst'
import herumi, { type Id, type PublicKeyType, type SecretKeyType, type SignatureType } from 'bls-eth-wasm'
import { BlsError } from './errors.ts'

// We use two BLS libraries. blst (native) parses and validates points, signs and verifies. herumi's mcl (WASM) has
// the point and scalar arithmetic that blst's bindings lack. mcl gets only points that blst has validated, so its own
// slow subgroup checks are turned off.
await herumi.init(herumi.BLS12_381)
herumi.verifyPublicKeyOrder(false)
herumi.verifySignatureOrder(false)

export { blst, herumi }

/** A point of G1 in the subgroup. Only points.ts makes them. */
export type G1 = PublicKeyType
/** A point of G2 in the subgroup. */
export type G2 = SignatureType
/** A number below the group order. It may be secret, so no BigInt ever holds it. */
export type Scalar = SecretKeyType
/** The point at which a polynomial is evaluated. */
export type FieldId = Id

/** The order r of the BLS12-381 groups. */
export const GROUP_ORDER = 0x73eda753299d7d483339d80809a1d80553bda402fffe5bfeffffffff00000001n
/** The order p of the field of the curve. */
export const FIELD_ORDER =
  0x1a0111ea397fe69a4b1ba7b6434bacd764774b84f38512bf6730d2a0f6b0f6241eabfffeb153ffffb9feffffffffaaabn

/**
 * Checks that the native BLS library works, by signing once.
 * @throws BlsError
 */
export function assertNativeBls(): void {
  const key = blst.SecretKey.fromKeygen(new Uint8Array(32).fill(1))
  const message = new Uint8Array(32).fill(2)

  if (!blst.verify(message, key.toPublicKey(), key.sign(message), true, true)) {
    throw new BlsError(
      'NO_NATIVE_BACKEND',
      'the BLS library blst rejects its own signature: reinstall the release for this platform',
    )
  }
}
