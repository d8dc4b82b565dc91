import type { BlsSignature, EcdsaSignature, MemberIndex, PoolId, PublicKey, Root } from '#common/ids.ts'
import type {
  AttemptId,
  CeremonyResult,
  Complaint,
  Dealing,
  Dleq,
  SignedDealing,
  SignedJoinKey,
} from '#operator/ports/ceremony.ts'
import type { ClusterSizes } from '../dkg/dealing.ts'
import { getChoiceLength } from '../dkg/result.ts'
import type { QbftMessage } from '../qbft/types.ts'
import { G1, PUBLIC_KEY, SCALAR } from './lengths.ts'
import { qbftMessage } from './qbft-codec.ts'
import {
  assertWellFormed,
  bls,
  type Codec,
  container,
  decode,
  ecdsa,
  encode,
  hex,
  hexOrNull,
  joinFrame,
  list,
  mapped,
  member,
  members,
  root,
  splitFrame,
  uint,
  union,
} from './ssz.ts'

/**
 * The first message of a member in an attempt at a ceremony. It announces the join key, a one-time key with which
 * shares are encrypted. The signature does not cover `proof`, the proof of possession of that key, which verifies on
 * its own.
 */
export type JoinMessage = SignedJoinKey & {
  readonly kind: 'join'
  readonly member: MemberIndex
  readonly proof: Dleq
  /**
   * The public shares of the current cluster, if the sender is one of its members, and otherwise empty. They are not
   * signed, because the chain has their hash.
   */
  readonly publicShares: readonly PublicKey[]
}

export type DealingMessage = SignedDealing & { readonly kind: 'dealing' }

/** A complaint, signed by its member. `about` is the hash of the dealing. */
export type ComplaintMessage = {
  readonly kind: 'complaint'
  readonly complaint: Complaint
  readonly about: Root
  readonly signature: EcdsaSignature
}

/** The result, signed with a member's new share, which proves that the member holds that share. */
export type ResultMessage = CeremonyResult & {
  readonly kind: 'result'
  readonly member: MemberIndex
  readonly partial: BlsSignature
}

/** A producer's signature of the result, once enough members have proven that they hold their shares. */
export type SignatureMessage = {
  readonly kind: 'signature'
  readonly member: MemberIndex
  readonly signature: BlsSignature
}

/** The last two messages of a ceremony. They are only accepted from their author, not forwarded. */
export type Endorsement = ResultMessage | SignatureMessage

/** Everything that members of a ceremony send each other. */
export type CeremonyMessage =
  | JoinMessage
  | DealingMessage
  | ComplaintMessage
  | Endorsement
  | { readonly kind: 'qbft'; readonly message: QbftMessage }

/** Identifies the attempt that a message belongs to. */
export type CeremonyHeader = Pick<AttemptId, 'poolId' | 'drawId' | 'attempt'>

const header = container({ poolId: uint<PoolId>(4, () => 1), drawId: uint(4), attempt: uint(4, () => 1) })
const point = hex(G1)
const proof = container({ challenge: hex(SCALAR), response: hex(SCALAR) })
const publicKey = hex<PublicKey>(PUBLIC_KEY)

/** In a rotation, the indices of the current cluster follow those of the drawn one. */
const anyMember = uint<MemberIndex>(
  1,
  () => 1,
  ({ size, currentSize }) => size + currentSize,
)
const dealer = uint<MemberIndex>(
  1,
  ({ size, currentSize }) => (currentSize === 0 ? 1 : size + 1),
  ({ size, currentSize }) => size + currentSize,
)

/**
 * In memory a dealing has a `joinKeys` entry for every member index. In a rotation the entries of the current cluster
 * (indices above `size`) are all null except the dealer's own, so only that one is sent, as `currentKey`.
 */
const dealing = mapped(
  container({
    dealer,
    joinKeys: list(hexOrNull(G1), members),
    commitments: list(point, ({ threshold }) => threshold),
    proof,
    ciphertexts: list(hexOrNull(SCALAR), members),
    currentKey: hexOrNull(G1),
  }),
  (value: Dealing) => {
    const size = value.ciphertexts.length
    const currentKey = value.dealer > size ? (value.joinKeys[value.dealer - 1] ?? null) : null
    return { ...value, joinKeys: value.joinKeys.slice(0, size), currentKey }
  },
  ({ currentKey, ...value }, { size, currentSize }) => {
    assertWellFormed(currentSize > 0 || currentKey === null, 'no key of a current member in a key generation')

    const currentKeys = Array.from({ length: currentSize }, (_, index) =>
      size + index + 1 === value.dealer ? currentKey : null,
    )
    return { ...value, joinKeys: [...value.joinKeys, ...currentKeys] }
  },
)
const currentShares = list(
  publicKey,
  ({ currentSize }) => currentSize,
  () => 0,
)
const body: Codec<CeremonyMessage> = union({
  join: container({ member: anyMember, joinKey: point, proof, publicShares: currentShares, signature: ecdsa }),
  dealing: container({ dealing, signature: ecdsa }),
  complaint: container({
    complaint: container({ dealer, member, sharedPoint: point, proof }),
    about: root,
    signature: ecdsa,
  }),
  result: container({
    member,
    groupKey: publicKey,
    publicShares: list(publicKey, members),
    transcriptRoot: root,
    partial: bls,
  }),
  signature: container({ member: anyMember, signature: bls }),
  qbft: container({ message: qbftMessage }),
})

export const encodeCeremony = (attempt: CeremonyHeader, message: CeremonyMessage): Uint8Array =>
  joinFrame(encode(header, attempt), encode(body, message))

/**
 * Reads to which attempt a message belongs.
 * @throws CodecError
 */
export const decodeCeremonyHeader = (bytes: Uint8Array): CeremonyHeader => splitFrame(header, bytes)[0]

/**
 * Decodes a message for clusters of the given sizes. Does not verify points or signatures.
 * @throws CodecError
 */
export function decodeCeremony(bytes: Uint8Array, shape: ClusterSizes): CeremonyMessage {
  const { size, threshold } = shape
  const currentSize = shape.current?.size ?? 0
  const message = decode(body, splitFrame(header, bytes)[1], {
    size,
    threshold,
    currentSize,
    maxValueBytes: getChoiceLength(shape),
  })

  if (message.kind === 'join') {
    const expected = message.member > size ? currentSize : 0
    assertWellFormed(
      message.publicShares.length === expected,
      'all public shares from a current member, none from a drawn one',
    )
  }

  return message
}
