import * as ssz from '@chainsafe/ssz'
import { getErrorMessage } from '#common/errors.ts'
import type { BlsSignature, EcdsaSignature, Hex, MemberIndex, Root } from '#common/ids.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import { CodecError, zeroToNull } from './bytes.ts'
import { BLS, ECDSA, HASH } from './lengths.ts'

// Messages between members are encoded in SSZ, which gives each value exactly one encoding. These codecs map SSZ types
// to our TypeScript types, and check limits that depend on the size of a cluster.

/** The cluster sizes and the maximum value size that a decoder checks against. Omitted limits are 0. */
export type Limits = {
  readonly size?: number
  readonly threshold?: number
  readonly currentSize?: number
  readonly maxValueBytes?: number
}

/** An SSZ type with conversions to and from our values. `read` throws for invalid values. */
export type Codec<T> = {
  readonly type: ssz.Type<unknown>
  write(value: T): unknown
  read(raw: never, limits: Required<Limits>): T
}

type Fields = Readonly<Record<string, Codec<unknown>>>
type ValueOf<C> = C extends Codec<infer T> ? T : never
type Limit = (limits: Required<Limits>) => number

/** The longest list of any message: the members of two of the largest clusters. */
const MAX_ITEMS = 64
const MAX_BYTES = 2 ** 26
const NO_LIMITS = { size: 0, threshold: 0, currentSize: 0, maxValueBytes: 0 }

/** Encodes a value. Only `decode` checks the limits. */
export const encode = <T>(codec: Codec<T>, value: NoInfer<T>): Uint8Array => codec.type.serialize(codec.write(value))

/**
 * Reverses `encode`.
 * @throws CodecError
 */
export function decode<T>(codec: Codec<T>, bytes: Uint8Array, limits: Limits = {}): T {
  const { type } = codec
  if (bytes.length > type.maxSize)
    throw new CodecError('TOO_LONG', `expected at most ${type.maxSize} bytes, got ${bytes.length}`)

  try {
    const view = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length)
    return codec.read(type.deserialize(view, { reuseBytes: true }) as never, { ...NO_LIMITS, ...limits })
  } catch (cause) {
    throw cause instanceof CodecError
      ? cause
      : new CodecError('MALFORMED', `the message is not valid SSZ: ${getErrorMessage(cause)}`, {}, { cause })
  }
}

/** Like `decode`, but returns undefined for invalid bytes. */
export function decodeIfValid<T>(codec: Codec<T>, bytes: Uint8Array): T | undefined {
  try {
    return decode(codec, bytes)
  } catch {
    return undefined
  }
}

/** Concatenates a fixed-size header, by which a message is routed, and its body. */
export function joinFrame(header: Uint8Array, body: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(header.length + body.length)
  bytes.set(header)
  bytes.set(body, header.length)
  return bytes
}

/**
 * Reads the header of a message, and returns a view of its body.
 * @throws CodecError
 */
export const splitFrame = <T>(header: Codec<T>, bytes: Uint8Array): readonly [header: T, body: Uint8Array] => [
  decode(header, bytes.subarray(0, header.type.maxSize)),
  bytes.subarray(header.type.maxSize),
]

/** @throws CodecError unless a rule holds. */
export function assertWellFormed(condition: boolean, what: string): asserts condition {
  if (!condition) throw new CodecError('MALFORMED', `the message is malformed: the format requires ${what}`)
}

/** Returns a codec with the same encoding, whose values are converted by `write` and `read`. */
export const mapped = <A, B>(
  codec: Codec<A>,
  write: (value: B) => NoInfer<A>,
  read: (value: A, limits: Required<Limits>) => B,
): Codec<B> => ({
  type: codec.type,
  write: (value) => codec.write(write(value)),
  read: (raw, limits) => read(codec.read(raw, limits), limits),
})

const plain = <T>(type: ssz.Type<T>): Codec<T> => ({ type, write: (value) => value, read: (raw) => raw })

/** Returns the codec of a whole number. Writing throws `RangeError` if the bytes do not hold it. */
export function uint<T extends number = number>(
  bytes: 1 | 2 | 4 | 8,
  min: Limit = () => 0,
  max: Limit = () => Number.MAX_SAFE_INTEGER,
) {
  const write = (value: T): number => {
    if (Number.isSafeInteger(value) && value >= 0 && value < 256 ** bytes) return value
    throw new RangeError(`expected a number of ${bytes} bytes, got ${value}`)
  }

  return mapped(plain(new ssz.UintNumberType(bytes)), write, (value, limits) => {
    if (value >= min(limits) && value <= max(limits)) return value as T
    throw new CodecError('MALFORMED', `expected a number from ${min(limits)} to ${max(limits)}, got ${value}`)
  })
}

/** Returns the codec of a hex string of `length` bytes. Writing throws `RangeError` for another length. */
export function hex<T extends Hex = Hex>(length: number): Codec<T> {
  const write = (value: T): Uint8Array => {
    if (value.length === 2 + 2 * length) return hexToBytes(value)
    throw new RangeError(`expected ${length} bytes, got ${value.length / 2 - 1}`)
  }

  return mapped(plain(new ssz.ByteVectorType(length)), write, (bytes) => bytesToHex(bytes) as T)
}

/** Like `hex`, but encodes null as zeros. */
export const hexOrNull = <T extends Hex = Hex>(length: number): Codec<T | null> =>
  mapped(hex<T>(length), (value: T | null) => value ?? (`0x${'00'.repeat(length)}` as T), zeroToNull)

/** Returns the codec of a list. Without `min` it has exactly `max` items. */
export function list<T>(item: Codec<T>, max: Limit, min: Limit = max): Codec<readonly T[]> {
  const { type } = item
  return {
    type: ssz.isBasicType(type)
      ? new ssz.ListBasicType(type, MAX_ITEMS)
      : new ssz.ListCompositeType(type as ssz.CompositeTypeAny, MAX_ITEMS),
    write: (values) => values.map((value) => item.write(value)),
    read(raw: readonly never[], limits) {
      assertWellFormed(
        raw.length >= min(limits) && raw.length <= max(limits),
        `${min(limits)} to ${max(limits)} items, got ${raw.length}`,
      )
      return raw.map((rawItem) => item.read(rawItem, limits))
    },
  }
}

/** Returns the codec of an object. It writes these fields alone, in this order. */
export function container<F extends Fields>(fields: F): Codec<{ readonly [K in keyof F]: ValueOf<F[K]> }> {
  const entries = Object.entries(fields)

  const mapFields = <T>(get: (field: Codec<unknown>, name: string) => T): Record<string, T> => {
    const result: Record<string, T> = {}
    for (const [name, field] of entries) result[name] = get(field, name)
    return result
  }

  return {
    type: new ssz.ContainerType(mapFields(({ type }) => type)),
    write: (value) => mapFields((field, name) => field.write(value[name])),
    read: (raw, limits) => mapFields((field, name) => field.read(raw[name], limits)) as never,
  }
}

/**
 * Returns the codec of a union that is discriminated by `kind`. The first byte is the kind's position in `kinds`, from
 * 1.
 */
export function union<F extends Fields>(
  kinds: F,
): Codec<{ [K in keyof F]: { readonly kind: K } & ValueOf<F[K]> }[keyof F]> {
  const names = Object.keys(kinds)
  const codecs = Object.values(kinds)
  return {
    type: new ssz.UnionType([new ssz.NoneType(), ...codecs.map(({ type }) => type)]),
    write(value) {
      const index = names.indexOf(value.kind as string)
      return { selector: index + 1, value: codecs[index]?.write(value) }
    },
    read({ selector, value }: { readonly selector: number; readonly value: never }, limits) {
      assertWellFormed(selector > 0, `a kind from 1 to ${names.length}`)
      return { kind: names[selector - 1], ...(codecs[selector - 1]?.read(value, limits) as object) } as never
    },
  }
}

/** The number of a cluster's members, as a limit. */
export const members: Limit = ({ size }) => size
/** Returns the codec of a list with at most one item for each member. */
export const perMemberList = <T>(item: Codec<T>): Codec<readonly T[]> => list(item, members, () => 0)

export const bool: Codec<boolean> = plain(new ssz.BooleanType())
export const uint256: Codec<bigint> = plain(new ssz.UintBigintType(32))
/** Bytes of any length. The decoded value is a view of the message, not a copy. */
export const anyBytes: Codec<Uint8Array> = plain(new ssz.ByteListType(MAX_BYTES))
export const member = uint<MemberIndex>(1, () => 1, members)
export const root = hex<Root>(HASH)
export const ecdsa = hex<EcdsaSignature>(ECDSA)
export const bls = hex<BlsSignature>(BLS)
