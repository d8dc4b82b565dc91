// Decodes what the contracts return and log, for the page, the commands and the operator. Only the signer has a
// decoder of its own, because it loads no ethers (docs/decisions/0060-signer-process.md).
import type { Interface, ParamType } from 'ethers'

const PRINTABLE_ASCII = /^[ -~]*$/

/**
 * Decodes the return data of a call: its only value, or a struct of them if it has several.
 * @throws The error of ethers if the data does not match the ABI. Its code is BAD_DATA.
 */
export function decodeResult(abi: Interface, method: string, data: string): unknown {
  const values = abi.decodeFunctionResult(method, data)
  const outputs = abi.getFunction(method)?.outputs ?? []
  const [first] = outputs
  return outputs.length === 1 && first !== undefined ? readValue(values, 0, first) : toStruct(values, outputs)
}

/**
 * Decodes the values of a log, as a struct.
 * @throws The error of ethers if the log is of another event, or is malformed.
 */
export function decodeLog(
  abi: Interface,
  event: string,
  { data, topics }: { readonly data: string; readonly topics: readonly string[] },
): unknown {
  return toStruct(abi.decodeEventLog(event, data, topics), abi.getEvent(event)?.inputs ?? [])
}

function readValue(values: readonly unknown[], index: number, type: ParamType): unknown {
  if (type.type === 'string') return readString(values, index)

  const value = values[index]
  if (type.isTuple()) return toStruct(value as readonly unknown[], type.components)
  if (!type.isArray()) return value

  const items = value as readonly unknown[]
  return Array.from({ length: items.length }, (_, at) => readValue(items, at, type.arrayChildren))
}

/** Returns a plain object with the fields by name. Like TypeChain's types, it can be read by position too. */
function toStruct(values: readonly unknown[], types: readonly ParamType[]): object {
  const fields = types.map((type, index) => readValue(values, index, type))
  const struct = Object.fromEntries(types.map(({ name }, index) => [name || index, fields[index]]))
  for (const [index, value] of fields.entries()) Object.defineProperty(struct, index, { value })
  return Object.defineProperty(struct, Symbol.iterator, { value: () => fields.values() })
}

/**
 * Reads a string, or returns an empty one unless it is printable ASCII, as all honest ones are. Any producer can put
 * any bytes into its peer address. Invalid UTF-8, on which ethers throws, would make the whole list of producers
 * unreadable, and escape sequences or bidirectional controls could forge text in a terminal or on the page.
 */
function readString(values: readonly unknown[], index: number): string {
  try {
    const text = String(values[index])
    return PRINTABLE_ASCII.test(text) ? text : ''
  } catch {
    return ''
  }
}
