// The vocabulary in which commands declare their JSON. One declaration gives the type that the command has to print,
// its table in docs/reference/commands.md, and the check of its real output in the tests.

declare const valueType: unique symbol

/** What a value looks like in JSON. */
type Form =
  | { readonly kind: 'boolean' | 'integer' | 'number' | 'string' | 'decimal string' | 'hex string' | 'address' }
  /** One of a fixed set of strings, each with its meaning. The meaning may be empty. */
  | { readonly kind: 'choice'; readonly meanings: Readonly<Record<string, string>> }
  /** `getFields` is a function, so that an object can contain itself. */
  | { readonly kind: 'object'; readonly getFields: () => Fields }
  | { readonly kind: 'array' | 'map'; readonly item: Field }
  | { readonly kind: 'either'; readonly variants: readonly Field[] }

/** The declaration of a value. `Value` is its type before it is printed, such as `bigint` for a decimal string. */
export type Field<Value = unknown> = Form & {
  /** A sentence for the reference. */
  readonly about: string
  readonly unit?: string
  readonly isNullable?: true
  readonly isOptional?: true
  readonly [valueType]?: { readonly value: Value }
}

export type Fields = Readonly<Record<string, Field>>

/** The type that a command has to pass for a declaration. */
export type ValueOf<Declared extends Field> = NonNullable<Declared[typeof valueType]>['value']

type OptionalNames<F extends Fields> = {
  [Name in keyof F]: F[Name] extends { readonly isOptional: true } ? Name : never
}[keyof F]
type ObjectOf<F extends Fields> = { readonly [Name in Exclude<keyof F, OptionalNames<F>>]: ValueOf<F[Name]> } & {
  readonly [Name in OptionalNames<F>]?: ValueOf<F[Name]> | undefined
}

type Primitive = string | number | bigint | boolean | null | undefined

/**
 * `Data` with `never` for each field, at any depth, that `Declared` lacks. The compiler reports extra fields only in an
 * object literal, so a field that is added to a library's type would otherwise be printed without a description.
 */
export type WithoutExtras<Data, Declared> = Data extends Primitive
  ? Data
  : Declared extends readonly (infer DeclaredItem)[]
    ? readonly WithoutExtras<Data extends readonly (infer Item)[] ? Item : never, DeclaredItem>[]
    : {
        readonly [Name in keyof Data]: Name extends keyof Declared
          ? WithoutExtras<Data[Name], NonNullable<Declared[Name]>>
          : never
      }

export const boolean = (about: string): Field<boolean> => ({ kind: 'boolean', about })
export const text = (about: string): Field<string> => ({ kind: 'string', about })
export const hex = (about: string): Field<string> => ({ kind: 'hex string', about })
export const address = (about: string): Field<string> => ({ kind: 'address', about })

/** A whole number that JSON holds as a number. An id or a count has no unit. */
export const integer = (about: string, unit?: string): Field<number> => ({
  kind: 'integer',
  about,
  ...(unit !== undefined && { unit }),
})
export const number = (about: string, unit: string): Field<number> => ({ kind: 'number', about, unit })
export const unixSeconds = (about: string): Field<number> => integer(about, 'seconds since 1970')
export const unixMilliseconds = (about: string): Field<number> => number(about, 'milliseconds since 1970')

/** A whole number that JSON holds as a string, because it can exceed 2^53. It may be negative. */
export const decimal = <Value extends bigint | string = bigint>(about: string, unit?: string): Field<Value> => ({
  kind: 'decimal string',
  about,
  ...(unit !== undefined && { unit }),
})
export const wei = (about: string): Field<bigint> => decimal(about, 'wei')
/** An amount of a token that is not worth one ETH each, in its smallest unit. */
export const tokens = (about: string, token: 'shares' | 'wBondETH' | 'CDT'): Field<bigint> =>
  decimal(about, `10⁻¹⁸ ${token}`)

/** One of some strings. Pass an object to give each a meaning. */
export function choice<const Value extends string>(
  about: string,
  values: readonly Value[] | Readonly<Record<Value, string>>,
): Field<Value> {
  const meanings = Array.isArray(values) ? Object.fromEntries(values.map((value) => [value, ''])) : values
  return { kind: 'choice', about, meanings }
}

export const object = <F extends Fields>(about: string, fields: F): Field<ObjectOf<F>> => ({
  kind: 'object',
  about,
  getFields: () => fields,
})

/** An object with the fields of one that contains it. The compiler cannot infer such a type, so name it. */
export const recursive = <Value>(about: string, getFields: () => Fields): Field<Value> => ({
  kind: 'object',
  about,
  getFields,
})

/** An array. It takes its description and its unit from `item`, so word that for the whole array. */
export const array = <Item extends Field>(item: Item): Field<readonly ValueOf<Item>[]> => ({
  kind: 'array',
  about: item.about,
  item,
})

/** An object whose keys vary. Word the description of `item` for the whole object, and say what the keys are. */
export const map = <Item extends Field>(item: Item): Field<Readonly<Record<string, ValueOf<Item> | undefined>>> => ({
  kind: 'map',
  about: item.about,
  item,
})

/** A whole output that has one of several forms. The description of each says when. */
export const either = <Variants extends readonly Field[]>(...variants: Variants): Field<ValueOf<Variants[number]>> => ({
  kind: 'either',
  about: '',
  variants,
})

export const nullable = <Value>(field: Field<Value>): Field<Value | null> => ({ ...field, isNullable: true })

/** A field that may be absent. Apply it last, around `nullable`. */
export const optional = <Value>(field: Field<Value>): Field<Value> & { readonly isOptional: true } => ({
  ...field,
  isOptional: true,
})

/** Declares a field for each name of a list. */
export const fieldsFor = <Name extends string, Declared extends Field>(
  names: readonly Name[],
  declare: (name: Name) => Declared,
): Readonly<Record<Name, Declared>> =>
  Object.fromEntries(names.map((name) => [name, declare(name)])) as Record<Name, Declared>
