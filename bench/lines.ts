import { attest } from '../test/operator/simulation/lines/attesting.ts'
import { DUE_MS, type Fork, SIZE, SLOT_MS } from '../test/operator/simulation/lines/cluster.ts'
import { GOOD_LINES, HOME_LINES } from '../test/operator/simulation/lines/internet.ts'
import { LIARS, LIES, type Lie, type Proposing, partOfBestBids, propose } from '../test/operator/simulation/lines/proposing.ts'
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

const ROWS: readonly Row[] = [
  attestations('', 200, { fork: 'gloas' }),
  attestations('', 4, { fork: 'fulu' }),
  attestations(', each block at the last moment', 6, { fork: 'gloas', late: 1 }),
  ...FORKS.flatMap((fork) =>
    (['bids', 'no bids'] as const).map((builders) => blocks('', fork === 'gloas' ? 5 : 3, { fork, builders, lines: HOME_LINES })),
  ),
  blocks('', 5, { fork: 'gloas', builders: 'equal bids', lines: HOME_LINES }),
  blocks('', 3, { fork: 'fulu', builders: 'silent relay', lines: HOME_LINES }),
  blocks(', good lines', 30, { fork: 'gloas', builders: 'bids', lines: GOOD_LINES }),
]

/** Returns a sentence about the duties that failed, with the seeds that have them. */
function failuresOf({ what, dueMs }: Row, lives: readonly (readonly number[])[]): string {
  const times = lives.flat()
  const failed = times.filter((ms) => ms >= dueMs).length
  const never = times.filter((ms) => ms >= SLOT_MS).length
  const bound = (100 * upperBound(failed, times.length)).toFixed(3)
  const seeds = lives.flatMap((life, at) => (life.some((ms) => ms >= dueMs) ? [at + 1] : []))
  const where = failed > 0 ? ` (seeds ${seeds.join(', ')})` : ''
  return `${what}: ${failed} of ${times.length} after ${dueMs} ms${where}, ${never} of them never; below ${bound} % with 95 % confidence`
}

/** When a cluster publishes its duties. The clock is simulated, so the machine does not matter. */
async function benchRow(row: Row): Promise<BenchResult> {
  const lives: (readonly number[])[] = []
  for (let seed = 1; seed <= row.lives; seed++) lives.push(await row.live(seed))
  const times = lives.flat().map((ms) => Math.min(ms, SLOT_MS))
  const title = `A cluster of ${SIZE}: the slot's beginning → published`
  return { name: 'lines', title, figures: [figure(row.what, times)], notes: [failuresOf(row, lives)] }
}

/** Has a run for each row, so that each row is printed when it is done. */
export const LINES_RUNS = ROWS.map((row) => () => benchRow(row))

const ALL_LIES = Object.keys(LIES) as Lie[]
const isEqual = (lie: Lie): boolean => lie.startsWith('an equal bid')

/** What liars offer against the bids of honest members. */
const LIES_AGAINST: readonly (readonly [Proposing['builders'], readonly Lie[]])[] = [
  ['bids', ALL_LIES.filter((lie) => !isEqual(lie))],
  ['equal bids', ['a poor bid', ...ALL_LIES.filter(isEqual)]],
  ['one fast relay', ['a poor bid']],
  ['one relay', ['a poor bid']],
]

/** What five liars cost a cluster on home lines. Nobody is down: they have all seats to spare. */
async function benchLies(builders: Proposing['builders'], lies: readonly Lie[]): Promise<BenchResult> {
  const [slots, lines] = [SLOTS_WITH_LIARS, { ...HOME_LINES, down: 0 }]
  const notes = []
  for (const lie of lies) {
    // From Gloas on bids come by gossip, and nobody has a relay.
    for (const fork of builders.endsWith('relay') ? (['fulu'] as const) : FORKS) {
      const outcomes = await propose({ slots, fork, lines, builders, liars: { members: LIARS, lie } })
      const part = (100 * partOfBestBids(outcomes, fork)).toFixed(1)
      notes.push(`${NAMES[fork]}, five members offer ${lie}: the pool gets ${part} % of the best bids`)
    }
  }
  return { name: 'bids', title: `A cluster of ${SIZE} whose honest members have ${builders}, in ${slots} slots`, figures: [], notes }
}

/** Has a run for each kind of bids that honest members have. */
export const BIDS_RUNS = LIES_AGAINST.map(
  ([builders, lies]) =>
    () =>
      benchLies(builders, lies),
)
