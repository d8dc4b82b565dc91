import type { Epoch, Milliseconds, Slot } from '#common/ids.ts'
import type { BeaconNode, ChainSpec, SlotChange } from '../ports/beacon.ts'
import { getEpochStartTime, type SlotSchedule } from './slots.ts'

/** The forks that this release supports. */
const KNOWN_FORKS: ReadonlySet<string> = new Set([
  'ALTAIR',
  'BELLATRIX',
  'CAPELLA',
  'DENEB',
  'ELECTRA',
  'FULU',
  'GLOAS',
])
/** The epoch of an unscheduled fork: FAR_FUTURE_EPOCH. */
const NEVER = String(2n ** 64n - 1n)

export type UnknownFork = { readonly name: string; readonly at: Milliseconds }

/**
 * Returns the first fork of a schedule that this release does not know, with its time. Undefined if
 * there is none.
 */
export function findUnknownFork(spec: SlotSchedule & Pick<ChainSpec, 'values'>): UnknownFork | undefined {
  const forks = Object.entries(spec.values).flatMap(([key, epoch]) => {
    const name = /^([A-Z]+)_FORK_EPOCH$/.exec(key)?.[1]
    if (name === undefined || KNOWN_FORKS.has(name) || epoch === NEVER || !/^\d+$/.test(epoch)) return []
    return [{ name: name.toLowerCase(), at: getEpochStartTime(spec, Number(epoch)) }]
  })
  return forks.toSorted((a, b) => a.at - b.at)[0]
}

/**
 * Returns the schedule of slot durations that most beacon nodes report. In a tie, the schedule with more entries wins,
 * since it comes from the more recently upgraded node. If that is a tie too, the first in `schedules` wins.
 */
export function chooseSlotChanges(schedules: readonly (readonly SlotChange[])[]): readonly SlotChange[] {
  const countVotes = (changes: readonly SlotChange[]): number =>
    schedules.filter((schedule) => JSON.stringify(schedule) === JSON.stringify(changes)).length
  return schedules.toSorted((a, b) => countVotes(b) - countVotes(a) || b.length - a.length)[0] ?? []
}

/**
 * Returns whether the proposers of an epoch are fixed an epoch ahead, as its attesters are. That
 * holds after the first epoch of Fulu (EIP-7917).
 */
export function hasProposerLookahead(beacon: Pick<BeaconNode, 'spec' | 'hasSeparatePayloads'>, epoch: Epoch): boolean {
  const { values, slotsPerEpoch } = beacon.spec
  return epoch > Number(values.FULU_FORK_EPOCH) || beacon.hasSeparatePayloads((epoch * slotsPerEpoch) as Slot)
}
