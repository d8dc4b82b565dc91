// The findings about check-ins.

import { formatRoughDuration, formatTime } from '#common/text.ts'
import type { Facts } from '../facts.ts'
import { type Case, NOTHING, type Row, seeRunbook } from './row.ts'

/** A new operator gets this long for its first check-in. */
const FIRST_CHECK_IN_MS = 30 * 60_000
/** On mainnet, a check-in is due after 7 days, old after 9, and valid for 28. */
const OLD_CHECK_IN_FRACTION = 9 / 28

export const CHECK_IN_ROWS = {
  HIGH_PENALTIES: {
    title: 'a producer cannot check in',
    blame: 'machine',
    subject: 'check-in',
    stops: NOTHING,
    meaning: 'A producer’s own penalties exceed half a bond, so the contract rejects its check-ins.',
    advice: 'pay the penalties with "openpools add-bond"',
    find: ({ producers }) =>
      producers
        .filter(({ hasHighPenalties }) => hasHighPenalties)
        .map(({ self }) => `producer ${self}’s penalties exceed half a bond`),
  },
  CHECK_IN_OLD: {
    title: 'the check-in is old',
    blame: 'unknown',
    subject: 'check-in',
    stops: NOTHING,
    meaning: 'A producer has not checked in for nine days, or never. After 77 days, anyone can expel it.',
    advice: `find out what blocks the check-in, or the producer can be expelled. ${seeRunbook('The check-in is old')}`,
    find: findOldCheckIns,
  },
} as const satisfies Readonly<Record<string, Row>>

function findOldCheckIns({ view, ownProducerIds = [], checkInValidityMs, runningMs, now }: Facts) {
  if (checkInValidityMs === undefined) return []

  return ownProducerIds.flatMap((producerId): readonly Case[] => {
    const producer = view?.head.producers.get(producerId)
    if (producer === undefined || producer.left !== undefined) return []
    if (producer.checkedIn === undefined)
      return runningMs < FIRST_CHECK_IN_MS ? [] : [`producer ${producerId} has never checked in, so it cannot be drawn`]

    const ageMs = now - producer.checkedIn * 1_000
    if (ageMs <= checkInValidityMs * OLD_CHECK_IN_FRACTION) return []

    const until = producer.eligible.until * 1_000
    const draws = until <= now ? 'can no longer be drawn' : `is not drawn after ${formatTime(until)}`
    return [`producer ${producerId} last checked in ${formatRoughDuration(ageMs / 1_000)} ago, and ${draws}`]
  })
}
