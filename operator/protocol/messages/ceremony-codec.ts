import type { BlsSignature, EcdsaSignature, MemberIndex, PoolId, PublicKey, Root } from '../../../client/ids.ts'
import type { AttemptName, CeremonyResult, Complaint, Reveal } from '../../core/ports/ceremony.ts'
import { transcriptBytes } from '../dkg/transcript.ts'
import type { QbftMessage } from '../qbft/types.ts'
import type { CeremonyStatement } from './ceremony.ts'
import { G1, HASH, PUBLIC_KEY, SCALAR } from './lengths.ts'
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
  someOf,
  uint,
  unframed,
  union,
} from './ssz.ts'

/** A statement with the signature of the operator key. */
export type SignedCeremonyStatement = CeremonyStatement & { readonly signature: EcdsaSignature }

/** The result, signed by the new share of a member. This shows that the member has it. */
export type ResultMessage = CeremonyResult & { readonly kind: 'result'; readonly member: MemberIndex; readonly partial: BlsSignature }

/** A producer's signature of the result for which enough members have shown their shares. */
export type SignatureMessage = { readonly kind: 'signature'; readonly member: MemberIndex; readonly signature: BlsSignature }

/** The last two messages of both ceremonies. Only their author may bring them. */
export type Endorsement = ResultMessage | SignatureMessage

/** A complaint, signed by its member. The signature names the dealing too. */
export type ComplaintMessage = { readonly kind: 'complaint'; readonly complaint: Complaint; readonly signature: EcdsaSignature }

/** Everything that members of a key generation send each other. */
export type CeremonyMessage =
  | SignedCeremonyStatement
  | ComplaintMessage
  | Endorsement
  | { readonly kind: 'qbft'; readonly about: Subject; readonly message: QbftMessage }

/**
 * The subjects on which members agree by QBFT. `roster`: the members that take part, if not all
 * have joined in time.
 */
export const SUBJECTS = ['roster', 'transcript'] as const
export type Subject = (typeof SUBJECTS)[number]

/** Says to which ceremony a message belongs. */
export type CeremonyHeader = Pick<AttemptName, 'poolId' | 'round' | 'attempt'>

export type CeremonyShape = { readonly size: number; readonly threshold: number }

/** The beginning of each message of a key generation or a rotation. */
export const ceremonyHeader = container({ poolId: uint<PoolId>(4, () => 1), round: uint(4), attempt: uint(4, () => 1) })
export const point = hex(G1)
export const proof = container({ challenge: hex(SCALAR), response: hex(SCALAR) })
/** The fields of a dealing beside its dealer. */
export const dealt = {
  joinKeys: list(hexOrNull(G1), members),
  commitments: list(point, ({ threshold }) => threshold),
  ciphertexts: list(hexOrNull(SCALAR), members),
}

export const publicKey = hex<PublicKey>(PUBLIC_KEY)
/** In a rotation the numbers of present members follow those of the next ones. */
export const anybody = uint<MemberIndex>(
  1,
  () => 1,
  ({ size, presentSize }) => size + presentSize,
)
export const endorsements = {
  result: container({ member, groupKey: publicKey, publicShares: list(publicKey, members), transcriptRoot: root, partial: bls }),
  signature: container({ member: anybody, signature: bls }),
}

const proven = container({ point, proof })
const constantTerm = mapped(
  list(
    proven,
    () => 1,
    () => 0,
  ),
  (term: Reveal['constantTerm']) => (term === null ? [] : [term]),
  ([term]) => term ?? null,
)
const subject = mapped(
  uint(1, undefined, () => SUBJECTS.length - 1),
  (about: Subject) => SUBJECTS.indexOf(about),
  (at) => SUBJECTS[at] as Subject,
)
const join = container({ member, joinKey: point, proof, signature: ecdsa })
const body: Codec<CeremonyMessage> = union({
  join,
  dealing: container({ dealing: container({ dealer: member, ...dealt }), signature: ecdsa }),
  reveal: container({ reveal: container({ member, constantTerm, publicShare: proven }), signature: ecdsa }),
  qbft: container({ about: subject, message: qbftMessage }),
  complaint: container({ complaint: container({ dealer: member, member, sharedPoint: point, proof }), signature: ecdsa }),
  checked: container({ member, dealings: list(hexOrNull<Root>(HASH), members), signature: ecdsa }),
  ...endorsements,
})

/** Returns a message as bytes. */
export const encodeCeremony = (header: CeremonyHeader, message: CeremonyMessage): Uint8Array =>
  framed(encode(ceremonyHeader, header), encode(body, message))

/** Reads to which attempt a message of either ceremony belongs. Throws `CodecError`. */
export const peekCeremony = (bytes: Uint8Array): CeremonyHeader => unframed(ceremonyHeader, bytes)[0]

/**
 * Reads a message. Throws `CodecError` if it has another form. Does not check points and
 * signatures.
 */
export function decodeCeremony(bytes: Uint8Array, { size, threshold }: CeremonyShape): CeremonyMessage {
  const maxValueBytes = Math.max(...SUBJECTS.map((about) => agreedBytes(about, size)))
  const read = decode(body, unframed(ceremonyHeader, bytes)[1], { size, threshold, maxValueBytes })
  if (read.kind === 'qbft') expect((read.message.value?.length ?? 0) <= agreedBytes(read.about, size), `a shorter ${read.about}`)
  return read
}

/** Returns the greatest length of a value on which a cluster of `size` members agrees. */
export function agreedBytes(about: Subject, size: number): number {
  return about === 'roster' ? size * join.type.maxSize : transcriptBytes(size)
}

/** A join with its proof and its signature. */
export type SignedJoin = Extract<SignedCeremonyStatement, { kind: 'join' }>

const roster = someOf(join)

/** Returns the participants as bytes: their signed joins, in the order of places. */
export function encodeRoster(joins: ReadonlyMap<MemberIndex, SignedJoin>, size: number): Uint8Array {
  return encode(roster, Array.from({ length: size }, (_, at) => joins.get((at + 1) as MemberIndex) ?? []).flat())
}

/** Reverses `encodeRoster`. Throws `CodecError`. Does not check keys, proofs and signatures. */
export function decodeRoster(bytes: Uint8Array, size: number): readonly SignedJoin[] {
  const joins = decode(roster, bytes, { size })
  expect(
    joins.every((one, at) => one.member > (joins[at - 1]?.member ?? 0)),
    'members in ascending order',
  )
  return joins.map((one) => ({ kind: 'join', ...one }))
}
