import type { EcdsaSignature, MemberIndex, PartialSignature, Root } from '#common/ids.ts'
import type { QbftInstance, QbftMessage } from '../qbft/types.ts'
import { encodeOffer, type Offer } from './block.ts'
import { type QbftLimits, qbftMessage } from './qbft-codec.ts'
import {
  anyBytes,
  assertWellFormed,
  bool,
  container,
  decode,
  ecdsa,
  encode,
  hex,
  joinFrame,
  member,
  perMemberList,
  root,
  splitFrame,
  uint,
} from './ssz.ts'

/** A partial signature of a duty. With `wanted`, the sender requests the receiver's partial signature in reply. */
export type PartialMessage = {
  readonly root: Root
  readonly signature: PartialSignature
  readonly wanted: boolean
}

/** A frame that its author has signed, so that other members can forward it (`operator/duties/forwarding.ts`). */
export type Copy = {
  readonly author: MemberIndex
  /** The recipients. */
  readonly to: readonly MemberIndex[]
  /** How often the author has copied this frame before. It tells a repeated request from an attacker's replay. */
  readonly repetition: number
  readonly signature: EcdsaSignature
  readonly frame: Uint8Array
}

const KINDS = ['qbft', 'partial', 'offer', 'copy'] as const
/** Each protocol version has this many values of the first byte for its message kinds. */
const CODES_PER_PROTOCOL = 16

/** The duty that a message belongs to, and its protocol version (`getClusterProtocol`). */
export type DutyAddress = QbftInstance & { readonly protocol: number }

/** A message on the duty channel. Its header of 14 bytes holds `kind` and `instance`. */
export type DutyFrame = {
  readonly kind: (typeof KINDS)[number]
  readonly instance: DutyAddress
  readonly body: Uint8Array
}

/** `code` is from 1 to 16 in protocol 1, from 17 to 32 in protocol 2, and so on. */
const header = container({ code: uint(1), poolId: uint(4), height: uint(8), duty: uint(1) })
const partial = container({ wanted: bool, root, signature: hex<PartialSignature>(192) })
const copy = container({
  author: member,
  to: perMemberList(member),
  repetition: uint(1),
  signature: ecdsa,
  frame: anyBytes,
})

const encodeFrame = (address: DutyAddress, kind: DutyFrame['kind'], body: Uint8Array): Uint8Array =>
  joinFrame(
    encode(header, { ...address, code: (address.protocol - 1) * CODES_PER_PROTOCOL + KINDS.indexOf(kind) + 1 }),
    body,
  )

export const encodeQbftFrame = (address: DutyAddress, message: QbftMessage): Uint8Array =>
  encodeFrame(address, 'qbft', encode(qbftMessage, message))
export const encodePartialFrame = (address: DutyAddress, message: PartialMessage): Uint8Array =>
  encodeFrame(address, 'partial', encode(partial, message))
export const encodeOfferFrame = (address: DutyAddress, offer: Offer): Uint8Array =>
  encodeFrame(address, 'offer', encodeOffer(offer))
export const encodeCopyFrame = (address: DutyAddress, message: Copy): Uint8Array =>
  encodeFrame(address, 'copy', encode(copy, message))

/**
 * Decodes the header of a message, and leaves its body encoded.
 * @throws CodecError, as the body decoders do.
 */
export function decodeDutyFrame(bytes: Uint8Array): DutyFrame {
  const [{ code, ...instance }, body] = splitFrame(header, bytes)
  const kind = KINDS[(code - 1) % CODES_PER_PROTOCOL]
  assertWellFormed(kind !== undefined, `a duty frame that begins with 1 to ${KINDS.length}, got ${code}`)
  return { kind, instance: { ...instance, protocol: Math.floor((code - 1) / CODES_PER_PROTOCOL) + 1 }, body }
}

export const decodeQbftBody = (body: Uint8Array, limits: QbftLimits): QbftMessage => decode(qbftMessage, body, limits)
export const decodePartialBody = (body: Uint8Array): PartialMessage => decode(partial, body)

/**
 * Decodes a whole frame of the kind `copy`, for a cluster of `size` members.
 * @throws CodecError also if the frame inside is a copy, or belongs to another duty than the outer frame.
 */
export function decodeCopyFrame(bytes: Uint8Array, size: number): Copy {
  const outer = decodeDutyFrame(bytes)
  const message = decode(copy, outer.body, { size })
  const { author, to, frame } = message
  assertWellFormed(new Set([author, ...to]).size === 1 + to.length, 'distinct recipients other than the author')

  const inner = decodeDutyFrame(frame)
  const fields = Object.keys(outer.instance) as (keyof DutyAddress)[]
  const isSameDuty = fields.every((field) => inner.instance[field] === outer.instance[field])
  assertWellFormed(inner.kind !== 'copy' && isSameDuty, 'a copy of an original message about the same duty')
  return message
}
