import type { Hex, PublicKey, Root } from '#common/ids.ts'
import { hexToBytes } from '#ethereum/spec/hex.ts'
import { keccak256 } from '#ethereum/spec/keccak.ts'

/** Returns the public shares of a cluster as the contracts take them: compressed, and ordered by member index. */
export const packPublicShares = (publicShares: readonly PublicKey[]): Hex =>
  `0x${publicShares.map((share) => share.slice(2)).join('')}`

/** Cached, because an operator needs the hashes of all its pools at each new block. */
const hashes = new WeakMap<readonly PublicKey[], Root>()

/** Returns the hash of a cluster's public shares that the contracts store. */
export function hashPublicShares(publicShares: readonly PublicKey[]): Root {
  const hash = hashes.get(publicShares) ?? (keccak256(hexToBytes(packPublicShares(publicShares))) as Root)
  hashes.set(publicShares, hash)
  return hash
}
