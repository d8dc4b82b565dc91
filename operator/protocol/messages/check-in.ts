import type { Root } from '#common/ids.ts'
import { computeTypedDigest, createStructHasher } from './eip712.ts'

const hashCheckIn = createStructHasher('CheckIn(uint256 timestamp)')

/**
 * Returns the EIP-712 digest of a check-in, by which an operator shows that it is running and so stays eligible for new
 * clusters. The domain is that of `Producers`, and the timestamp is in seconds since 1970.
 */
export const computeCheckInDigest = (domainSeparator: Root, timestamp: number): Root =>
  computeTypedDigest(domainSeparator, hashCheckIn([timestamp]))
