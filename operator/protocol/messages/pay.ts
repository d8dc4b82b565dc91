import { encodeMemberBitmap } from '#client/rules/cluster.ts'
import type { EcdsaSignature, Epoch, MemberIndex, PoolId } from '#common/ids.ts'
import { toCompactSignature } from './ecdsa.ts'
import type { TermId } from './participation.ts'
import { assertWellFormed, container, decode, ecdsa, encode, member, perMemberList, uint, union } from './ssz.ts'

/**
 * A member's participation is the part of a term's duties that it signed in time, and decides its part of the cluster's
 * pay. This is 100 % in basis points, as in contracts/staking/TermPay.sol.
 */
export const FULL_PARTICIPATION = 10_000

/** A member's signature of a participation. */
export type Vote = { readonly memberIndex: MemberIndex; readonly signature: EcdsaSignature }

/** The participation of each member as one member has observed it, signed by that observer. */
export type ParticipationReport = Vote & { readonly participation: readonly number[] }

/** The participation of a term, with the votes of t members in ascending order of member index. */
export type SignedParticipation = { readonly participation: readonly number[]; readonly votes: readonly Vote[] }

/**
 * The content of a message on the pay channel.
 * - `reports`: all reports that the sender knows. It requests a vote on the participation computed from them
 * - `vote`: the sender's signature of the participation for which the receiver has requested votes
 * - `signed`: the participation that t members have signed
 * - `request`: a member of the next cluster lacks the signed participation
 */
export type PayBody =
  | { readonly kind: 'reports'; readonly reports: readonly ParticipationReport[] }
  | { readonly kind: 'vote'; readonly signature: EcdsaSignature }
  | ({ readonly kind: 'signed' } & SignedParticipation)
  | { readonly kind: 'request' }
export type PayMessage = PayBody & { readonly term: TermId }

/** The largest cluster in a message. */
const MAX_MEMBERS = 32

const term = container({ poolId: uint<PoolId>(4), termStart: uint<Epoch>(4) })
const participation = perMemberList(uint(2, undefined, () => FULL_PARTICIPATION))
const vote = { memberIndex: member, signature: ecdsa }
const payMessage = union({
  reports: container({ term, reports: perMemberList(container({ ...vote, participation })) }),
  vote: container({ term, signature: ecdsa }),
  signed: container({ term, participation, votes: perMemberList(container(vote)) }),
  request: container({ term }),
})

export const encodePayMessage = (message: PayMessage): Uint8Array => encode(payMessage, message)

/**
 * Reverses `encodePayMessage`.
 * @throws CodecError
 */
export function decodePayMessage(bytes: Uint8Array): PayMessage {
  const message = decode(payMessage, bytes, { size: MAX_MEMBERS })
  if (message.kind === 'reports') assertWellFormed(isAscending(message.reports), 'member indices in ascending order')
  if (message.kind === 'signed') assertWellFormed(isAscending(message.votes), 'member indices in ascending order')
  return message
}

const isAscending = (votes: readonly Vote[]): boolean =>
  votes.every(({ memberIndex }, index) => memberIndex > (votes[index - 1]?.memberIndex ?? 0))

/** Returns a signed participation as the contracts take it: `ITermPay.Participation`. */
export const toParticipationArgs = ({ participation, votes }: SignedParticipation) => ({
  participation,
  signers: encodeMemberBitmap(votes.map(({ memberIndex }) => memberIndex)),
  signatures: votes.map(({ signature }) => toCompactSignature(signature)),
})
