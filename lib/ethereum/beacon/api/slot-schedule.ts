import type { SlotChange } from '#ethereum/ports/beacon.ts'

/**
 * Every conversion between slot and time walks the schedule, so a node must not be able to make it arbitrarily long.
 */
const MAX_CHANGES = 64
const FORK_SLOT_DURATION_KEY = /^SLOT_DURATION_MS_(\w+)$/

type Entry = { readonly epoch: unknown; readonly slotMs: unknown }

/**
 * Parses the slot durations in /eth/v1/config/spec, sorted by epoch. Uses the list SLOT_DURATION_SCHEDULE (EIP-8198),
 * or else the values SLOT_DURATION_MS_<fork> of earlier drafts. Unscheduled and malformed entries are left out.
 */
export function parseSlotSchedule(spec: Readonly<Record<string, unknown>>): readonly SlotChange[] {
  const list = spec.SLOT_DURATION_SCHEDULE
  const entries: readonly Entry[] =
    Array.isArray(list) && list.length > 0
      ? list.map((entry) => ({ epoch: entry?.EPOCH, slotMs: entry?.SLOT_DURATION_MS }))
      : Object.entries(spec).flatMap(([key, slotMs]) => {
          const fork = FORK_SLOT_DURATION_KEY.exec(key)?.[1]
          return fork === undefined ? [] : [{ epoch: spec[`${fork}_FORK_EPOCH`], slotMs }]
        })
  return entries
    .map(({ epoch, slotMs }) => ({ epoch: parseInteger(epoch), slotMs: parseInteger(slotMs) }))
    .filter(({ epoch, slotMs }) => epoch >= 0 && slotMs > 0)
    .toSorted((a, b) => a.epoch - b.epoch)
    .slice(0, MAX_CHANGES)
}

/** Parses a decimal number of up to ten digits. Returns −1 for anything else, including FAR_FUTURE_EPOCH (2⁶⁴ − 1). */
function parseInteger(value: unknown): number {
  const isPlain = typeof value === 'string' || typeof value === 'number'
  return isPlain && /^\d{1,10}$/.test(String(value)) ? Number(value) : -1
}
