import type { EcdsaSignature, Epoch, Hex, MemberIndex, PoolId, ProducerId, Root } from '../../../client/ids.ts'
import { keccak256 } from '../../../ethereum/core/keccak.ts'
import { hexToBytes } from '../../../ethereum/core/parse.ts'
import { structHasher, typedDigest } from './eip712.ts'
import { container, decode, ecdsa, encode, expect, member, someOf, uint, union } from './ssz.ts'

/** The number that stands for full attendance (contracts/staking/PaySheets.sol). */
export const FULL = 10_000

/** The epochs of a pay sheet: from `since` on, up to the one before `until`. */
export type PayPeriod = { readonly poolId: PoolId; readonly since: Epoch; readonly until: Epoch }

/** The attendance of each member, as the member at `place` saw it. */
export type Seen = { readonly place: MemberIndex; readonly attendance: readonly number[]; readonly signature: EcdsaSignature }

/**
 * A message on the pay channel.
 * - `seen`: what members saw
 * - `proposal`: the same, with the question whether the receiver signs the sheet that follows
 * - `signed`: the sender's signature of a sheet
 */
export type PayMessage = { readonly period: PayPeriod } & (
  | { readonly kind: 'seen' | 'proposal'; readonly seen: readonly Seen[] }
  | { readonly kind: 'signed'; readonly attendance: readonly number[]; readonly signature: EcdsaSignature }
)

/** The largest cluster in a message. */
const MOST_MEMBERS = 32

const periodFields = container({ poolId: uint<PoolId>(4), since: uint<Epoch>(4), until: uint<Epoch>(4) })
const signed = { attendance: someOf(uint(2, undefined, () => FULL)), signature: ecdsa }
const sightings = container({ period: periodFields, seen: someOf(container({ place: member, ...signed })) })
const payMessage = union({ seen: sightings, proposal: sightings, signed: container({ period: periodFields, ...signed }) })

export const encodePayMessage = (message: PayMessage): Uint8Array => encode(payMessage, message)

/** Reverses `encodePayMessage`. Throws `CodecError`. */
export function decodePayMessage(bytes: Uint8Array): PayMessage {
  const message = decode(payMessage, bytes, { size: MOST_MEMBERS })
  const seen = message.kind === 'signed' ? [] : message.seen
  expect(
    seen.every(({ place }, at) => place > (seen[at - 1]?.place ?? 0)),
    'places in ascending order',
  )
  return message
}

const FIELDS = '(uint32 poolId,bytes32 cluster,uint32 since,uint32 until,uint16[] attendance)'
// Arrays are hashed apart, and the hasher gets their hash.
const hashers = { sheet: structHasher(`PaySheet${FIELDS}`), seen: structHasher(`SeenAttendance${FIELDS}`) } as const

/** Returns the digest that a member signs: of the sheet, or of what it saw. */
export function payDigest(
  kind: keyof typeof hashers,
  domainSeparator: Root,
  {
    period,
    members,
    attendance,
  }: { readonly period: PayPeriod; readonly members: readonly ProducerId[]; readonly attendance: readonly number[] },
): Root {
  const { poolId, since, until } = period
  return typedDigest(domainSeparator, hashers[kind]([poolId, hashOfWords(members), since, until, hashOfWords(attendance)]))
}

/** Returns keccak256 of numbers of 32 bytes each, as EIP-712 has it for an array. */
function hashOfWords(values: readonly number[]): Root {
  const words = Buffer.alloc(values.length * 32)
  for (const [at, value] of values.entries()) words.writeUInt32BE(value, at * 32 + 28)
  return keccak256(words) as Root
}

/** Returns a signature in the short form of EIP-2098, as the contracts take it. */
export function compactSignature(signature: EcdsaSignature): { readonly r: Hex; readonly vs: Hex } {
  const bytes = hexToBytes(signature)
  const vs = Buffer.from(bytes.subarray(32, 64))
  if (bytes[64] === 28) vs.writeUInt8((vs[0] ?? 0) | 0x80, 0)
  return { r: signature.slice(0, 66) as Hex, vs: `0x${vs.toString('hex')}` }
}
