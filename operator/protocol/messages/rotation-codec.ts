import type { BlsSignature, EcdsaSignature, Hex, MemberIndex, PublicKey, Root } from '../../../client/ids.ts'
import type { Complaint, Dealing, Dleq } from '../../core/ports/ceremony.ts'
import type { PublicContext } from '../dkg/context.ts'
import type { QbftMessage } from '../qbft/types.ts'
import type { Rotation } from '../resharing/resharing.ts'
import { choiceBytes } from '../resharing/transcript.ts'
import { type AbsenceMessage, ceremonyHeader, dealt, point, proof } from './ceremony-codec.ts'
import { G1, PUBLIC_KEY } from './lengths.ts'
import { qbftMessage } from './qbft-codec.ts'
import {
  bls,
  type Codec,
  container,
  decode,
  ecdsa,
  encode,
  expect,
  framed,
  hex,
  hexOrNull,
  list,
  mapped,
  member,
  members,
  root,
  uint,
  uint256,
  unframed,
  union,
} from './ssz.ts'

/** Everything that members of a rotation's two clusters send each other. */
export type RotationMessage =
  | {
      readonly kind: 'join'
      readonly member: MemberIndex
      readonly joinKey: Hex
      readonly proof: Dleq
      /**
       * The public shares of the present cluster, from its members. Empty from a next member. They
       * are not signed, because the chain has their hash.
       */
      readonly publicShares: readonly PublicKey[]
      readonly signature: EcdsaSignature
    }
  | { readonly kind: 'dealing'; readonly dealing: Dealing; readonly signature: EcdsaSignature }
  /** A complaint with the hash of its dealing. */
  | { readonly kind: 'complaint'; readonly complaint: Complaint; readonly about: Root; readonly signature: EcdsaSignature }
  /** The result, signed by the new share of a next member. This shows that the member has it. */
  | {
      readonly kind: 'result'
      readonly member: MemberIndex
      readonly publicShares: readonly PublicKey[]
      readonly transcriptRoot: Root
      readonly partial: BlsSignature
    }
  /** A member's signature of the result for which t next members have shown their shares. */
  | { readonly kind: 'signature'; readonly member: MemberIndex; readonly signature: BlsSignature }
  | AbsenceMessage
  | { readonly kind: 'qbft'; readonly message: QbftMessage }

export type RotationHeader = Pick<PublicContext, 'poolId' | 'round' | 'attempt'>
export type RotationShape = Pick<Rotation, 'size' | 'presentSize' | 'threshold'>

// The numbers of present members follow those of the next ones.
const anybody = uint<MemberIndex>(
  1,
  () => 1,
  ({ size, presentSize }) => size + presentSize,
)
const dealer = uint<MemberIndex>(
  1,
  ({ size }) => size + 1,
  ({ size, presentSize }) => size + presentSize,
)
const publicShare = hex<PublicKey>(PUBLIC_KEY)

/** A dealing names the join keys of next members, and the dealer's own. */
const dealing = mapped(
  container({ dealer, ...dealt, ownKey: hexOrNull(G1) }),
  (one: Dealing) => ({ ...one, joinKeys: one.joinKeys.slice(0, one.ciphertexts.length), ownKey: one.joinKeys[one.dealer - 1] ?? null }),
  ({ ownKey, ...one }, { size, presentSize }) => {
    const others = Array.from({ length: presentSize }, (_, at) => (size + at + 1 === one.dealer ? ownKey : null))
    return { ...one, joinKeys: [...one.joinKeys, ...others] }
  },
)
const presentShares = list(
  publicShare,
  ({ presentSize }) => presentSize,
  () => 0,
)
const body: Codec<RotationMessage> = union({
  join: container({ member: anybody, joinKey: point, proof, publicShares: presentShares, signature: ecdsa }),
  dealing: container({ dealing, signature: ecdsa }),
  complaint: container({ complaint: container({ dealer, member, sharedPoint: point, proof }), about: root, signature: ecdsa }),
  result: container({ member, publicShares: list(publicShare, members), transcriptRoot: root, partial: bls }),
  signature: container({ member: anybody, signature: bls }),
  qbft: container({ message: qbftMessage }),
  absence: container({ member: anybody, absent: uint256, signature: bls }),
})

/** Returns a message as bytes. */
export const encodeRotation = (header: RotationHeader, message: RotationMessage): Uint8Array =>
  framed(encode(ceremonyHeader, header), encode(body, message))

/** Returns whether a message belongs to a rotation: its header names an attempt. */
export const isRotation = (bytes: Uint8Array): boolean => (bytes[4] ?? 0) > 0

function open(bytes: Uint8Array): readonly [RotationHeader, Uint8Array] {
  expect(isRotation(bytes), 'a rotation, got a key generation')
  return unframed(ceremonyHeader, bytes)
}

/** Reads to which rotation a message belongs. Throws `CodecError`. */
export const peekRotation = (bytes: Uint8Array): RotationHeader => open(bytes)[0]

/**
 * Reads a message. Throws `CodecError` if it has another form. Does not check points and
 * signatures.
 */
export function decodeRotation(bytes: Uint8Array, { size, presentSize, threshold }: RotationShape): RotationMessage {
  const read = decode(body, open(bytes)[1], { size, presentSize, threshold, maxValueBytes: choiceBytes(presentSize) })
  if (read.kind === 'join') {
    expect(
      read.publicShares.length === (read.member > size ? presentSize : 0),
      'all public shares from a present member, none from a next one',
    )
  }
  return read
}
