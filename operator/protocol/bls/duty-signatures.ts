// This file is separate from `signatures.ts` because the signer loads that one. The signer verifies no duty
// signatures, and should not depend on `@chainsafe/bls` (docs/decisions/0060-signer-process.md).
import bls from '@chainsafe/bls/blst-native'
import { BoundedMap } from '#common/bounded-map.ts'
import type { BlsSignature, PartialSignature, PublicKey, Root } from '#common/ids.ts'
import { hexToBytes } from '#ethereum/spec/hex.ts'

/** Parsing a public key costs a tenth of a verification, and a node verifies against the same keys for weeks. */
const MAX_CACHED_KEYS = 4096
const keys = new BoundedMap<PublicKey, ReturnType<typeof bls.PublicKey.fromBytes>>(MAX_CACHED_KEYS)

/**
 * Verifies a member's partial signature under its public share, or a combined one under the
 * validator's key. The signature may be compressed or not. Returns false for any invalid point,
 * for the point at infinity, and for a point outside the subgroup.
 */
export function verifyDutySignature(
  publicKey: PublicKey,
  signingRoot: Root,
  signature: BlsSignature | PartialSignature,
): boolean {
  try {
    const key = keys.get(publicKey) ?? bls.PublicKey.fromBytes(hexToBytes(publicKey))
    keys.set(publicKey, key)
    // `verify` checks the subgroup, so `fromBytes` need not.
    return bls.Signature.fromBytes(hexToBytes(signature), undefined, false).verify(key, hexToBytes(signingRoot))
  } catch {
    return false
  }
}
