import { concat } from 'ethers'
import { computeThreshold } from '#client/rules/cluster.ts'
import type { Hex, MemberIndex } from '#common/ids.ts'
import { toAddress, toPoolId } from '#common/parse.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import type { AttemptContext, AttemptId, Complaint, Dealing } from '#operator/ports/ceremony.ts'
import type { Scalar } from '#operator/protocol/bls/backend.ts'
import { G, g1ToEip2537, multiply } from '#operator/protocol/bls/points.ts'
import { scalarFromBigInt, scalarToBytes } from '#operator/protocol/bls/scalars.ts'
import { toG1Struct } from '#operator/protocol/bls/words.ts'
import { makeComplaint } from '#operator/protocol/dkg/complaint.ts'
import { deriveSharePad, makeDealing, parseJoinKey, xorShare } from '#operator/protocol/dkg/dealing.ts'
import { computeCeremonyDigest, computeComplaintDigest, getDealingHash } from '#operator/protocol/messages/ceremony.ts'
import { signEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { at } from '../at.ts'
import type { Network } from '../network/network.ts'
import { randomBytes } from '../randomness.ts'

const NO_POINT: Hex = `0x${'00'.repeat(128)}`
export const randomScalar = (): Scalar => scalarFromBigInt(BigInt(`0x${randomBytes(40).toString('hex')}`))

/**
 * Plays a pool's latest ceremony with all members' secrets known. Dealings and complaints are made by the operator's
 * own code, signed with the members' keys, and encoded as DkgDisputes takes them.
 */
export async function createCeremony(net: Network, poolId: number, changes: Partial<AttemptId> = {}) {
  const { drawId, members, dealers } = await net.clusters.getCeremony(poolId)
  const everyone = [...members, ...dealers]
  const context: AttemptId = {
    chainId: net.chainId,
    contract: toAddress(net.addresses.ceremonies.toLowerCase()),
    poolId: toPoolId(poolId),
    drawId: Number(drawId),
    attempt: 1,
    ...changes,
  }
  const size = members.length
  const threshold = computeThreshold(size)
  const ephemeral = everyone.map(randomScalar)
  const joinKeys: readonly Hex[] = ephemeral.map((secret) => g1ToEip2537(multiply(G, secret)))
  // Dealings and complaints depend only on the sizes of the present cluster.
  const current = { size: dealers.length, threshold: computeThreshold(dealers.length) } as NonNullable<
    AttemptContext['current']
  >
  const clusters: AttemptContext = { ...context, size, threshold, ...(dealers.length > 0 && { current }) }

  const operatorKey = (member: number): Uint8Array =>
    hexToBytes(net.getMember(at(everyone, member - 1)).operatorKey as Hex)
  const getJoinSecret = (member: number): Scalar => ephemeral[member - 1] ?? randomScalar()
  const signJoin = (member: number, joinKey = joinKeys[member - 1] ?? NO_POINT) =>
    signEcdsa(
      computeCeremonyDigest(context, { kind: 'join', member: member as MemberIndex, joinKey }),
      operatorKey(member),
    )

  /** An honest dealing, of a given constant term when there is one. */
  const deal = (dealer: number, constantTerm: Scalar = randomScalar()): Dealing => {
    const coefficients = [constantTerm, ...Array.from({ length: threshold - 1 }, randomScalar)] as const
    const secrets = { coefficients, ephemeral: getJoinSecret(dealer) }
    return makeDealing(clusters, { dealer: dealer as MemberIndex, receiverKeys: joinKeys.slice(0, size) }, secrets)
  }

  /** Returns arbitrary bytes, encrypted as if they were a share. */
  const encrypt = (dealer: number, member: number, share: Uint8Array): Hex => {
    const shared = multiply(parseJoinKey(joinKeys[member - 1] ?? NO_POINT, member), getJoinSecret(dealer))
    return bytesToHex(xorShare(share, deriveSharePad(shared, context, dealer, member)))
  }

  /** As the contract takes it, signed by its dealer (and the dealer's join key by it too). */
  const signed = (dealing: Dealing, by: number = dealing.dealer) => ({
    attempt: context.attempt,
    dealer: dealing.dealer,
    joinKeys: concat(dealing.joinKeys.map((key) => key ?? NO_POINT)),
    commitments: concat(dealing.commitments),
    proof: concat([dealing.proof.challenge, dealing.proof.response]),
    ciphertexts: concat(dealing.ciphertexts.map((text) => text ?? `0x${'00'.repeat(32)}`)),
    signature: signEcdsa(computeCeremonyDigest(context, { kind: 'dealing', dealing }), operatorKey(by)),
    joinSignature: signJoin(dealing.dealer, dealing.joinKeys[dealing.dealer - 1] ?? NO_POINT),
  })
  const complain = (dealing: Dealing, member: number): Complaint =>
    makeComplaint(context, { dealing, member: member as MemberIndex }, { ephemeral: getJoinSecret(member) })
  const signedComplaint = (dealing: Dealing, complaint: Complaint, by: number = complaint.member) => ({
    member: complaint.member,
    sharedPoint: toG1Struct(complaint.sharedPoint),
    challenge: BigInt(complaint.proof.challenge),
    response: BigInt(complaint.proof.response),
    signature: signEcdsa(computeComplaintDigest(context, complaint, getDealingHash(context, dealing)), operatorKey(by)),
    joinSignature: signJoin(complaint.member, dealing.joinKeys[complaint.member - 1] ?? NO_POINT),
  })

  /** An honest dealing, but for the share of one member. */
  const dealBadly = (dealer: number, member: number, share = scalarToBytes(randomScalar())): Dealing => {
    const dealing = deal(dealer)
    return { ...dealing, ciphertexts: dealing.ciphertexts.with(member - 1, encrypt(dealer, member, share)) }
  }

  const dispute = (dealing: Dealing, complaint: Complaint) =>
    net.dkgDisputes.disputeDealing(poolId, signed(dealing), signedComplaint(dealing, complaint))
  return {
    dispute,
    dealBadly,
    context: clusters,
    joinKeys,
    deal,
    signed,
    complain,
    signedComplaint,
  }
}
