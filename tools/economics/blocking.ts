import { ENTRY_QUEUE_DAYS, EXIT_DAYS } from '#client/economics/assumptions.ts'
import { MISSED_PENALTY, type ModelNetwork } from '#client/economics/network.ts'
import { computeOdds, toNumber } from './capture.ts'

/** Parts of all rewards that pools lose, before any penalty. */
export interface Harm {
  /** The owner refuses each key that it can. The pool works until its deadline, and exits. */
  readonly byVetoes: number
  /** The owner takes each such key, idles for the term and the deadline, and has the pool exit. */
  readonly byIdling: number
}

/** Returns what an owner of `share` of all producers destroys with the clusters that it blocks. */
export function computeHarm({ clusterSize, termDays, deadlineDays }: ModelNetwork, share: number): Harm {
  const blocked = toNumber(computeOdds(clusterSize, share).blocked)
  const away = EXIT_DAYS + ENTRY_QUEUE_DAYS
  const idle = termDays + deadlineDays
  const served = (1 - blocked) * termDays
  return {
    byVetoes: (blocked * away) / (served + blocked * (deadlineDays + away)),
    byIdling: (blocked * (idle * (1 + MISSED_PENALTY) + away)) / (served + blocked * (idle + away)),
  }
}
