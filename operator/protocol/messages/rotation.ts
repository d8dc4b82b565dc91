import type { MemberIndex, PublicKey, Root } from '../../../client/ids.ts'
import type { OnceKey } from '../../core/ports/signer.ts'
import { ceremonyId, type PublicContext } from '../dkg/context.ts'
import { domainSeparatorOf, structHasher, typedDigest } from './eip712.ts'
import { publicSharesHash } from './public-shares.ts'

export const ROTATION_RESULT_TYPE =
  'RotationResult(uint32 poolId,uint32 round,uint32 attempt,bytes32 publicSharesHash,bytes32 transcriptRoot)'

const hashResult = structHasher(ROTATION_RESULT_TYPE)

/**
 * What the chain learns of a rotation that has succeeded. Public shares are in the order of places.
 */
export type PublishedRotation = { readonly publicShares: readonly PublicKey[]; readonly transcriptRoot: Root }

/**
 * Returns the EIP-712 digest that members of both clusters sign with their signing keys.
 * `Rotations.completeRotation` checks it, under its own domain: `context.contract` is `Rotations`
 * here.
 */
export function rotationResultDigest(context: PublicContext, { publicShares, transcriptRoot }: PublishedRotation): Root {
  const { poolId, round, attempt } = context
  return typedDigest(domainSeparatorOf(context), hashResult([poolId, round, attempt, publicSharesHash(publicShares), transcriptRoot]))
}

/**
 * Returns where the gate records what a member of a rotation says. A producer may be two members,
 * which join apart.
 */
export function rotationOnceKey(context: PublicContext, kind: 'join' | 'dealing', member: MemberIndex): OnceKey {
  return { domain: 'Ceremony', instance: ceremonyId(context), round: context.round, type: `${kind}/${member}` }
}
