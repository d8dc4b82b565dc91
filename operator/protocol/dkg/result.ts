import type { Address, EcdsaSignature, MemberIndex, Root } from '#common/ids.ts'
import { keccak256 } from '#ethereum/spec/keccak.ts'
import type { AttemptContext, AttemptId, CeremonyResult, Dealing, SignedDealing } from '#operator/ports/ceremony.ts'
import type { CeremonyStatement } from '#operator/ports/operator-messages.ts'
import { type G1, herumi, type Scalar } from '../bls/backend.ts'
import { g1ToCompressed } from '../bls/points.ts'
import { evaluateCommitments, interpolate } from '../bls/polynomials.ts'
import { toFieldId } from '../bls/scalars.ts'
import { packHexList, unpackHexList } from '../messages/bytes.ts'
import { computeCeremonyDigest, getDealingHash } from '../messages/ceremony.ts'
import type { EcdsaVerifier } from '../messages/ecdsa.ts'
import { HASH } from '../messages/lengths.ts'
import { hashPublicShares } from '../messages/public-shares.ts'
import { encodeAttemptId } from './context.ts'
import {
  type ClusterSizes,
  checkDealing,
  countDealings,
  getDealerShareIndex,
  listDealers,
  type PublicContext,
  parseCommitments,
} from './dealing.ts'
import { DkgError } from './errors.ts'

/** The dealings from which the drawn cluster computes its key shares, as it has agreed by QBFT. Ordered by dealer. */
export type Choice = readonly { readonly dealer: MemberIndex; readonly hash: Root }[]

/** The operator address of each member, at its member index − 1, and the function that verifies their signatures. */
export type Signers = { readonly operators: readonly Address[]; readonly verifyEcdsa: EcdsaVerifier }

/** Returns the length of a choice in bytes. */
export const getChoiceLength = (sizes: ClusterSizes): number => listDealers(sizes).length * HASH

/** Returns a choice as bytes: for each dealer the hash of its dealing, or 32 zeros. */
export function encodeChoice(sizes: ClusterSizes, choice: Choice): Uint8Array {
  const hashes = listDealers(sizes).map((member) => choice.find(({ dealer }) => dealer === member)?.hash ?? null)
  return packHexList(hashes, HASH)
}

/**
 * Reverses `encodeChoice`.
 * @throws CodecError, or DkgError unless it names exactly t dealers.
 */
export function decodeChoice(sizes: ClusterSizes, bytes: Uint8Array): Choice {
  const dealers = listDealers(sizes)
  const hashes = unpackHexList(bytes, dealers.length, HASH) as readonly (Root | null)[]
  const choice = dealers.flatMap((dealer, i) => {
    const hash = hashes[i] ?? null
    return hash === null ? [] : [{ dealer, hash }]
  })
  checkDealers(sizes, choice)
  return choice
}

function checkDealers(sizes: ClusterSizes, dealings: readonly { readonly dealer: MemberIndex }[]): void {
  const dealers = dealings.map(({ dealer }) => dealer)

  if (dealers.length !== countDealings(sizes) || new Set(dealers).size !== dealers.length) {
    throw new DkgError('BAD_DEALERS', `expected ${countDealings(sizes)} different dealers, got [${dealers.join(', ')}]`)
  }
}

/**
 * Checks that its member has signed a statement for this attempt.
 * @throws DkgError
 */
export function checkSigned(
  context: AttemptId,
  { statement, signature }: { readonly statement: CeremonyStatement; readonly signature: EcdsaSignature },
  { operators, verifyEcdsa }: Signers,
): void {
  const member = statement.kind === 'dealing' ? statement.dealing.dealer : statement.member
  const address = operators[member - 1]
  if (address !== undefined && verifyEcdsa({ digest: computeCeremonyDigest(context, statement), signature, address }))
    return
  throw new DkgError('NOT_SIGNED', `member ${member} has not signed this ${statement.kind} for this attempt`, {
    member,
  })
}

/**
 * Checks all that is public in a choice: that it has a threshold of different dealers, and the signature, the
 * commitments and the proof of each dealing. The operator calls this before it votes, and the signer process before it
 * computes a share. Both run the same check, so that no signer refuses a choice on which its cluster has agreed.
 * @throws DkgError
 */
export function checkChoice(context: PublicContext, chosen: readonly SignedDealing[], signers: Signers): void {
  const { current, currentPublicShares } = context

  if (current !== undefined && hashPublicShares(currentPublicShares) !== current.publicSharesHash) {
    throw new DkgError(
      'OTHER_KEY',
      `the public shares do not have the hash ${current.publicSharesHash}, which the chain shows`,
    )
  }

  const dealings = chosen.map(({ dealing }) => dealing)
  checkDealers(context, dealings)

  for (const { dealing, signature } of chosen) {
    checkSigned(context, { statement: { kind: 'dealing', dealing }, signature }, signers)
    checkDealing(context, dealing)
  }
}

/**
 * Returns the group key and the public shares that follow from dealings that `checkChoice` has accepted.
 *
 * The new polynomial is Σ λ_i·g_i, where g_i is the polynomial of dealer i, and λ_i is the Lagrange coefficient at 0
 * for its share index. In a rotation g_i(0) is the dealer's old share, so the sum has the old key at 0. A key
 * generation uses the same formula: there each g_i(0) is random, and the λ_i are merely public nonzero weights.
 *
 * A public share may be the point at infinity. A dealer that deals last can make its own new share zero, which harms
 * only that dealer.
 */
export function computeResult(context: AttemptContext, dealings: readonly Dealing[]): CeremonyResult {
  const polynomials = dealings.map((dealing) => ({
    index: getDealerShareIndex(context, dealing.dealer),
    points: parseCommitments(dealing),
  }))
  const commitments = Array.from({ length: context.threshold }, (_, k) =>
    interpolate(polynomials.map(({ index, points }) => ({ index, point: points[k] as G1 }))),
  )
  const choice = dealings.map((dealing) => ({ dealer: dealing.dealer, hash: getDealingHash(context, dealing) }))
  return {
    groupKey: g1ToCompressed(commitments[0] as G1),
    publicShares: Array.from({ length: context.size }, (_, i) =>
      g1ToCompressed(evaluateCommitments(commitments, i + 1)),
    ),
    transcriptRoot: keccak256(Buffer.concat([encodeAttemptId(context), encodeChoice(context, choice)])) as Root,
  }
}

/** Returns a member's new share from its shares of the same dealings: Σ λ_i·g_i(j). It is secret. */
export function combineShares(
  sizes: ClusterSizes,
  received: readonly { readonly dealer: MemberIndex; readonly share: Scalar }[],
): Scalar {
  const combined = new herumi.SecretKey()
  combined.recover(
    received.map(({ share }) => share),
    received.map(({ dealer }) => toFieldId(getDealerShareIndex(sizes, dealer))),
  )
  return combined
}
