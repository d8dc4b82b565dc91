import { DUTY_NAMES, type DutyName } from '#client/operator/duty-names.ts'
import type { ReasonCode } from '#client/operator/missed-duties.ts'
import { BoundedMap } from '#common/bounded-map.ts'
import type { DutyMetrics, ProposedBlock } from '#operator/duties/metrics.ts'
import type { DutyType } from '#operator/duties/types.ts'
import type { IncidentLog } from './incidents.ts'

const MAX_DURATIONS = 1_000
const MAX_BLOCKS = 10
/** How many duties are remembered, so that each is counted once. Seats of one pool report a duty at about the same time. */
export const MAX_COUNTED_DUTIES = 4_096

type DutyCounts = {
  due: number
  done: number
  missed: number
  /** Duties that the canonical chain has, and duties that it will never have. */
  included: number
  notIncluded: number
}

/**
 * Returns whether a duty counts for the timings in the status. Other duties would distort them: a RANDAO reveal, for
 * example, waits for the slowest member.
 */
const isTimed = (type: DutyType): boolean => type === 'attestation' || type === 'proposal'

/** Duties since this process started. Several seats in one pool count once. Times are in milliseconds. */
export type DutySummary = {
  readonly counts: Readonly<Record<DutyName, Readonly<DutyCounts>>>
  /** How many duties were missed for each reason. */
  readonly missedBecause: Readonly<Partial<Record<ReasonCode, number>>>
  /** The time from having the duty data to the decision, the newest last. */
  readonly consensusMs: readonly number[]
  /** The time from having the duty data to the threshold signature, the newest last. */
  readonly dutyMs: readonly number[]
  /** Duties that were decided after the first round, because a leader had failed. */
  readonly roundChanges: number
  /** The latest published blocks, the newest last. Values are in wei. */
  readonly blocks: readonly (Pick<ProposedBlock, 'poolId' | 'slot' | 'valueSource' | 'builder'> & {
    readonly value: string
  })[]
}

export type DutyStatistics = { readonly observe: DutyMetrics; summary(): DutySummary }

/** Counts duties for the status, and passes incidents on. `metrics.ts` does the same for Prometheus. */
export function createDutyStatistics(incidents?: IncidentLog): DutyStatistics {
  const createCounts = (): DutyCounts => ({ due: 0, done: 0, missed: 0, included: 0, notIncluded: 0 })
  const counts = Object.fromEntries(Object.values(DUTY_NAMES).map((name) => [name, createCounts()])) as Record<
    DutyName,
    DutyCounts
  >
  const missedBecause: Partial<Record<ReasonCode, number>> = {}
  const consensusMs: number[] = []
  const dutyMs: number[] = []
  let roundChanges = 0
  let blocks: DutySummary['blocks'] = []

  /** Has a key for each event that was counted. */
  const counted = new BoundedMap<string, true>(MAX_COUNTED_DUTIES)
  const missReasons = new BoundedMap<string, ReasonCode>(MAX_COUNTED_DUTIES)

  const count = (type: DutyType, field: keyof DutyCounts, id: string): void => {
    if (!counted.has(`${id}/${field}`)) counts[DUTY_NAMES[type]][field]++
    counted.set(`${id}/${field}`, true)
  }

  const judge = (type: DutyType, verdict: 'included' | 'notIncluded', id: string): void => {
    if (!counted.has(`${id}/${verdict}`)) incidents?.dutyJudged(verdict === 'included')
    count(type, verdict, id)
  }

  const addMisses = (type: DutyType, reason: ReasonCode, change: number): void => {
    counts[DUTY_NAMES[type]].missed += change
    missedBecause[reason] = (missedBecause[reason] ?? 0) + change
  }

  const record = (durations: number[], ms: number): void => {
    durations.push(Math.round(ms * 100) / 100)
    if (durations.length > MAX_DURATIONS) durations.shift()
  }

  return {
    observe: {
      due: (type, id) => count(type, 'due', id),
      completed(type, id) {
        count(type, 'done', id)

        // A duty is done if any seat has done it.
        const reason = missReasons.get(id)
        if (reason !== undefined) addMisses(type, reason, -1)
        missReasons.delete(id)
      },
      included: (type, _distance, id) => judge(type, 'included', id),
      notIncluded: (type, id) => judge(type, 'notIncluded', id),
      missed(type, reason, id) {
        if (missReasons.has(id) || counted.has(`${id}/done`)) return
        missReasons.set(id, reason)
        addMisses(type, reason, 1)
      },
      stage(type, stage, ms) {
        if (stage === 'agree' && isTimed(type)) record(consensusMs, ms)
      },
      latency(type, ms) {
        if (isTimed(type)) record(dutyMs, ms)
      },
      decided(_type, round) {
        if (round > 1) roundChanges++
      },
      proposed({ poolId, slot, value, valueSource, builder }) {
        // Each seat in the pool reports the block, and only the leader's names the builder.
        const known = blocks.find((block) => block.slot === slot)
        const block = { ...known, poolId, slot, value: String(value), valueSource, ...(builder && { builder }) }
        blocks = [...blocks.filter((other) => other !== known), block].slice(-MAX_BLOCKS)
      },
      chainSplit: (epoch) => incidents?.chainSplit(epoch),
      doubleVoteSuspected: () => incidents?.doubleVoteSuspected(),
      messageDropped: () => {},
    },
    summary: () => ({ counts, missedBecause, consensusMs, dutyMs, roundChanges, blocks }),
  }
}
