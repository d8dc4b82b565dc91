import assert from 'node:assert/strict'
import { computeThreshold } from '#client/rules/cluster.ts'
import type { EcdsaSignature, Hex, MemberIndex, Root } from '#common/ids.ts'
import { toAddress, toPoolId } from '#common/parse.ts'
import { hexToBytes } from '#ethereum/spec/hex.ts'
import type { CeremonyContext, Dealing } from '#operator/ports/ceremony.ts'
import type { Scalar } from '#operator/protocol/bls/backend.ts'
import { proveDleq } from '#operator/protocol/bls/dleq.ts'
import { G, g1ToCompressed, g1ToEip2537, multiply } from '#operator/protocol/bls/points.ts'
import { evaluatePolynomial, scalarFromBigInt } from '#operator/protocol/bls/scalars.ts'
import { makeComplaint } from '#operator/protocol/dkg/complaint.ts'
import { listDealers, makeDealing, openShare, type PublicContext } from '#operator/protocol/dkg/dealing.ts'
import { createPossessionStatement } from '#operator/protocol/dkg/join.ts'
import { combineShares } from '#operator/protocol/dkg/result.ts'
import { computeCeremonyDigest, computeComplaintDigest, getDealingHash } from '#operator/protocol/messages/ceremony.ts'
import type { ComplaintMessage, DealingMessage, JoinMessage } from '#operator/protocol/messages/ceremony-codec.ts'
import { privateKeyToAddress, signEcdsa, verifyEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { hashPublicShares } from '#operator/protocol/messages/public-shares.ts'
import { sha } from '../simulation/crypto.ts'

export const noSignature = `0x${'00'.repeat(65)}` as EcdsaSignature
export const noProof = { challenge: `0x${'00'.repeat(32)}` as Hex, response: `0x${'00'.repeat(32)}` as Hex }
export const listMembers = (size: number) => Array.from({ length: size }, (_, i) => (i + 1) as MemberIndex)

/** Signs with the operator key of a member of `createCeremony`. */
const signAs = (member: number, digest: Root): EcdsaSignature => signEcdsa(digest, deriveOperatorKey(member))
const deriveOperatorKey = (member: number): Uint8Array => hexToBytes(sha('member', member))

/** Returns a function that derives scalars from a seed and a path. */
export const createScalarSource =
  (seed: bigint) =>
  (...path: readonly number[]): Scalar =>
    scalarFromBigInt(BigInt(sha(String(seed), ...path)))

type Coefficients = readonly [Scalar, ...Scalar[]]

/**
 * Derives a whole ceremony from a seed, with member 1's context and the secrets of all members. With `currentSize` it
 * is a rotation. Only the proofs differ from call to call.
 */
export function createCeremony(seed: bigint, size: number, currentSize = 0) {
  const scalar = createScalarSource(seed)
  const threshold = computeThreshold(size)
  const key = Array.from({ length: computeThreshold(currentSize) }, (_, k) => scalar(1, k))
  const currentShares = listMembers(currentSize).map((shareIndex) => evaluatePolynomial(key, shareIndex))
  const currentPublicShares = currentShares.map((share) => g1ToCompressed(multiply(G, share)))
  const groupKey = g1ToCompressed(multiply(G, scalar(1, 0)))
  const current = {
    drawId: 1,
    size: currentSize,
    threshold: key.length,
    groupKey,
    publicSharesHash: hashPublicShares(currentPublicShares),
  }
  const self = 1 as MemberIndex
  const context: CeremonyContext & PublicContext = {
    chainId: 1n,
    contract: toAddress(`0x${'5a'.repeat(20)}`),
    poolId: toPoolId(3),
    drawId: 2,
    attempt: 1,
    size,
    threshold,
    self,
    receiver: self,
    currentPublicShares,
    ...(currentSize === 0 ? { dealer: self } : { current }),
  }
  const getJoinSecret = (member: number): Scalar => scalar(2, member)
  const joinKeys = listMembers(size + currentSize).map((member) => g1ToEip2537(multiply(G, getJoinSecret(member))))

  /** Returns the polynomial of the dealer with this index in its own cluster. */
  const polynomial = (shareIndex: number): Coefficients => [
    currentShares[shareIndex - 1] ?? scalar(3, shareIndex),
    ...Array.from({ length: threshold - 1 }, (_, k) => scalar(3, shareIndex, k)),
  ]

  function deal(
    shareIndex: number,
    change: { readonly coefficients?: Coefficients; readonly joined?: readonly number[] } = {},
  ): Dealing {
    const dealer = listDealers(context)[shareIndex - 1] ?? assert.fail()
    const receiverKeys = joinKeys
      .slice(0, size)
      .map((joinKey, at) => ((change.joined?.includes(at + 1) ?? true) ? joinKey : null))
    const secrets = {
      coefficients: change.coefficients ?? polynomial(shareIndex),
      ephemeral: getJoinSecret(dealer),
    }
    return makeDealing(context, { dealer, receiverKeys }, secrets)
  }

  /** Returns a join with the key of a secret. Its proof holds unless another key is named. */
  function join(
    member: number,
    secret = getJoinSecret(member),
    joinKey = g1ToEip2537(multiply(G, secret)),
  ): JoinMessage {
    const statement = { kind: 'join', member: member as MemberIndex, joinKey } as const
    const proof = proveDleq(createPossessionStatement(context, member, joinKey), secret)
    const publicShares = member > size ? currentPublicShares : []
    return { ...statement, proof, publicShares, signature: signAs(member, computeCeremonyDigest(context, statement)) }
  }

  function sign(dealing: Dealing): DealingMessage {
    const statement = { kind: 'dealing', dealing } as const
    return { ...statement, signature: signAs(dealing.dealer, computeCeremonyDigest(context, statement)) }
  }

  function complain(member: number, dealing: Dealing): ComplaintMessage {
    const complaint = makeComplaint(
      context,
      { dealing, member: member as MemberIndex },
      { ephemeral: getJoinSecret(member) },
    )
    const about = getDealingHash(context, dealing)
    return {
      kind: 'complaint',
      complaint,
      about,
      signature: signAs(member, computeComplaintDigest(context, complaint, about)),
    }
  }

  const open = (member: number, dealing: Dealing): Scalar | undefined =>
    openShare(context, dealing, { member: member as MemberIndex, ephemeral: getJoinSecret(member) })
  /** Returns the new shares of all drawn members. */
  const computeShares = (chosen: readonly Dealing[]): readonly Scalar[] =>
    listMembers(size).map((member) =>
      combineShares(
        context,
        chosen.map((dealing) => ({ dealer: dealing.dealer, share: open(member, dealing) ?? assert.fail() })),
      ),
    )

  const dealings = listDealers(context).map((_, at) => deal(at + 1))
  const signers = { operators: joinKeys.map((_, at) => privateKeyToAddress(deriveOperatorKey(at + 1))), verifyEcdsa }
  return {
    context,
    signers,
    joinKeys,
    dealings,
    currentShares,
    getJoinSecret,
    polynomial,
    deal,
    join,
    sign,
    complain,
    open,
    computeShares,
  }
}

/** For each value that a ceremony's proofs and signatures are bound to, a change of the context of `createCeremony`. */
export const OTHER_CEREMONIES = {
  chain: { chainId: 2n },
  contract: { contract: toAddress(`0x${'5b'.repeat(20)}`) },
  pool: { poolId: toPoolId(4) },
  draw: { drawId: 3 },
  attempt: { attempt: 2 },
}
