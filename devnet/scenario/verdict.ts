import type { DutyCounts, Tally } from './watch/duty-watch.ts'
import type { MachineWatch } from './watch/machine.ts'

/**
 * If the machine lost more than this fraction of a slot to other work, a missed duty says nothing about the operators.
 */
const MAX_LOST_FRACTION = 0.4
/** A duty also depends on the slots before it, whose work may be left over, and on the slot that includes it. */
const SLOTS_BEFORE = 2
const SLOTS_AFTER = 1

/** For each duty type: the percentage that blocks must include, and how many duties are enough to judge. */
const RULES = [
  { duty: 'attestations', name: 'attestations', percent: 95, enough: 40 },
  { duty: 'proposals', name: 'proposals', percent: 80, enough: 5 },
  // Only the very next block can include sync messages, and only if the block that they sign came in time.
  { duty: 'syncMessages', name: 'sync messages', percent: 50, enough: 20 },
] as const

type Duties = Pick<DutyCounts, (typeof RULES)[number]['duty']>

/**
 * Messages about the rules that are violated (`broken`), and about those that need more duties to be judged (`open`).
 */
export type Verdict = { readonly broken: readonly string[]; readonly open: readonly string[] }

/**
 * Returns whether a story has to continue until it can judge all rules. Only a strict one does, and only while no rule
 * is broken.
 */
export const needsLargerSample = ({ broken, open }: Verdict, isStrict: boolean): boolean =>
  isStrict && broken.length === 0 && open.length > 0

/** Returns whether the machine was busy with other work around a slot. `getSlotStartMs` returns Unix ms. */
export function wasMachineBusy(
  machine: Pick<MachineWatch, 'lostFractionBetween'>,
  getSlotStartMs: (slot: number) => number,
  slot: number,
): boolean {
  const around = Array.from({ length: SLOTS_BEFORE + 1 + SLOTS_AFTER }, (_, at) => slot - SLOTS_BEFORE + at)
  return around.some(
    (nearby) => machine.lostFractionBetween(getSlotStartMs(nearby), getSlotStartMs(nearby + 1)) > MAX_LOST_FRACTION,
  )
}

/**
 * Judges duties. If too few of all were included, only the slots in which the machine kept up
 * count, with their successes and their misses (docs/developers.md).
 */
export function judgeDuties({ all, keptUp }: { readonly all: Duties; readonly keptUp: Duties }): Verdict {
  const broken: string[] = []
  const open: string[] = []

  for (const { duty, name, percent, enough } of RULES) {
    const meetsTarget = ({ due, included }: Tally): boolean => included * 100 >= due * percent
    const { due, included } = keptUp[duty]
    if (meetsTarget(all[duty]) || (meetsTarget(keptUp[duty]) && due >= enough)) continue

    // One miss among a few duties is too small a sample to fail on. The verdict waits for up to twice `enough` duties,
    // unless those could not make up for the misses.
    const sample = Math.max(due, 2 * enough)
    if (!meetsTarget({ due: sample, included: sample - (due - included) }))
      broken.push(`at least ${percent}% of the ${name} included, got ${included} of ${due}`)
    else open.push(`${name} ${included} of ${due}`)
  }

  return { broken, open }
}
