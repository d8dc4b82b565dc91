import type { EcdsaSignature, Hex, MemberIndex, PublicKey, Root } from '../../../client/ids.ts'
import type { Complaint, Dealing, Dleq } from '../../core/ports/ceremony.ts'
import type { QbftMessage } from '../qbft/types.ts'
import type { Rotation } from '../resharing/resharing.ts'
import { choiceBytes } from '../resharing/transcript.ts'
import {
  anybody,
  type CeremonyHeader,
  ceremonyHeader,
  dealt,
  type Endorsement,
  endorsements,
  point,
  proof,
  publicKey,
} from './ceremony-codec.ts'
import { G1 } from './lengths.ts'
import { qbftMessage } from './qbft-codec.ts'
import {
  type Codec,
  container,
  decode,
  ecdsa,
  encode,
  expect,
  framed,
  hexOrNull,
  list,
  mapped,
  member,
  root,
  uint,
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
  | Endorsement
  | { readonly kind: 'qbft'; readonly message: QbftMessage }

export type RotationShape = Pick<Rotation, 'size' | 'presentSize' | 'threshold'>

const dealer = uint<MemberIndex>(
  1,
  ({ size }) => size + 1,
  ({ size, presentSize }) => size + presentSize,
)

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
  publicKey,
  ({ presentSize }) => presentSize,
  () => 0,
)
const body: Codec<RotationMessage> = union({
  join: container({ member: anybody, joinKey: point, proof, publicShares: presentShares, signature: ecdsa }),
  dealing: container({ dealing, signature: ecdsa }),
  complaint: container({ complaint: container({ dealer, member, sharedPoint: point, proof }), about: root, signature: ecdsa }),
  ...endorsements,
  qbft: container({ message: qbftMessage }),
})

/** Returns a message as bytes. */
export const encodeRotation = (header: CeremonyHeader, message: RotationMessage): Uint8Array =>
  framed(encode(ceremonyHeader, header), encode(body, message))

/**
 * Reads a message. Throws `CodecError` if it has another form. Does not check points and
 * signatures.
 */
export function decodeRotation(bytes: Uint8Array, { size, presentSize, threshold }: RotationShape): RotationMessage {
  const read = decode(body, unframed(ceremonyHeader, bytes)[1], { size, presentSize, threshold, maxValueBytes: choiceBytes(presentSize) })
  if (read.kind === 'join') {
    expect(
      read.publicShares.length === (read.member > size ? presentSize : 0),
      'all public shares from a present member, none from a next one',
    )
  }
  return read
}
