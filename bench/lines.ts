import { type AttestationScenario, attest } from '#test/support/simulation/lines/attesting.ts'
import { DUE_MS, SIZE, SLOT_MS } from '#test/support/simulation/lines/cluster.ts'
import { HOME_LINKS } from '#test/support/simulation/lines/internet.ts'
import { type BenchResult, figure, upperBound } from './support/figures.ts'

/** Slots of one run. Each run has the next seed, from 1. */
const SLOTS = 128

type Row = {
  readonly what: string
  readonly runs: number
  /** A duty that is published after so many milliseconds of its slot has failed. */
  readonly dueMs: number
  live(seed: number, slots: number): Promise<readonly number[]>
}

const NAMES = { fulu: 'before Gloas', gloas: 'after Gloas' } as const

/** An attestation that no aggregator has in time is hardly ever included. */
function attestations(
  what: string,
  runs: number,
  setting: Pick<AttestationScenario, 'fork'> & Partial<AttestationScenario>,
): Row {
  const live = (seed: number, slots: number) => attest({ links: HOME_LINKS, ...setting, slots, seed })
  return { what: `attestations ${NAMES[setting.fork]}${what}`, runs, dueMs: DUE_MS[setting.fork].aggregate, live }
}

/** Attackers send nothing of their own, and delay what they relay by 3 s. Beside five of them, nobody may be down. */
const TWO_ATTACKERS = { ...HOME_LINKS, slowRelays: { members: [3, 11], ms: 3_000, producerShare: 0.1 } }
const FIVE_ATTACKERS = {
  ...HOME_LINKS,
  down: 0,
  slowRelays: { members: [3, 7, 11, 12, 15], ms: 3_000, producerShare: 0.2 },
}

const ROWS: readonly Row[] = [
  attestations('', 200, { fork: 'gloas' }),
  attestations('', 4, { fork: 'fulu' }),
  attestations(', each block at the last moment', 6, { fork: 'gloas', late: 1 }),
  attestations(', two silent attackers', 4, { fork: 'gloas', links: TWO_ATTACKERS }),
  attestations(', five silent attackers, no outages', 4, { fork: 'gloas', links: FIVE_ATTACKERS }),
  attestations(', two silent attackers, one circuit', 4, { fork: 'gloas', links: TWO_ATTACKERS, hasOneCircuit: true }),
  attestations(', two silent attackers, no forwarding', 4, {
    fork: 'gloas',
    links: TWO_ATTACKERS,
    withoutForwarding: true,
  }),
]

/** Returns a sentence about the duties that failed, with the seeds that have them. */
function describeFailures({ what, dueMs }: Row, runs: readonly (readonly number[])[]): string {
  const times = runs.flat()
  const failed = times.filter((ms) => ms >= dueMs).length
  const never = times.filter((ms) => ms >= SLOT_MS).length
  const bound = (100 * upperBound(failed, times.length)).toFixed(3)
  const seeds = runs.flatMap((run, at) => (run.some((ms) => ms >= dueMs) ? [at + 1] : []))
  const where = failed > 0 ? ` (seeds ${seeds.join(', ')})` : ''
  return `${what}: ${failed} of ${times.length} after ${dueMs} ms${where}, ${never} of them never; below ${bound}% with 95% confidence`
}

/** When a cluster publishes its attestations. The clock is simulated, so the machine does not matter. */
async function benchRow(row: Row, slots: number): Promise<BenchResult> {
  const runs: (readonly number[])[] = []
  for (let seed = 1; seed <= row.runs; seed++) runs.push(await row.live(seed, slots))

  const times = runs.flat().map((ms) => Math.min(ms, SLOT_MS))
  const title = `A cluster of ${SIZE}: the slot's beginning → published`
  return { name: 'lines', title, figures: [figure(row.what, times)], notes: [describeFailures(row, runs)] }
}

/** Returns a run for each row. `runs` replaces each row's own number of seeds. */
export const listLineRuns = ({ runs, slots = SLOTS }: { readonly runs?: number; readonly slots?: number }) =>
  ROWS.map((row) => () => benchRow({ ...row, runs: runs ?? row.runs }, slots))
