// The findings about ceremonies, and about the deposit that follows a key generation.

import type { Blame } from '#client/operator/missed-duties.ts'
import { formatIds, formatTime } from '#common/text.ts'
import { describeLateFinality } from '../../status/stalls.ts'
import type { StallCode } from '../../status.ts'
import { getEpochMs, type PoolFacts } from '../facts.ts'
import { type Case, NOTHING, namePools, type Row } from './row.ts'

/** Late finality becomes a finding after this many epochs. */
const LATE_FINALITY_EPOCHS = 3

const STALL_BLAME: Readonly<Record<StallCode, Blame>> = {
  NO_FINALITY: 'unknown',
  NOT_DRAWN: 'cluster',
  BLOCKED: 'machine',
  MEMBERS_MISSING: 'cluster',
  NO_RESULT: 'unknown',
}

export const CEREMONY_ROWS = {
  NO_FINALITY: {
    title: 'finality is delayed',
    blame: 'unknown',
    subject: 'nodes',
    stops: NOTHING,
    meaning: 'For three epochs, the finalized block has been too old for a ceremony to finish.',
    advice: 'look at a block explorer. If the chain is finalizing, check your nodes',
    // Finality is often late for a moment.
    find: ({ view, spec, now }) =>
      view &&
      spec &&
      describeLateFinality({ view, spec, now: now - LATE_FINALITY_EPOCHS * getEpochMs(spec, now) }) &&
      describeLateFinality({ view, spec, now }),
  },
  CEREMONY_STALLED: {
    title: 'a ceremony is stalled',
    blame: 'unknown',
    subject: 'duties',
    stops: NOTHING,
    isAboutSilence: true,
    meaning: 'A key generation or rotation is overdue.',
    advice: 'keep the operator running. The clusters retry automatically',
    find: ({ pools }) => findStalledCeremonies(pools),
  },
  DEPOSIT_STALLED: {
    title: 'a deposit has too few signatures',
    blame: 'cluster',
    subject: 'cluster',
    stops: NOTHING,
    isAboutSilence: true,
    meaning: 'Too few members signed a new pool’s deposit when it was this operator’s turn to send it.',
    advice: 'keep this operator running, and ask those producers to run "openpools doctor"',
    find: ({ pools }) => findStalledDeposits(pools),
  },
} as const satisfies Readonly<Record<string, Row>>

function findStalledCeremonies({ seats }: PoolFacts): readonly Case[] {
  const cases = seats.flatMap(({ poolId, phase, stall, rotationDeadlineAt }) => {
    if (stall === null) return []

    const end =
      rotationDeadlineAt === null
        ? ''
        : `. After ${formatTime(rotationDeadlineAt)}, the pool is forced to exit and its term is not paid`
    const title = `the ${phase === 'key generation' ? phase : 'rotation'} of pool ${poolId} is stalled`
    return { title, cause: stall.reason + end, blame: STALL_BLAME[stall.code] }
  })
  // Several producers of this operator may sit in one cluster.
  return [...new Map(cases.map((found) => [found.title + found.blame, found])).values()]
}

function findStalledDeposits({ seats }: PoolFacts): Case | undefined {
  const found = seats.filter(({ deposit }) => deposit !== null && deposit.silent.length > 0)
  if (found.length === 0) return undefined

  const silent = formatIds(
    'producer',
    found.flatMap(({ deposit }) => deposit?.silent ?? []),
  )
  return { title: `too few members signed the deposit of ${namePools(found)}`, cause: `no signature from ${silent}` }
}
