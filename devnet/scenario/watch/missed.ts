import type { OperatorStatus } from '../operators.ts'
import type { MissedDuty } from './duty-watch.ts'

/** The summary table lists this many missed duties, and only counts the rest. */
const MAX_LISTED = 4

export type ExplainedMiss = Omit<MissedDuty, 'validator'> & {
  readonly poolId: number
  /**
   * The distinct reasons that the cluster's members report. Empty if they no longer list the duty, or consider it done.
   */
  readonly reasons: readonly string[]
}

/** Adds the operators' reasons to each missed duty. */
export function explainMissed(
  missed: readonly MissedDuty[],
  pools: readonly { readonly poolId: number; readonly validatorIndex: number }[],
  statuses: readonly (OperatorStatus | undefined)[],
): readonly ExplainedMiss[] {
  const records = statuses.flatMap((status) => status?.duties.lastMissed ?? [])
  return missed.map(({ type, slot, validator }) => {
    const poolId = pools.find(({ validatorIndex }) => validatorIndex === validator)?.poolId ?? 0
    const matching = records.filter(
      (record) => record.type === type && record.slot === slot && record.poolId === poolId,
    )
    return {
      type,
      slot,
      poolId,
      reasons: [...new Set(matching.flatMap(({ detail, reason }) => detail ?? reason ?? []))],
    }
  })
}

/** Formats missed duties for one row of the summary table. */
export function formatMissed(missed: readonly ExplainedMiss[]): string {
  const listed = missed.slice(0, MAX_LISTED).map(({ type, slot, poolId, reasons }) => {
    const reasonText = reasons.length === 0 ? '' : ` (${reasons.join('; ')})`
    return `${type} of pool ${poolId} in slot ${slot}${reasonText}`
  })
  return [...listed, ...(missed.length > MAX_LISTED ? [`${missed.length - MAX_LISTED} more`] : [])].join(', ')
}
