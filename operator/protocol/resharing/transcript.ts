import type { MemberIndex, Root } from '../../../client/ids.ts'
import { keccak256 } from '../../../ethereum/core/keccak.ts'
import type { CeremonyResult, Dealing } from '../../core/ports/ceremony.ts'
import { contextBytes } from '../dkg/context.ts'
import { packed, unpacked } from '../messages/bytes.ts'
import { dealingHash } from '../messages/ceremony.ts'
import { HASH } from '../messages/lengths.ts'
import { RotationError } from './errors.ts'
import { newCommitments, newPublicShares, type Rotation } from './resharing.ts'

/** The dealings on which the next cluster agrees, in the order of dealers. */
export type ChosenDealings = readonly { readonly dealer: MemberIndex; readonly hash: Root }[]

/** Returns the length of a choice in bytes. */
export const choiceBytes = (presentSize: number): number => presentSize * HASH

/** Returns a choice as bytes: for each present member the hash of its dealing, or 32 zeros. */
export function encodeChoice({ size, presentSize }: Pick<Rotation, 'size' | 'presentSize'>, chosen: ChosenDealings): Uint8Array {
  const hashes = Array.from({ length: presentSize }, (_, at) => chosen.find(({ dealer }) => dealer === size + at + 1)?.hash ?? null)
  return packed(hashes, HASH)
}

/**
 * Reverses `encodeChoice`. Throws `CodecError`, or `RotationError` if it does not name exactly t
 * dealers.
 */
export function decodeChoice({ size, presentSize, presentThreshold }: Rotation, bytes: Uint8Array): ChosenDealings {
  const hashes = unpacked(bytes, presentSize, HASH) as readonly (Root | null)[]
  const chosen = hashes.flatMap((hash, at) => (hash === null ? [] : [{ dealer: (size + at + 1) as MemberIndex, hash }]))
  if (chosen.length !== presentThreshold) {
    throw new RotationError('BAD_DEALERS', `expected ${presentThreshold} dealers, got ${chosen.length}`)
  }
  return chosen
}

/** Returns the choice of these dealings. */
export function choiceOf(rotation: Rotation, dealings: readonly Dealing[]): ChosenDealings {
  return dealings.map((dealing) => ({ dealer: dealing.dealer, hash: dealingHash(rotation, dealing) }))
}

/**
 * Returns the result of the chosen dealings. Everybody gets the same. Throws `DkgError` or
 * `RotationError`.
 */
export function rotationResult(rotation: Rotation, dealings: readonly Dealing[]): CeremonyResult {
  const commitments = newCommitments(rotation, dealings)
  const transcript = encodeChoice(rotation, choiceOf(rotation, dealings))
  return {
    groupKey: rotation.groupKey,
    publicShares: newPublicShares(commitments, rotation.size),
    transcriptRoot: keccak256(Buffer.concat([contextBytes(rotation), transcript])) as Root,
  }
}
