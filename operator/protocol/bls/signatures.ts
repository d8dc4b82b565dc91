import { BoundedMap } from '#common/bounded-map.ts'
import type { BlsSignature, PartialSignature, PublicKey, Root } from '#common/ids.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import { blst } from './backend.ts'
import { BlsError } from './errors.ts'

type NativeKey = ReturnType<typeof blst.PublicKey.fromBytes>

// Parsing a public key costs a tenth of a verification, and a node verifies against the same keys for weeks.
const KEY_CACHE_SIZE = 4096
const keyCache = new BoundedMap<PublicKey, NativeKey>(KEY_CACHE_SIZE)

function parsePublicKey(publicKey: PublicKey): NativeKey {
  const cached = keyCache.get(publicKey)
  if (cached !== undefined) return cached

  const key = blst.PublicKey.fromBytes(hexToBytes(publicKey), true)
  keyCache.set(publicKey, key)
  return key
}

/**
 * Verifies a BLS signature over a 32-byte root (proof-of-possession suite). False for any invalid
 * point.
 */
export function verifySignature(
  publicKey: PublicKey,
  message: Root,
  signature: BlsSignature | PartialSignature,
): boolean {
  try {
    const parsed = blst.Signature.fromBytes(hexToBytes(signature), true)
    return blst.verify(hexToBytes(message), parsePublicKey(publicKey), parsed)
  } catch {
    return false
  }
}

/**
 * Verifies the aggregate of signatures by all of these keys over one root. The keys' possession
 * must be proven already. False for invalid points, and for an empty list of keys.
 */
export function fastAggregateVerify(publicKeys: readonly PublicKey[], message: Root, signature: BlsSignature): boolean {
  if (publicKeys.length === 0) return false

  try {
    const parsed = blst.Signature.fromBytes(hexToBytes(signature), true)
    return blst.fastAggregateVerify(hexToBytes(message), publicKeys.map(parsePublicKey), parsed)
  } catch {
    return false
  }
}

/** A signature, and the key that should have made it. */
export type SignedBy = { readonly publicKey: PublicKey; readonly signature: BlsSignature | PartialSignature }

/**
 * Returns whether each signature over one root holds under its own key. It costs little more than
 * one verification. Each signature is multiplied by a random factor of 64 bits, so that bad ones
 * cannot cancel out (Bellare, Garay and Rabin 1998). A bad one passes with a chance of 2⁻⁶⁴. False
 * for an empty list.
 */
export function verifyEach(signed: readonly SignedBy[], message: Root): boolean {
  if (signed.length === 0) return false

  try {
    const sets = signed.map(({ publicKey, signature }) => ({
      pk: parsePublicKey(publicKey),
      sig: hexToBytes(signature),
    }))
    const { pk, sig } = blst.aggregateWithRandomness(sets)
    return blst.verify(hexToBytes(message), pk, sig)
  } catch {
    return false
  }
}

/**
 * Returns the aggregate of signatures.
 * @throws BlsError for an empty list or an invalid point.
 */
export function aggregateSignatures(signatures: readonly (BlsSignature | PartialSignature)[]): BlsSignature {
  if (signatures.length === 0)
    throw new BlsError('TOO_FEW_PARTIALS', 'expected at least one signature to aggregate, got none')

  try {
    return bytesToHex(blst.aggregateSerializedSignatures(signatures.map(hexToBytes), true).toBytes()) as BlsSignature
  } catch (cause) {
    throw new BlsError(
      'BAD_POINT',
      'cannot aggregate the signatures, because one is invalid or there are none',
      {},
      { cause },
    )
  }
}
