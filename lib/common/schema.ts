// A small schema validator, which the signer uses instead of a library to keep its dependencies few. A schema checks an
// untrusted value and returns a copy with only the declared fields, so no getter, prototype or extra field of the
// original gets through.
import { OpenPoolsError } from './errors.ts'
import type { Hex } from './ids.ts'

/**
 * A value does not match its schema. The message names the path and what was expected, but never the value, which may
 * be secret.
 * - SCHEMA_MISMATCH: a value is missing, of another type, or too large
 */
class SchemaError extends OpenPoolsError<'SCHEMA_MISMATCH'> {}

/**
 * Returns a checked copy of a value. `path` names the value in error messages.
 * @throws SchemaError
 */
export type Schema<T> = (value: unknown, path: string) => T
/** The type that a schema returns. */
export type Infer<S> = S extends Schema<infer T> ? T : never

const fail = (expected: string, path: string): never => {
  throw new SchemaError('SCHEMA_MISMATCH', `${path} is not ${expected}`, { at: path })
}

/** Any value, unchecked. Another schema has to check it before it is used. */
export const anything: Schema<unknown> = (value) => value

/** An integer from `min` to `max`, inclusive. */
export const integer =
  <T extends number = number>(min = 0, max = Number.MAX_SAFE_INTEGER): Schema<T> =>
  (value, path) =>
    typeof value === 'number' && Number.isSafeInteger(value) && value >= min && value <= max
      ? (value as T)
      : fail(`a whole number from ${min} to ${max}`, path)

/** A non-negative `bigint` that fits into `bits` bits. */
export const unsigned =
  <T extends bigint = bigint>(bits: number): Schema<T> =>
  (value, path) =>
    typeof value === 'bigint' && BigInt.asUintN(bits, value) === value
      ? (value as T)
      : fail(`an integer of ${bits} bits`, path)

export const boolean: Schema<boolean> = (value, path) =>
  typeof value === 'boolean' ? value : fail('true or false', path)

/** A string of at most `max` characters that matches `pattern`: by default, printable ASCII. */
export const text =
  (max: number, pattern = /^[ -~]*$/): Schema<string> =>
  (value, path) =>
    typeof value === 'string' && value.length <= max && pattern.test(value)
      ? value
      : fail(`a text of at most ${max} characters like ${pattern}`, path)

/** A 0x-prefixed hex string of `min` to `max` bytes. The copy is in lower case. */
export const hex =
  <T extends Hex = Hex>(min: number, max = min): Schema<T> =>
  (value, path) => {
    const isSized =
      typeof value === 'string' && value.length % 2 === 0 && value.length >= 2 + 2 * min && value.length <= 2 + 2 * max
    if (isSized && /^0x[0-9a-fA-F]*$/.test(value)) return value.toLowerCase() as T
    return fail(`0x and the hex digits of ${min === max ? min : `${min} to ${max}`} bytes`, path)
  }

export const bytes =
  (max: number): Schema<Uint8Array> =>
  (value, path) =>
    value instanceof Uint8Array && value.length <= max ? new Uint8Array(value) : fail(`at most ${max} bytes`, path)

export const oneOf =
  <const T extends string | number>(...values: readonly T[]): Schema<T> =>
  (value, path) =>
    values.find((allowed) => allowed === value) ?? fail(values.join(' or '), path)

export const optional =
  <T>(schema: Schema<T>): Schema<T | undefined> =>
  (value, path) =>
    value === undefined ? undefined : schema(value, path)

export const nullable =
  <T>(schema: Schema<T>): Schema<T | null> =>
  (value, path) =>
    value === null ? null : schema(value, path)

/** An array of `min` to `max` items. */
export const list =
  <T>(item: Schema<T>, max: number, min = 0): Schema<readonly T[]> =>
  (value, path) =>
    Array.isArray(value) && value.length >= min && value.length <= max
      ? Array.from(value, (element, index) => item(element, `${path}[${index}]`))
      : fail(`a list of ${min} to ${max} items`, path)

type Fields = Readonly<Record<string, Schema<unknown>>>
type InferFields<F extends Fields> = { readonly [Name in keyof F]: Infer<F[Name]> }

/** Returns an own property of an object, without calling a getter. */
function getOwnField(value: unknown, name: string, path: string): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return fail('an object', path)
  return Object.getOwnPropertyDescriptor(value, name)?.value
}

/** An object with all of `fields` and any of `optionalFields`. Other fields are dropped from the copy. */
export function record<F extends Fields>(fields: F): Schema<InferFields<F>>
export function record<F extends Fields, G extends Fields>(
  fields: F,
  optionalFields: G,
): Schema<InferFields<F> & Partial<InferFields<G>>>

export function record(fields: Fields, optionalFields: Fields = {}): Schema<unknown> {
  const required = Object.entries(fields)
  const optionals = Object.entries(optionalFields)

  return (value, path) => {
    const present = [...required, ...optionals.filter(([name]) => getOwnField(value, name, path) !== undefined)]
    return Object.fromEntries(
      present.map(([name, schema]) => [name, schema(getOwnField(value, name, path), `${path}.${name}`)]),
    )
  }
}

/** A discriminated union: the string in the field `tag` selects the schema in `kinds`. */
export const tagged =
  <Kinds extends Fields>(tag: string, kinds: Kinds): Schema<Infer<Kinds[keyof Kinds]>> =>
  (value, path) => {
    const kind = oneOf(...Object.keys(kinds))(getOwnField(value, tag, path), `${path}.${tag}`)
    return kinds[kind]?.(value, path) as Infer<Kinds[keyof Kinds]>
  }
