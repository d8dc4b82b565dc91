import { computeThreshold, decodeMemberBitmap } from '#client/rules/cluster.ts'
import type { Address, EcdsaSignature, Epoch, Hex, PoolId, ProducerId } from '#common/ids.ts'
import { privateKeyToAddress, verifyEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { getDomainSeparator } from '#operator/protocol/messages/eip712.ts'
import { computeParticipationDigest, type TermId } from '#operator/protocol/messages/participation.ts'
import { FULL_PARTICIPATION, type toParticipationArgs } from '#operator/protocol/messages/pay.ts'
import { sha } from '../crypto.ts'

export type ParticipationArgs = ReturnType<typeof toParticipationArgs>

/** A term that is over, and where its participation is judged. */
export type PayCase = {
  readonly chainId: bigint
  readonly payroll: Address
  readonly term: TermId
  readonly members: readonly ProducerId[]
  readonly getOperatorKey: (id: ProducerId) => Uint8Array
}

/** Returns a term of these members, with made-up keys. */
export const createPayCase = (members: readonly ProducerId[]): PayCase => ({
  chainId: 7n,
  payroll: `0x${'99'.repeat(20)}` as Address,
  term: { poolId: 1 as PoolId, termStart: 68 as Epoch },
  members,
  getOperatorKey: (id) => Buffer.from(sha('operator', id).slice(2), 'hex'),
})

/**
 * Judges a participation as the contract does. Returns the reason why it is refused.
 * `test/contracts/staking/pay-by-operators.test.ts` compares both.
 */
export function findRevertReason(
  { chainId, payroll, term, members, getOperatorKey }: PayCase,
  args: ParticipationArgs,
): string | undefined {
  const { participation, signers, signatures } = args
  if (participation.length !== members.length || participation.some((part) => part > FULL_PARTICIPATION))
    return 'InvalidParticipation'
  if (signers >> BigInt(members.length) !== 0n) return 'SignerOutOfRange'

  const signed = decodeMemberBitmap(signers).flatMap((memberIndex) => members[memberIndex - 1] ?? [])
  if (signed.length < computeThreshold(members.length)) return 'TooFewSigners'

  const digest = computeParticipationDigest('Participation', getDomainSeparator({ chainId, contract: payroll }), {
    ...term,
    participation,
  })
  const isSignedBy = (id: ProducerId, at: number) =>
    verifyEcdsa({
      digest,
      signature: expandSignature(signatures[at]),
      address: privateKeyToAddress(getOperatorKey(id)),
    })
  return signed.length === signatures.length && signed.every(isSignedBy) ? undefined : 'InvalidClusterSignature'
}

/** Expands a compact signature (EIP-2098) to r ‖ s ‖ v. */
function expandSignature(signature: { readonly r: Hex; readonly vs: Hex } | undefined): EcdsaSignature {
  const vs = BigInt(signature?.vs ?? 0)
  const s = (vs & ((1n << 255n) - 1n)).toString(16).padStart(64, '0')
  return `${signature?.r}${s}${vs >> 255n === 1n ? '1c' : '1b'}` as EcdsaSignature
}
