import type { ForkOutlook } from '#client/operator/status.ts'
import type { BeaconNode } from '#ethereum/ports/beacon.ts'
import { getForkTime, listAllForks, listVersionedForks, type ScheduledFork } from '#ethereum/spec/forks.ts'
import { getEpochAt } from '#ethereum/spec/slots.ts'
import type { NamedSchedule } from './schedules.ts'

/**
 * Returns the current fork by the schedule that the operator signs with, and the next one in any schedule. Undefined
 * before a schedule has been read.
 * @param now Unix milliseconds
 */
export function getForkOutlook(
  schedules: readonly NamedSchedule[],
  beacon: Pick<BeaconNode, 'spec' | 'getForkAt'>,
  now: number,
): ForkOutlook | undefined {
  const epoch = getEpochAt(beacon.spec, Math.max(now, beacon.spec.genesisTimeMs))
  const active = schedules.flatMap(({ forks }) => listVersionedForks(forks).findLast((f) => f.epoch <= epoch) ?? [])
  const current = active.find(({ version }) => version === beacon.getForkAt(epoch).version) ?? active[0]
  const [next] = schedules
    .flatMap(listAllForks)
    .filter((fork) => fork.epoch > epoch)
    .toSorted((a, b) => a.epoch - b.epoch)

  const withTime = ({ name, epoch }: ScheduledFork) => ({ name, epoch, at: getForkTime(beacon.spec, epoch) })
  return current && { current: withTime(current), next: next ? withTime(next) : null }
}
