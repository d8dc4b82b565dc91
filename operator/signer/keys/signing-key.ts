import type { BlsSignature, PartialSignature, Root } from '#common/ids.ts'
import { toPublicKey } from '#common/parse.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import type { NativeSecretKey } from './keystore.ts'

/** Signs a 32-byte root. Returns a compressed signature. */
export function signRootWith(secret: NativeSecretKey, root: string): BlsSignature {
  return bytesToHex(secret.sign(hexToBytes(root)).toBytes()) as BlsSignature
}

/** Signs a duty with a share. Returns an uncompressed signature. */
export function signDutyWith(share: NativeSecretKey, root: string): PartialSignature {
  return bytesToHex(share.sign(hexToBytes(root)).toBytes(false)) as PartialSignature
}

/**
 * Returns the producer's own BLS key, which signs its registration and the results of ceremonies. It is not a validator
 * key, so it needs no slashing protection.
 */
export function createSigningKey(secret: NativeSecretKey) {
  return {
    publicKey: toPublicKey(bytesToHex(secret.toPublicKey().toBytes())),
    sign: (digest: Root) => signRootWith(secret, digest),
  }
}
