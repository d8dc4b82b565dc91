import type { MemberIndex, ProducerId } from '#common/ids.ts'

/**
 * Returns how many of a cluster's n members are needed for a signature: t = ⌈2n/3⌉. A cluster is the group of node
 * operators (producers) that share one validator's key. t is also the quorum of QBFT.
 */
export function computeThreshold(size: number): number {
  return Math.ceil((2 * size) / 3)
}

/** Returns how many members of a cluster of n may be faulty: f = ⌊(n − 1)/3⌋. */
export function computeMaxFaulty(size: number): number {
  return Math.floor((size - 1) / 3)
}

/** Returns a producer's member index in a cluster, from 1, or undefined if it is not a member. */
export function findMemberIndex(members: readonly ProducerId[], producer: ProducerId): MemberIndex | undefined {
  const index = members.indexOf(producer)
  return index < 0 ? undefined : ((index + 1) as MemberIndex)
}

/** Returns the member indices whose bits are set. The lowest bit is member 1. */
export function decodeMemberBitmap(bits: bigint): readonly MemberIndex[] {
  return [...bits.toString(2)].toReversed().flatMap((bit, index) => (bit === '1' ? [(index + 1) as MemberIndex] : []))
}

/** Returns the bitmap of these member indices. The lowest bit is member 1. */
export function encodeMemberBitmap(memberIndices: readonly MemberIndex[]): bigint {
  return memberIndices.reduce((bits, memberIndex) => bits | (1n << BigInt(memberIndex - 1)), 0n)
}
