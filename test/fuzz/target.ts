import { OpenPoolsError } from '#common/errors.ts'
import { Random } from '#test/support/simulation/random.ts'
import { until } from '../support/adapters/wait.ts'
import { mutate, mutateJson } from './mutations.ts'

/** Mutates an input. In an honest attempt it changes nothing. */
export type Noise = {
  /** Is undefined in an honest attempt. */
  readonly random: Random | undefined
  /** Returns at least one byte, because a socket cannot carry less. */
  bytes(honest: Uint8Array): Buffer
  /** Mutates the values or the text. */
  json(honest: unknown): Buffer
}

/** Says what a decoder did with an input. `lost`: the input did not reach it. */
export type Verdict = 'read' | 'refused' | 'lost'
/** Registers a cleanup. */
export type After = (close: () => unknown) => void

/** A decoder that needs sockets, files or processes around it. */
export type Target = {
  readonly name: string
  /** Why the target cannot run on this machine. */
  readonly skip?: string | false
  /** Matches the stack of a known fault in a library. That one does not count. */
  readonly known?: RegExp
  /** Starts the real code. Returns a function that gives it one input, and throws for a fault. */
  open(after: After): Promise<(noise: Noise) => Promise<Verdict>>
}

export type Tally = Record<Verdict, number> & { readonly faults: string[] }

const HONEST: Noise = {
  random: undefined,
  bytes: (honest) => Buffer.from(honest),
  json: (honest) => Buffer.from(JSON.stringify(honest)),
}
const TIMEOUT_MS = 60_000
const MAX_FAULTS = 5

function createNoise(random: Random): Noise {
  const bytes = (honest: Uint8Array): Buffer => {
    const mutated = mutate(random, honest, [honest])
    return mutated.length > 0 ? Buffer.from(mutated) : bytes(honest)
  }

  const json = (honest: unknown): Buffer =>
    random.chance(0.3) ? bytes(HONEST.json(honest)) : HONEST.json(mutateJson(random, honest) ?? null)
  return { random, bytes, json }
}

/**
 * Returns `refused` for a typed error.
 * @throws Any other error.
 */
export function toVerdict(error: unknown): Verdict {
  if (error instanceof OpenPoolsError) return 'refused'
  throw error
}

/**
 * Feeds a target one mutated input for each seed until `isOver`. It must accept an honest input before and afterwards.
 */
export async function fuzzTarget(target: Target, from: number, isOver: (tally: Tally) => boolean): Promise<Tally> {
  const tally: Tally = { read: 0, refused: 0, lost: 0, faults: [] }
  const closers: (() => unknown)[] = []
  let seed = from

  const fault = (error: unknown): void => {
    if (!target.known?.test(String((error as Error).stack)))
      tally.faults.push(`input ${seed}: ${String(error).slice(0, 300)}`)
  }

  // Node reports unhandled rejections here too.
  process.on('uncaughtException', fault)

  try {
    const attempt = await target.open((close) => closers.unshift(close))
    // A busy machine can miss a time limit of the real code. So the honest input is repeated.
    const beHonest = () => until('an honest input is read', async () => (await attempt(HONEST)) === 'read', TIMEOUT_MS)
    await beHonest()

    for (; !isOver(tally) && tally.faults.length < MAX_FAULTS; seed++) {
      await attempt(createNoise(new Random(seed))).then((verdict) => tally[verdict]++, fault)
    }

    await beHonest()
  } catch (error) {
    fault(error)
  } finally {
    for (const close of closers) await close()
    process.off('uncaughtException', fault)
  }

  return tally
}
