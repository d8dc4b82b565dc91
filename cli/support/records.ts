import { assertAddresses } from '#client/deployment/deployment.ts'
import { deriveAddresses, isOriginOf, type PinnedAddresses } from '#client/deployment/origin.ts'
import type { VerificationRecord } from '#operator/signer/verification.ts'

/**
 * Returns whether the records of earlier verifications vouch for the addresses that a node reports now. A record with a
 * false origin counts as none, so that the next full verification can replace it.
 * @throws DeploymentError FALSE_ADDRESS if a record shows that the node lies.
 */
export function checkRecords(records: readonly VerificationRecord[], reported: PinnedAddresses): boolean {
  const valid = records.find(({ origin, registry }) => isOriginOf(origin, registry))
  if (valid === undefined) return false

  assertAddresses(reported, deriveAddresses(valid.origin))
  return true
}
