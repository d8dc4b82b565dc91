import { attest } from '../test/operator/simulation/lines/attesting.ts'
import { DUE_MS, type Fork, SIZE, SLOT_MS } from '../test/operator/simulation/lines/cluster.ts'
import { GOOD_LINES, HOME_LINES } from '../test/operator/simulation/lines/internet.ts'
import {
  LIARS,
  LIES,
  type Lie,
  type Outcome,
  type Proposing,
  partOfBestBids,
  propose,
} from '../test/operator/simulation/lines/proposing.ts'
import { type BenchResult, figure, upperBound } from './support/figures.ts'

/** Slots of one cluster's life. Each life has the next seed, from 1. */
const SLOTS = 128
/** So each member leads first four times. */
const SLOTS_WITH_LIARS = 64

type Row = {
  readonly what: string
  readonly lives: number
  /** A duty that is published after so many milliseconds of its slot has failed. */
  readonly dueMs: number
  live(seed: number): Promise<readonly number[]>
}

const FORKS = ['fulu', 'gloas'] as const
const NAMES = { fulu: 'before Gloas', gloas: 'after Gloas' } as const

/** An attestation that no aggregator has in time is hardly ever included. */
function attestations(what: string, lives: number, setting: { readonly fork: Fork; readonly late?: number }): Row {
  const live = (seed: number) => attest({ ...setting, lines: HOME_LINES, slots: SLOTS, seed })
  return { what: `attestations ${NAMES[setting.fork]}${what}`, lives, dueMs: DUE_MS[setting.fork].aggregate, live }
}

/** A block that comes after the attestations is often dropped. */
function blocks(what: string, lives: number, setting: Omit<Proposing, 'slots'>): Row {
  const live = async (seed: number) => (await propose({ ...setting, slots: SLOTS, seed })).map(({ ms }) => ms)
  return { what: `blocks ${NAMES[setting.fork]}, ${setting.builders}${what}`, lives, dueMs: DUE_MS[setting.fork].attestation, live }
}

export const ROWS: readonly Row[] = [
  attestations('', 60, { fork: 'gloas' }),
  attestations('', 4, { fork: 'fulu' }),
  attestations(', each block at the last moment', 6, { fork: 'gloas', late: 1 }),
  ...FORKS.flatMap((fork) =>
    (['bids', 'no bids'] as const).map((builders) => blocks('', fork === 'gloas' ? 5 : 3, { fork, builders, lines: HOME_LINES })),
  ),
  ...(['unknown relay', 'silent relay'] as const).map((builders) => blocks('', 1, { fork: 'fulu', builders, lines: HOME_LINES })),
  blocks(', good lines', 30, { fork: 'gloas', builders: 'bids', lines: GOOD_LINES }),
]

/** Returns a sentence about the duties that failed. */
export function failuresOf({ what, dueMs }: Row, times: readonly number[]): string {
  const failed = times.filter((ms) => ms >= dueMs).length
  const never = times.filter((ms) => ms >= SLOT_MS).length
  const bound = (100 * upperBound(failed, times.length)).toFixed(3)
  return `${what}: ${failed} of ${times.length} after ${dueMs} ms, ${never} of them never; below ${bound} % with 95 % confidence`
}

/** When a cluster publishes its duties. The clock is simulated, so the machine does not matter. */
export async function benchLines(): Promise<BenchResult> {
  const [figures, notes] = [[], []] as [BenchResult['figures'][number][], string[]]
  for (const row of ROWS) {
    const times: number[] = []
    for (let seed = 1; seed <= row.lives; seed++) times.push(...(await row.live(seed)))
    figures.push(
      figure(
        row.what,
        times.map((ms) => Math.min(ms, SLOT_MS)),
      ),
    )
    notes.push(failuresOf(row, times))
  }
  return { name: 'lines', title: `Duties of a cluster of ${SIZE} on home lines: the slot's beginning → published`, figures, notes }
}

/** Has a cluster with liars propose. Nobody is down: the liars have taken all seats to spare. */
export function withLiars(fork: Fork, lie: Lie): Promise<readonly Outcome[]> {
  return propose({ slots: SLOTS_WITH_LIARS, fork, lines: { ...HOME_LINES, down: 0 }, builders: 'bids', liars: { members: LIARS, lie } })
}

/** What five liars cost a cluster on home lines. */
export async function benchBids(): Promise<BenchResult> {
  const notes = []
  for (const lie of Object.keys(LIES) as Lie[]) {
    for (const fork of FORKS) {
      const part = partOfBestBids(await withLiars(fork, lie), fork)
      notes.push(`${NAMES[fork]}, five members offer ${lie}: the pool gets ${(100 * part).toFixed(1)} % of the best bids`)
    }
  }
  return { name: 'bids', title: `Bids that a cluster of ${SIZE} gets, in ${SLOTS_WITH_LIARS} slots`, figures: [], notes }
}
