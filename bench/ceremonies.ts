import { hash } from 'node:crypto'
import type { ProducerId } from '../client/ids.ts'
import { runCeremonySeed } from '../test/operator/simulation/keygen/run.ts'
import { SIZE, SLOT_MS } from '../test/operator/simulation/lines/cluster.ts'
import { HOME_LINES, Internet } from '../test/operator/simulation/lines/internet.ts'
import type { NetworkOf } from '../test/operator/simulation/network.ts'
import { QUIET } from '../test/operator/simulation/rotation/plan.ts'
import { runRotations } from '../test/operator/simulation/rotation/run.ts'
import { SLOT_MS as SHORT_SLOT_MS } from '../test/operator/unit/keygen/support/chain.ts'
import { type BenchResult, figure } from './support/figures.ts'

const SEED = 1
/** The simulated chain has short slots. So the lines' clock runs faster, and sees slots of 12 s. */
const FASTER = SLOT_MS / SHORT_SLOT_MS
/** Ceremonies wait for members that are down, so nobody is. */
const LINES = { ...HOME_LINES, down: 0 }

type Sample = { readonly ms: number; readonly bytes: readonly number[] }

/**
 * Runs a ceremony on home lines. Returns the time from its first message until the last new one
 * has arrived, and what each member has sent until the result is final.
 */
async function measure(size: number, run: (networkOf: NetworkOf) => Promise<{ readonly violations: readonly string[] }>): Promise<Sample> {
  let [first, last] = [Number.POSITIVE_INFINITY, 0]
  let internet: Internet | undefined
  const { violations } = await run((short, random) => {
    const scheduler = {
      get now() {
        return short.now * FASTER
      },
      at: (time: number, event: () => void) => short.at(time / FASTER, event),
      quietlyAt: (time: number, event: () => void) => short.quietlyAt(time / FASTER, event),
    }
    const lines = new Internet({ scheduler, random, lines: LINES, size })
    internet = lines
    const heard = new Set<string>()
    function note(bytes: Uint8Array): void {
      const content = hash('sha256', bytes)
      first = Math.min(first, scheduler.now)
      if (!heard.has(content)) last = scheduler.now
      heard.add(content)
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

const generate = (seed: number): Promise<Sample> =>
  measure(SIZE, (networkOf) => runCeremonySeed({ seed, size: SIZE, fates: new Map(), networkOf }))

/** No member of the present cluster is in the next one, as is usual among many producers. */
function rotate(seed: number): Promise<Sample> {
  const ids = Array.from({ length: 2 * SIZE }, (_, at) => (at + 1) as ProducerId)
  const change = { ...QUIET, size: SIZE, producers: ids.length, clusters: [ids.slice(0, SIZE), ids.slice(SIZE)] }
  return measure(ids.length, async (networkOf) => {
    const { violations, completed } = await runRotations({ seed, change, networkOf })
    return { violations: completed === 1 ? violations : [...violations, 'no takeover'] }
  })
}

/** Measures time and bytes of both ceremonies on home lines, with real cryptography. */
export async function benchCeremonies(): Promise<BenchResult> {
  const figures = []
  for (const [name, run] of Object.entries({ 'key generation': generate, rotation: rotate })) {
    const { ms, bytes } = await run(SEED)
    const megabytes = bytes.map((sent) => sent / 1e6)
    figures.push(figure(`${name}: first message → result signed by all`, [ms]), figure(`${name}: sent by a member`, megabytes, 'MB'))
  }
  return { name: 'ceremonies', title: `Ceremonies of clusters of ${SIZE} on home lines`, figures, notes: [] }
}
