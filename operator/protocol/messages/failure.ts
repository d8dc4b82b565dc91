import type { Root } from '../../../client/ids.ts'
import type { PublicContext } from '../dkg/context.ts'
import { domainSeparatorOf, structHasher, typedDigest } from './eip712.ts'

export const DKG_FAILURE_TYPE = 'DkgFailure(uint32 poolId,uint32 round,uint256 absent)'
export const ROTATION_FAILURE_TYPE = 'RotationFailure(uint32 poolId,uint32 round,uint32 attempt,uint256 absentPresent,uint256 absentNext)'

const hashDkgFailure = structHasher(DKG_FAILURE_TYPE)
const hashRotationFailure = structHasher(ROTATION_FAILURE_TYPE)

/**
 * Returns the EIP-712 digest by which members' signing keys name who was absent from a key
 * generation. `KeyGeneration.nameAbsent` checks it.
 * @param absent Bits: the lowest is the first place.
 */
export function dkgFailureDigest(context: PublicContext, absent: bigint): Root {
  return typedDigest(domainSeparatorOf(context), hashDkgFailure([context.poolId, context.round, absent]))
}

/**
 * Returns the same for a rotation. `Rotations.nameAbsent` checks it, under its own domain:
 * `context.contract` is `Rotations` here.
 */
export function rotationFailureDigest(
  context: PublicContext,
  { absentPresent, absentNext }: { readonly absentPresent: bigint; readonly absentNext: bigint },
): Root {
  const { poolId, round, attempt } = context
  return typedDigest(domainSeparatorOf(context), hashRotationFailure([poolId, round, attempt, absentPresent, absentNext]))
}
