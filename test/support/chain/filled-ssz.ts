import { BitArray, SerializedList, type Type } from '@chainsafe/ssz'

/** The length of every list. An empty list would have the same root whatever the type of its entries. */
const LIST_LENGTH = 3

/** The properties by which SSZ types differ. */
type Shape = Type<unknown> & {
  readonly fields?: Readonly<Record<string, Shape>>
  readonly elementType?: Shape
  readonly limit?: number
}

/**
 * Returns a value of an SSZ type in which each list has entries, and neighboring numbers and bytes differ. It follows
 * the type, so it also fills the fields that a new fork adds. The value need not be valid on any chain.
 */
export function createFilled<Value>(type: Type<Value>): Value {
  let counter = 0
  const next = (): number => 1 + (counter++ % 251)

  function fill(shape: Shape): unknown {
    const { fields, elementType, limit = LIST_LENGTH } = shape
    if (fields !== undefined)
      return Object.fromEntries(Object.entries(fields).map(([name, field]) => [name, fill(field)]))

    const empty = shape.defaultValue()
    if (typeof empty === 'number') return next()
    if (typeof empty === 'bigint') return BigInt(next())
    if (typeof empty === 'boolean') return next() % 2 === 0
    if (empty instanceof BitArray) return BitArray.fromSingleBit(empty.bitLen || LIST_LENGTH, 0)
    if (empty instanceof Uint8Array) return Uint8Array.from({ length: empty.length || LIST_LENGTH }, next)
    if (elementType === undefined) throw new Error(`cannot fill the SSZ type ${shape.typeName}`)

    const length = (empty as readonly unknown[]).length || Math.min(limit, LIST_LENGTH)
    const entries = Array.from({ length }, () => fill(elementType))
    return empty instanceof SerializedList ? SerializedList.fromArray(entries as Uint8Array[]) : entries
  }

  return fill(type) as Value
}
