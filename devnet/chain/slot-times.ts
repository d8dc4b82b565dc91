// The local chain does not share the operators' slot clock, so that a bug in theirs shows.

/** From this slot on, slots last so many milliseconds. */
type SlotLength = { readonly slot: number; readonly ms: number }

/** When slots begin. `lengths` rise by slot, and the first one is of slot 0. */
export type SlotTimes = { readonly genesisMs: number; readonly lengths: readonly SlotLength[] }

/** Returns the start of a slot in unix milliseconds. Takes fractions too. */
export function getSlotStartMs({ genesisMs, lengths }: SlotTimes, slot: number): number {
  const passed = lengths.map(
    (length, index) => Math.max(0, Math.min(slot, lengths[index + 1]?.slot ?? slot) - length.slot) * length.ms,
  )
  return passed.reduce((sum, ms) => sum + ms, genesisMs)
}

/** Returns the slot of a time in unix milliseconds; 0 before genesis. */
export function getSlotAt(times: SlotTimes, timeMs: number): number {
  const length = times.lengths.findLast(({ slot }) => getSlotStartMs(times, slot) <= timeMs)
  return length === undefined ? 0 : length.slot + Math.floor((timeMs - getSlotStartMs(times, length.slot)) / length.ms)
}
