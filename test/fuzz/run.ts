import { Random } from '#test/support/simulation/random.ts'
import type { Decoder } from './messages.ts'
import { mutate } from './mutations.ts'

/** The CPU time that decoding one message of a few KB may take. */
const MAX_MS = 250

type Fault = {
  readonly decoder: string
  readonly seed: number
  readonly bytes: Uint8Array
  readonly reason: string
}
export type Outcome = { readonly read: number; readonly refused: number; readonly faults: readonly Fault[] }

/** Feeds a decoder one mutated message for each seed. The same seed gives the same message. */
export function fuzz(decoder: Decoder, { from, to }: { readonly from: number; readonly to: number }): Outcome {
  const faults: Fault[] = []
  let read = 0

  for (let seed = from; seed < to; seed++) {
    const random = new Random(seed)
    const bytes = mutate(random, random.pick(decoder.samples), decoder.samples)
    const fault = (reason: string): void => void faults.push({ decoder: decoder.name, seed, bytes, reason })
    const begun = process.threadCpuUsage().user

    try {
      const message = decoder.decode(bytes)
      if (message === undefined) continue
      read++

      const reencoded = decoder.encode(message as never)
      if (Buffer.compare(reencoded, bytes.subarray(0, reencoded.length)) !== 0) fault('two messages mean the same')
    } catch (error) {
      if (!(error instanceof decoder.refusal)) fault(String(error))
    }

    const took = (process.threadCpuUsage().user - begun) / 1_000
    if (took > MAX_MS) fault(`took ${took.toFixed()} ms`)
  }

  return { read, refused: to - from - read, faults }
}
