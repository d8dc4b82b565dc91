import { hash } from 'node:crypto'
import { runSearch } from '#test/support/simulation/ceremony/run.ts'
import { SLOT_MS as SHORT_SLOT_MS } from '#test/support/simulation/keygen/chain.ts'
import { SIZE, SLOT_MS } from '#test/support/simulation/lines/cluster.ts'
import { HOME_LINKS, Internet } from '#test/support/simulation/lines/internet.ts'
import type { NetworkFactory } from '#test/support/simulation/network.ts'
import { type BenchResult, figure } from './support/figures.ts'

const SEED = 1
/** The simulated chain has short slots. So the lines' clock runs faster, and sees slots of 12 s. */
const FASTER = SLOT_MS / SHORT_SLOT_MS
/** Ceremonies wait for members that are down, so nobody is. */
const LINES = { ...HOME_LINKS, down: 0 }

type Sample = { readonly ms: number; readonly bytes: readonly number[] }

/**
 * Runs a ceremony on home lines. Returns the time from its first message until the last new one
 * has arrived, and what each member has sent until the result is on the chain.
 */
async function measure(
  size: number,
  run: (createNetwork: NetworkFactory) => Promise<{ readonly violations: readonly string[] }>,
): Promise<Sample> {
  let first = Number.POSITIVE_INFINITY
  let last = 0
  let internet: Internet | undefined
  const { violations } = await run((short, random) => {
    const scheduler = {
      get now() {
        return short.now * FASTER
      },
      at: (time: number, event: () => void) => short.at(time / FASTER, event),
      quietlyAt: (time: number, event: () => void) => short.quietlyAt(time / FASTER, event),
    }
    const lines = new Internet({ scheduler, random, links: LINES, size })
    internet = lines

    const received = new Set<string>()

    function note(bytes: Uint8Array): void {
      const content = hash('sha256', bytes)
      first = Math.min(first, scheduler.now)
      if (!received.has(content)) last = scheduler.now
      received.add(content)
    }

    return {
      port(self, isAlive) {
        const port = lines.port(self, isAlive)
        return {
          ...port,
          onMessage: (channel, handler) =>
            port.onMessage(channel, (from, bytes) => {
              note(bytes)
              handler(from, bytes)
            }),
        }
      },
    }
  })
  if (violations.length > 0) throw new Error(`expected a ceremony that ends well, got: ${violations.join('; ')}`)
  return { ms: last - first, bytes: internet?.bytes ?? [] }
}

/** Nobody is Byzantine, and all start at once. */
const QUIET = { byzantine: 0, mutations: 0, spread: 0 }

const generate = (seed: number): Promise<Sample> =>
  measure(SIZE, (createNetwork) => runSearch({ seed, change: { ...QUIET, ceremony: 'key generation' }, createNetwork }))

/** No member of the present cluster is in the next one, as is usual among many producers. */
const rotate = (seed: number): Promise<Sample> =>
  measure(2 * SIZE, (createNetwork) => runSearch({ seed, change: { ...QUIET, ceremony: 'disjoint' }, createNetwork }))

/** Measures time and bytes of both ceremonies on home lines, with real cryptography. */
export async function benchCeremonies(): Promise<BenchResult> {
  const figures = []

  for (const [name, run] of Object.entries({ 'key generation': generate, rotation: rotate })) {
    const { ms, bytes } = await run(SEED)
    const megabytes = bytes.map((sent) => sent / 1e6)
    figures.push(
      figure(`${name}: first message → result signed by all`, [ms]),
      figure(`${name}: sent by a member`, megabytes, 'MB'),
    )
  }

  return { name: 'ceremonies', title: `Ceremonies of clusters of ${SIZE} on home lines`, figures, notes: [] }
}
