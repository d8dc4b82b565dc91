// Encodes requests and responses as JSON. Values that JSON lacks (undefined, bigint, bytes, Map) become objects that
// are tagged with the key "$".

type Tagged =
  | { readonly $: 'none' }
  | { readonly $: 'integer' | 'bytes'; readonly is: string }
  | { readonly $: 'map'; readonly is: unknown[] }

/** 78 digits are enough for 256 bits. Parsing a bigint of millions of digits would take minutes. */
const INTEGER = /^-?\d{1,78}$/

function toTagged(value: unknown): Tagged | undefined {
  if (value === undefined) return { $: 'none' }
  if (typeof value === 'bigint') return { $: 'integer', is: String(value) }
  if (value instanceof Uint8Array) return { $: 'bytes', is: Buffer.from(value).toString('base64') }
  if (value instanceof Map) return { $: 'map', is: [...value] }
  return undefined
}

/** Encodes a value as one line of JSON. */
export function encodeLine(value: unknown): string {
  return JSON.stringify(value, function (this: Record<string, unknown>, key, plain: unknown) {
    // Use `this[key]`: `plain` has been through `toJSON`, which turns a Buffer into an array.
    return toTagged(this[key]) ?? plain
  })
}

/**
 * Decodes what `encodeLine` has written.
 * @throws SyntaxError or TypeError for anything else.
 */
export function decodeLine(text: string): unknown {
  return JSON.parse(text, (_, value: unknown) => {
    if (typeof value !== 'object' || value === null || !('$' in value)) return value

    const tagged = value as Tagged
    if (tagged.$ === 'map') return new Map(tagged.is as [unknown, unknown][])
    if (tagged.$ === 'none') return undefined
    // Given an object like `{ length: 1e9 }`, `Buffer.from` would allocate that many bytes.
    if (typeof tagged.is !== 'string') throw new SyntaxError('the content of a marked value is not a string')
    if (tagged.$ === 'bytes') return new Uint8Array(Buffer.from(tagged.is, 'base64'))
    if (tagged.$ === 'integer' && INTEGER.test(tagged.is)) return BigInt(tagged.is)
    throw new SyntaxError('a marked value is not bytes, an integer of at most 78 digits, a map or undefined')
  })
}
