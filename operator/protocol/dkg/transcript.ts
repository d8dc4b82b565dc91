import type { Hex, MemberIndex, Root } from '../../../client/ids.ts'
import { keccak256 } from '../../../ethereum/core/keccak.ts'
import type { AttemptName, CeremonyContext, Dealing } from '../../core/ports/ceremony.ts'
import { CodecError, packed, unpacked } from '../messages/bytes.ts'
import { dealingHash } from '../messages/ceremony.ts'
import { G1, HASH } from '../messages/lengths.ts'
import { contextBytes } from './context.ts'
import { DkgError } from './errors.ts'

/** What the members agree on before anybody reveals. */
export type Transcript = {
  /**
   * The join keys that every good dealing encrypts to, in the order of places. Null for a member
   * without a share.
   */
  readonly joinKeys: readonly (Hex | null)[]
  /** The hashes of the good dealings, in the order of places. Null for the other members. */
  readonly dealingHashes: readonly (Root | null)[]
  /** The dealers whose polynomials make the key, in ascending order. */
  readonly qualified: readonly MemberIndex[]
}

/** The dealings of a ceremony, and the good dealers. */
export type Qualified = {
  readonly context: AttemptName & Pick<CeremonyContext, 'size' | 'threshold'>
  /** In the order of places. Null if there is none. */
  readonly dealings: readonly (Dealing | null)[]
  /** The good dealers, in ascending order. */
  readonly qualified: readonly MemberIndex[]
}

/** Returns the transcript of these dealings. Throws `DkgError` if one is missing. */
export function transcriptOf({ context, dealings, qualified }: Qualified): Transcript {
  const chosen = qualified.map((dealer) => dealingOf(dealings, dealer))
  const joinKeys = Array.from({ length: context.size }, (_, i) => {
    const key = chosen[0]?.joinKeys[i] ?? null
    return chosen.every((dealing) => (dealing.joinKeys[i] ?? null) === key) ? key : null
  })
  const hashes = new Map(chosen.map((dealing) => [Number(dealing.dealer), dealingHash(context, dealing)]))
  return { joinKeys, qualified, dealingHashes: joinKeys.map((_, i) => hashes.get(i + 1) ?? null) }
}

/** Returns the members for which every good dealing has a share. */
export function receiversOf({ joinKeys }: Transcript): readonly MemberIndex[] {
  return joinKeys.flatMap((key, i) => (key === null ? [] : [(i + 1) as MemberIndex]))
}

/** Returns the dealing of a good dealer. Throws `DkgError` if there is none. */
export function dealingOf(dealings: readonly (Dealing | null)[], dealer: MemberIndex): Dealing {
  const dealing = dealings[dealer - 1]
  if (dealing === null || dealing === undefined || dealing.dealer !== dealer) {
    throw new DkgError('BAD_DEALING_SHAPE', `expected a dealing of qualified member ${dealer}`, { member: dealer })
  }
  return dealing
}

/** Returns the length of a transcript in bytes. */
export function transcriptBytes(size: number): number {
  return size * (G1 + HASH + 1)
}

/**
 * Returns a transcript as bytes: join keys ‖ dealing hashes ‖ one byte for each member, 1 for a
 * good dealer.
 */
export function encodeTranscript({ joinKeys, dealingHashes, qualified }: Transcript): Uint8Array {
  const flags = joinKeys.map((_, i): Hex | null => (qualified.includes((i + 1) as MemberIndex) ? '0x01' : null))
  return new Uint8Array(Buffer.concat([packed(joinKeys, G1), packed(dealingHashes, HASH), packed(flags, 1)]))
}

/** Reverses `encodeTranscript`. Throws `CodecError`. */
export function decodeTranscript(bytes: Uint8Array, size: number): Transcript {
  const [hashesAt, flagsAt] = [size * G1, size * (G1 + HASH)]
  const joinKeys = unpacked(bytes.subarray(0, hashesAt), size, G1)
  const dealingHashes = unpacked(bytes.subarray(hashesAt, flagsAt), size, HASH) as readonly (Root | null)[]
  const flags = unpacked(bytes.subarray(flagsAt), size, 1)
  if (flags.some((flag) => flag !== null && flag !== '0x01'))
    throw new CodecError('MALFORMED', `expected flags of 0 or 1, got ${flags.join()}`)
  const qualified = flags.flatMap((flag, i) => (flag === null ? [] : [(i + 1) as MemberIndex]))
  return { joinKeys, dealingHashes, qualified }
}

/** Returns keccak256(context ‖ encoded transcript). The members sign it as `transcriptRoot`. */
export function transcriptRootOf(context: AttemptName, transcript: Transcript): Root {
  return keccak256(Buffer.concat([contextBytes(context), encodeTranscript(transcript)])) as Root
}
