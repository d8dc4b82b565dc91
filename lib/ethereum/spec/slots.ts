import type { Clock } from '#common/clock.ts'
import type { Epoch, Milliseconds } from '#common/ids.ts'
import type { ChainSpec } from '../ports/beacon.ts'

/** All that decides when a slot begins (EIP-8198). */
export type SlotSchedule = Pick<ChainSpec, 'genesisTimeMs' | 'slotsPerEpoch' | 'slotDurationMs' | 'slotChanges'>

/** A run of slots of one length: its first slot, and the time at which that slot starts. */
type Era = { readonly slot: number; readonly time: number; readonly slotMs: number }

/** Returns the last era that has begun, or the one of genesis. */
function findCurrentEra(schedule: SlotSchedule, hasBegun: (era: Era) => boolean): Era {
  let era: Era = { slot: 0, time: schedule.genesisTimeMs, slotMs: schedule.slotDurationMs }

  for (const { epoch, slotMs } of schedule.slotChanges ?? []) {
    const slot = epoch * schedule.slotsPerEpoch
    const next = { slot, time: era.time + (slot - era.slot) * era.slotMs, slotMs }
    if (!hasBegun(next)) break
    era = next
  }

  return era
}

/** Returns the time at which a slot starts. Takes fractions too: 7.5 is the middle of slot 7. */
export function getSlotStartTime(schedule: SlotSchedule, slot: number): Milliseconds {
  const era = findCurrentEra(schedule, (candidate) => candidate.slot <= slot)
  return (era.time + (slot - era.slot) * era.slotMs) as Milliseconds
}

/** Returns the time at which an epoch starts. */
export const getEpochStartTime = (schedule: SlotSchedule, epoch: number): Milliseconds =>
  getSlotStartTime(schedule, epoch * schedule.slotsPerEpoch)

/** Returns the slot of a time in milliseconds. Below 0 before genesis. */
export function getSlotAt(schedule: SlotSchedule, timeMs: number): number {
  const era = findCurrentEra(schedule, (candidate) => candidate.time <= timeMs)
  return era.slot + Math.floor((timeMs - era.time) / era.slotMs)
}

/** Returns the epoch of a time in milliseconds. Below 0 before genesis. */
export const getEpochAt = (schedule: SlotSchedule, timeMs: number): Epoch =>
  Math.floor(getSlotAt(schedule, timeMs) / schedule.slotsPerEpoch) as Epoch

/**
 * Returns the finalized epoch, given the slot of the execution client's `finalized` block. All blocks before the
 * returned epoch are final.
 *
 * The result is the epoch of `finalizedSlot + 1`, because that block usually lies in the last slot before the finalized
 * epoch. From Gloas on, a checkpoint finalizes only the payload before its own (consensus specs, gloas/fork-choice.md,
 * `notify_forkchoice_updated`). Before Gloas the same happens if an epoch's first slot is empty.
 *
 * If that last slot has no payload, the result is one too low. The error is safe, because it only makes callers wait
 * longer: key generations and resharings are delayed, and so are the next epoch's signatures of a cluster member that
 * has signed the result of a resharing.
 */
export const computeFinalizedEpoch = (
  { slotsPerEpoch }: Pick<SlotSchedule, 'slotsPerEpoch'>,
  finalizedSlot: number,
): Epoch => Math.max(0, Math.floor((finalizedSlot + 1) / slotsPerEpoch)) as Epoch

/** `computeFinalizedEpoch` for the timestamp of the finalized execution block, in seconds. */
export const getFinalizedEpochAt = (schedule: SlotSchedule, finalizedTimestamp: number): Epoch =>
  computeFinalizedEpoch(schedule, getSlotAt(schedule, finalizedTimestamp * 1000))

/** Returns the slot duration in milliseconds at a point in time. */
export const getSlotDurationMs = (schedule: SlotSchedule, timeMs: number): number =>
  findCurrentEra(schedule, (candidate) => candidate.time <= timeMs).slotMs

type ClockAndSpec = { readonly clock: Pick<Clock, 'now'>; readonly beacon: { readonly spec: SlotSchedule } }

/**
 * Converts slots into milliseconds at the current slot duration. Use it for delays and timeouts. For a point in time,
 * use `getSlotStartTime`.
 */
export const slotsToMs = ({ clock, beacon }: ClockAndSpec, slots: number): number =>
  slots * getSlotDurationMs(beacon.spec, clock.now())
