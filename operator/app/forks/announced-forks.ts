// Judges the forks that other members announce. The result only ever warns (docs/decisions/0107-fork-announcements.md).

import { computeMaxFaulty } from '#client/rules/cluster.ts'
import type { PoolId, ProducerId } from '#common/ids.ts'
import { getForkTime, listVersionedForks } from '#ethereum/spec/forks.ts'
import type { SlotSchedule } from '#ethereum/spec/slots.ts'
import type { ForkAnnouncement } from '#operator/protocol/messages/fork.ts'
import type { OutdatedNode } from './outdated-nodes.ts'
import type { NamedSchedule } from './schedules.ts'

export type Cluster = { readonly poolId: PoolId; readonly members: readonly ProducerId[] }

type Announced = {
  readonly clusters: readonly Cluster[]
  readonly announcements: ReadonlyMap<ProducerId, ForkAnnouncement>
  /** Those of the operator's own beacon nodes, in the configured order. */
  readonly schedules: readonly NamedSchedule[]
  readonly spec: SlotSchedule
}

/**
 * Returns the operator's first beacon node as outdated if more members of one cluster than may be faulty announce the same
 * newer fork, or a later epoch of its own newest, that none of its nodes has.
 */
export function findAnnouncedFork({ clusters, announcements, schedules, spec }: Announced): OutdatedNode | undefined {
  const [first] = schedules
  if (first === undefined) return undefined

  const all = schedules.flatMap(({ forks }) => listVersionedForks(forks))
  // Only the first node says what is older. Otherwise a fallback could hide every fork by inventing a distant one.
  const older = [...listVersionedForks(first.forks)]
  const newest = older.pop()
  const isNews = ({ version, epoch }: ForkAnnouncement): boolean =>
    epoch > (newest?.epoch ?? 0) &&
    !older.some((fork) => fork.version === version) &&
    !all.some((fork) => fork.version === version && fork.epoch === epoch)

  const found = clusters.flatMap(({ poolId, members }) => {
    const news = members.flatMap((member) => announcements.get(member) ?? []).filter(isNews)
    // The version decides whether the fork counts as postponed, so it must not rest on a few members' word either.
    return [...Map.groupBy(news, ({ version }) => version).values()].flatMap((same) => {
      // An honest member names this date or an earlier one, so faulty members cannot make the alert critical too soon.
      const fork = same.toSorted((a, b) => a.epoch - b.epoch)[computeMaxFaulty(members.length)]
      return fork === undefined ? [] : { ...fork, source: { members: same.length, poolId } }
    })
  })
  const [fork] = found.toSorted((a, b) => a.epoch - b.epoch)
  if (fork === undefined) return undefined

  // A node may know the name of a fork that it has not scheduled.
  const key = Object.keys(first.forks).find((key) => first.forks[key]?.toLowerCase() === fork.version)
  const name = /^([A-Z\d_]{1,64})_FORK_VERSION$/.exec(key ?? '')?.[1]?.toLowerCase() ?? fork.version
  const postponed = newest?.version === fork.version && { ownAt: getForkTime(spec, newest.epoch) }
  return {
    kind: 'beacon node',
    node: first.name,
    name,
    at: getForkTime(spec, fork.epoch),
    ...postponed,
    source: fork.source,
  }
}
