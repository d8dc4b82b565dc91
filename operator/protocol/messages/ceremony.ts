import type { Hex, Root } from '#common/ids.ts'
import type { AttemptId, CeremonyResult, Complaint, Dealing } from '#operator/ports/ceremony.ts'
import type { CeremonyStatement } from '#operator/ports/operator-messages.ts'
import { computeTypedDigest, createStructHasher, getDomainSeparator } from './eip712.ts'
import { hashPublicShares } from './public-shares.ts'

// Points are in EIP-2537 form and lists are concatenated, so that a contract can verify the signed bytes as they are.
export const JOIN_TYPE = 'Join(uint32 poolId,uint32 drawId,uint32 attempt,uint32 member,bytes joinKey)'
export const DEALING_TYPE =
  'Dealing(uint32 poolId,uint32 drawId,uint32 attempt,uint32 dealer,bytes joinKeys,bytes commitments,bytes proof,bytes ciphertexts)'
export const RESULT_TYPE =
  'CeremonyResult(uint32 poolId,uint32 drawId,uint32 attempt,bytes groupKey,bytes32 publicSharesHash,bytes32 transcriptRoot)'

export const COMPLAINT_TYPE =
  'Complaint(uint32 poolId,uint32 drawId,uint32 attempt,uint32 dealer,uint32 member,bytes32 dealingHash,bytes sharedPoint,bytes proof)'

const hashJoin = createStructHasher(JOIN_TYPE)
const hashDealing = createStructHasher(DEALING_TYPE)
const hashComplaint = createStructHasher(COMPLAINT_TYPE)
const hashResult = createStructHasher(RESULT_TYPE)

const NO_POINT: Hex = `0x${'00'.repeat(128)}`
const NO_CIPHERTEXT: Hex = `0x${'00'.repeat(32)}`

const concat = (parts: readonly Hex[]): Hex => `0x${parts.map((part) => part.slice(2)).join('')}`

// A dealing is the longest message and each step needs its hash, so the hashes are cached.
const dealingHashes = new WeakMap<Dealing, Pick<AttemptId, 'poolId' | 'drawId' | 'attempt'> & { readonly hash: Root }>()

/** Returns the EIP-712 struct hash of a dealing. QBFT values and complaints refer to a dealing by this hash. */
export function getDealingHash(context: AttemptId, dealing: Dealing): Root {
  const { poolId, drawId, attempt } = context
  const cached = dealingHashes.get(dealing)
  if (cached !== undefined && cached.poolId === poolId && cached.attempt === attempt && cached.drawId === drawId)
    return cached.hash

  const hash = computeDealingHash(context, dealing)
  dealingHashes.set(dealing, { poolId, drawId, attempt, hash })
  return hash
}

function computeDealingHash(context: AttemptId, dealing: Dealing): Root {
  return hashDealing([
    context.poolId,
    context.drawId,
    context.attempt,
    dealing.dealer,
    concat(dealing.joinKeys.map((key) => key ?? NO_POINT)),
    concat(dealing.commitments),
    concat([dealing.proof.challenge, dealing.proof.response]),
    concat(dealing.ciphertexts.map((ciphertext) => ciphertext ?? NO_CIPHERTEXT)),
  ])
}

function hashStatement(context: AttemptId, statement: CeremonyStatement): Root {
  if (statement.kind === 'dealing') return getDealingHash(context, statement.dealing)
  return hashJoin([context.poolId, context.drawId, context.attempt, statement.member, statement.joinKey])
}

/** Returns the EIP-712 digest of a statement, which the operator key signs. */
export function computeCeremonyDigest(context: AttemptId, statement: CeremonyStatement): Root {
  return computeTypedDigest(getDomainSeparator(context), hashStatement(context, statement))
}

/**
 * Returns the EIP-712 digest of a complaint about the dealing with this hash. The member's operator
 * key signs it.
 */
export function computeComplaintDigest(context: AttemptId, complaint: Complaint, aboutDealing: Root): Root {
  const { dealer, member, sharedPoint, proof } = complaint
  const attemptFields = [context.poolId, context.drawId, context.attempt] as const
  const structHash = hashComplaint([
    ...attemptFields,
    dealer,
    member,
    aboutDealing,
    sharedPoint,
    concat([proof.challenge, proof.response]),
  ])
  return computeTypedDigest(getDomainSeparator(context), structHash)
}

/**
 * Returns the EIP-712 digest of the result. The members' BLS keys sign it, and `Ceremonies` checks
 * it.
 */
export function computeResultDigest(
  context: AttemptId,
  { groupKey, publicShares, transcriptRoot }: CeremonyResult,
): Root {
  const { poolId, drawId, attempt } = context
  const structHash = hashResult([poolId, drawId, attempt, groupKey, hashPublicShares(publicShares), transcriptRoot])
  return computeTypedDigest(getDomainSeparator(context), structHash)
}
