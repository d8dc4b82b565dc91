import type { Address, Hex, Root } from '#common/ids.ts'
import { keccak256 } from '../spec/keccak.ts'

const BLOOM_BYTES = 256
const bitsCache = new Map<Address | Root, readonly number[]>()

/** Returns the three bits of an address or a topic in a logs bloom (yellow paper, 4.3.1). */
function getBloomBits(value: Address | Root): readonly number[] {
  const known = bitsCache.get(value)
  if (known !== undefined) return known

  const hash = Buffer.from(keccak256(Buffer.from(value.slice(2), 'hex')).slice(2), 'hex')
  const found = [0, 2, 4].map((at) => hash.readUInt16BE(at) & 2047)
  bitsCache.set(value, found)
  return found
}

/**
 * Returns whether a block may have logs of a contract with one of these topics. A bloom filter has false positives, but
 * no false negatives.
 */
export function bloomMayContain(bloom: Hex, address: Address, topics: readonly Root[]): boolean {
  const bytes = Buffer.from(bloom.slice(2), 'hex')
  const contains = (value: Address | Root): boolean =>
    getBloomBits(value).every((bit) => ((bytes[BLOOM_BYTES - 1 - (bit >> 3)] ?? 0) >> (bit & 7)) & 1)
  return contains(address) && topics.some(contains)
}
