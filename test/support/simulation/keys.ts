import type { Address } from '#common/ids.ts'
import { hexToBytes } from '#ethereum/spec/hex.ts'
import { blst } from '#operator/protocol/bls/backend.ts'
import { privateKeyToAddress } from '#operator/protocol/messages/ecdsa.ts'
import { createSigningKey } from '#operator/signer/keys/signing-key.ts'
import { sha } from './crypto.ts'

/** A producer's two keys. */
export type Keys = {
  readonly operatorKey: Uint8Array
  readonly operator: Address
  readonly signing: ReturnType<typeof createSigningKey>
}

const cache = new Map<string, Keys>()

export function getKeys(id: number): Keys {
  const known = cache.get(String(id))
  if (known !== undefined) return known

  const operatorKey = hexToBytes(sha('operator key', id))
  const signing = createSigningKey(blst.SecretKey.fromKeygen(hexToBytes(sha('signing key', id))))
  const keys = { operatorKey, operator: privateKeyToAddress(operatorKey), signing }
  cache.set(String(id), keys)
  return keys
}
