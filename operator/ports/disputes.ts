import type { EcdsaSignature, Hex, MemberIndex, PoolId, ProducerId } from '#common/ids.ts'
import type { Complaint, Dealing } from './ceremony.ts'

/**
 * Evidence of cheating in a key generation or rotation, for the `DkgDisputes` contract, which penalizes the guilty
 * producer. It concerns one dealing (a dealer's commitments and encrypted shares), and `against` says what is wrong:
 * - `complaint`: a member got a bad share. The contract finds out whether the dealer or that member is at fault.
 * - `commitmentIndex`: this commitment (from 0) is not a point of the group.
 * - `publicShares`: in a rotation, the dealer deals a secret other than its share.
 */
export type DealingDispute = {
  readonly poolId: PoolId
  readonly drawId: number
  readonly attempt: number
  /** The next cluster, ordered by member index. */
  readonly members: readonly ProducerId[]
  /** The current cluster, which deals in a rotation. Empty in a key generation. */
  readonly currentMembers: readonly ProducerId[]
  /** The producer at fault, as this node judges it. */
  readonly guilty: ProducerId
  readonly dealing: Dealing
  readonly dealingSignature: EcdsaSignature
  /** The dealer's signature of its own join key. */
  readonly dealerJoin: EcdsaSignature
  readonly against:
    | {
        readonly complaint: Complaint
        readonly signature: EcdsaSignature
        /** The complaining member's signature of its own join key. */
        readonly memberJoin: EcdsaSignature
      }
    | { readonly commitmentIndex: number }
    /** The packed public shares of the current cluster. */
    | { readonly publicShares: Hex }
}

/** Submits evidence to the `DkgDisputes` contract. */
export type Disputes = {
  /**
   * Stores the evidence and sends it once, however often it is raised. Members take turns at sending. The guilty member
   * has no turn, because as the sender it would get back a part of its own penalty. Never rejects: a failure is logged.
   */
  raise(dispute: DealingDispute): Promise<void>
}

/**
 * Returns the id of a dispute, which is the same on every node. It includes `guilty`, because a member can make a false
 * and a true complaint about one dealer, and the first must not hide the second.
 */
export function getDisputeId({ poolId, drawId, attempt, dealing, against, guilty }: DealingDispute): string {
  const member: MemberIndex | 0 = 'complaint' in against ? against.complaint.member : 0
  return `dispute/${poolId}/${drawId}/${attempt}/${dealing.dealer}/${member}/${guilty}`
}

/** Concatenates values of `size` bytes as the contract takes them, with zeros for missing ones. */
export function concatOrZeros(parts: readonly (Hex | null)[], size: number): Hex {
  return `0x${parts.map((part) => part?.slice(2) ?? '00'.repeat(size)).join('')}`
}
