import type { Random } from '#test/support/simulation/random.ts'

/** Edge cases: the limits of integer types, and absurd lengths. */
const EDGES = [0, 1, 0x7f, 0x80, 0xff, 0xffff, 0x7fffffff, 0x80000000, 0xffffffff]

/** Returns bytes that differ a little from a message: changed, cut, longer, or joined with another one. */
export function mutate(random: Random, message: Uint8Array, others: readonly Uint8Array[]): Uint8Array {
  let bytes = Buffer.from(message)
  for (let changes = random.int(1, 4); changes > 0; changes--) bytes = change(random, bytes, random.pick(others))
  return bytes
}

function change(random: Random, bytes: Buffer, other: Uint8Array): Buffer<ArrayBuffer> {
  const at = random.int(0, bytes.length)

  switch (random.int(0, 6)) {
    case 0:
      return Buffer.from(bytes.subarray(0, at))
    case 1:
      return Buffer.concat([bytes, Buffer.alloc(random.int(1, 200), random.int(0, 255))])
    case 2:
      return Buffer.concat([bytes.subarray(0, at), other.subarray(random.int(0, other.length))])
    case 3:
      return Buffer.concat([bytes.subarray(0, at), bytes.subarray(random.int(0, at))])

    case 4: {
      // Most faults of decoders come from a length or a count.
      const edge = Buffer.alloc(4)
      edge.writeUInt32BE(random.pick(EDGES))
      return Buffer.concat([bytes.subarray(0, at), edge, bytes.subarray(at + 4)])
    }

    default: {
      const changed = Buffer.from(bytes)
      if (changed.length > 0) changed[Math.min(at, changed.length - 1)] = random.int(0, 255)
      return changed
    }
  }
}

const ODD = [
  null,
  true,
  '',
  '0x',
  '0x0',
  '-1',
  '1e9',
  'NaN',
  '18446744073709551615',
  '18446744073709551616',
  2 ** 53,
  -1,
  0.5,
  [],
  {},
]

/** Returns a JSON value in which one or two parts are missing, invalid or repeated. */
export function mutateJson(random: Random, answer: unknown): unknown {
  const fields: (readonly [Record<string, unknown>, string])[] = []
  const copy: unknown = structuredClone({ answer })

  const walk = (value: unknown): void => {
    if (typeof value !== 'object' || value === null || fields.length > 5_000) return

    for (const key of Object.keys(value)) {
      fields.push([value as Record<string, unknown>, key])
      walk((value as Record<string, unknown>)[key])
    }
  }

  walk(copy)

  for (let changes = random.int(1, 2); changes > 0; changes--) {
    const [parent, key] = random.pick(fields)
    const kind = random.int(0, 3)
    if (kind === 0) delete parent[key]
    else if (kind === 1 && Array.isArray(parent[key]))
      parent[key] = Array.from({ length: random.int(0, 300) }, () => parent[key])
    else if (kind === 2 && typeof parent[key] === 'string') parent[key] = mutateText(random, parent[key])
    else parent[key] = random.pick(ODD)
  }

  return (copy as { answer: unknown }).answer
}

function mutateText(random: Random, text: string): string {
  const at = random.int(0, text.length)
  return random.pick([
    text.slice(0, at),
    text + text,
    text.slice(0, at) + random.pick(['g', '0', '-', 'é', '"']) + text.slice(at + 1),
  ])
}
