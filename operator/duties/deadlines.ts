import type { Slot } from '#common/ids.ts'
import type { BeaconNode } from '#ethereum/ports/beacon.ts'
import type { SlotClock } from './time.ts'
import type { DutyType } from './types.ts'

type DueTimes = {
  /** When to attest to the head, also if the slot has no block yet. */
  readonly attestation: number
  /** When aggregates are due. */
  readonly aggregate: number
  /** When to check whether the payload has arrived: midway between its deadline and that of payload attestations. */
  readonly payload: number
}

const BASIS_POINTS = 10_000

/**
 * Returns when the duties of a slot are due, as fractions of the slot. The times come from the chain's configuration.
 * Older beacon nodes do not publish them, so the consensus specification's values are the fallback.
 */
export function getDueTimes(beacon: Pick<BeaconNode, 'spec' | 'hasSeparatePayloads'>, slot: Slot): DueTimes {
  const getFraction = (name: string, fallback: number): number => {
    const configured = Number(beacon.spec.values[name]) / BASIS_POINTS
    return configured > 0 && configured < 1 ? configured : fallback
  }

  const payload = (getFraction('PAYLOAD_DUE_BPS', 1 / 2) + getFraction('PAYLOAD_ATTESTATION_DUE_BPS', 3 / 4)) / 2
  return beacon.hasSeparatePayloads(slot)
    ? {
        attestation: getFraction('ATTESTATION_DUE_BPS_GLOAS', 1 / 4),
        aggregate: getFraction('AGGREGATE_DUE_BPS_GLOAS', 1 / 2),
        payload,
      }
    : {
        attestation: getFraction('ATTESTATION_DUE_BPS', 1 / 3),
        aggregate: getFraction('AGGREGATE_DUE_BPS', 2 / 3),
        payload,
      }
}

/**
 * Returns the timeout of QBFT's first round in milliseconds: a sixth of a slot, but at most 2 s. If slots are shorter
 * than 8 s, it is an eighth of a slot.
 */
export const getFirstRoundMs = (slotMs: number): number =>
  slotMs < 8_000 ? slotMs / 8 : Math.min(2_000, Math.round(slotMs / 6))

/**
 * Aggregators are selected this many slots before the attestation, so that their beacon nodes can find subnet peers.
 */
export const SELECTION_LOOKAHEAD_SLOTS = 3

/**
 * Returns whether an honest member could be working on this duty now, allowing for a clock that is one slot ahead.
 * Messages about other slots are dropped.
 */
export function isCurrent(type: DutyType, slot: Slot, time: Pick<SlotClock, 'now' | 'slotsPerEpoch'>): boolean {
  const now = time.now()

  switch (type) {
    case 'randao':
    case 'preferences':
      return slot >= now && slot < now + 2 * time.slotsPerEpoch
    case 'proposal':
    case 'payload':
    case 'payload-attestation':
    case 'sync-message':
    case 'sync-selection':
    case 'sync-contribution':
    case 'aggregate':
      return slot >= now - 1 && slot <= now + 1
    case 'attestation':
      return slot >= now - time.slotsPerEpoch && slot <= now + 1
    case 'selection':
      return slot >= now - 1 && slot <= now + 1 + SELECTION_LOOKAHEAD_SLOTS
  }
}
