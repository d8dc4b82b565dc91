import type { Log } from '#common/log.ts'
import type { Schedule } from '#ethereum/beacon/api/spec.ts'
import type { ChainSpec } from '#ethereum/ports/beacon.ts'
import { chooseSlotChanges } from '#ethereum/spec/forks.ts'
import { getEpochStartTime } from '#ethereum/spec/slots.ts'

/**
 * Sets `spec.slotChanges`, which the operator's clock follows, to what most beacon nodes serve.
 * @param schedules one for each node, in the configured order. Undefined if it has not responded, or is on another chain
 */
export function applySlotChanges(spec: ChainSpec, schedules: readonly (Schedule | undefined)[], log: Log): void {
  const current = spec.slotChanges ?? []
  // A node that has not responded yet sides with the first node, which votes for no change until it responds. So a missed
  // poll neither lets a fallback move the clock, nor outvotes a healthy first node.
  const defaultVote = schedules[0]?.slotChanges ?? current
  const agreed = chooseSlotChanges(schedules.map((schedule) => schedule?.slotChanges ?? defaultVote))
  if (JSON.stringify(agreed) === JSON.stringify(current)) return
  spec.slotChanges = agreed

  const changes = agreed.map(
    ({ epoch, slotMs }) => `${slotMs} ms from epoch ${epoch}, ${new Date(getEpochStartTime(spec, epoch)).toJSON()}`,
  )
  log.info('the beacon nodes’ slot schedule has changed', { changes })
}
