import { type Attendance, CLUSTER_STATES, type ClusterSummary } from '#client/operator/status.ts'
import type { Log } from '#common/log.ts'
import { ATTENDANCE_EPOCHS, SETTLE_SLOTS } from '#operator/duties/attendance.ts'
import type { DutyOutlook } from '#operator/duties/service.ts'

type Context = {
  readonly ownProducerIds: readonly number[]
  /** The current slot. */
  readonly slot: number
  readonly slotsPerEpoch: number
}

/** Answers "who signs?" from the seats of all of an operator's producers. Returns each pool once, the worst first. */
export function summarizeClusters(
  seats: DutyOutlook['seats'],
  { ownProducerIds, slot, slotsPerEpoch }: Context,
): readonly ClusterSummary[] {
  // Two attestations of a pool are less than two epochs apart.
  const oldestSlot = slot - 2 * slotsPerEpoch - SETTLE_SLOTS
  const pools = [...Map.groupBy(seats, ({ pool }) => pool.poolId).values()].map((ofPool) => {
    // Just before a takeover, the operator may have seats in two clusters of a pool. The older cluster still signs.
    const { pool } = ofPool.reduce((older, seat) => (seat.pool.drawId < older.pool.drawId ? seat : older))
    const recent = mergeAttendance(ofPool.flatMap((seat) => (seat.pool.drawId === pool.drawId ? seat.recent : [])))
    return { pool, recent, latest: recent.findLast((attendance) => attendance.slot >= oldestSlot) }
  })
  const hearsOthers = pools.some(({ latest }) => latest?.heard.some((id) => !ownProducerIds.includes(id)))

  const clusters = pools.map(({ pool: { poolId, members, quorum }, recent, latest }): ClusterSummary => {
    const cluster = { poolId, members, quorum, recent, own: members.filter((id) => ownProducerIds.includes(id)) }
    if (latest === undefined) return { ...cluster, state: 'unknown', heard: [], silent: [] }

    const silent = members.filter((id) => !latest.heard.includes(id))
    return { ...cluster, state: judge(cluster, latest, hearsOthers), heard: latest.heard, silent }
  })
  return clusters.sort(
    (a, b) =>
      CLUSTER_STATES.indexOf(a.state) - CLUSTER_STATES.indexOf(b.state) ||
      b.silent.length - a.silent.length ||
      a.poolId - b.poolId,
  )
}

/** Combines what several seats of one cluster have seen. */
function mergeAttendance(all: readonly Attendance[]): readonly Attendance[] {
  const merged = [...Map.groupBy(all, ({ slot }) => slot)].map(([slot, views]) => {
    const signed = views.filter(({ isSigned }) => isSigned)
    const heard = new Set((signed.length > 0 ? signed : views).flatMap((view) => view.heard))
    return { slot, isSigned: signed.length > 0, isOnChain: views.some(({ isOnChain }) => isOnChain), heard: [...heard] }
  })
  return merged.sort((a, b) => a.slot - b.slot).slice(-ATTENDANCE_EPOCHS)
}

function judge(
  { own, quorum, members }: Pick<ClusterSummary, 'own' | 'quorum' | 'members'>,
  { heard, isSigned, isOnChain }: Attendance,
  hearsOthers: boolean,
): ClusterSummary['state'] {
  if (isSigned) return heard.length === quorum && quorum < members.length ? 'no spare' : 'signing'
  // A quorum has signed, and only this operator has missed that.
  if (isOnChain) return 'cut off'
  if (heard.length >= quorum) return 'no agreement'
  if (new Set([...heard, ...own]).size >= quorum) return 'lacks own seat'
  return hearsOthers ? 'no quorum' : 'cut off'
}

/** Returns the silent members of a cluster that other operators serve. */
export const listSilentOthers = ({ silent, own }: ClusterSummary): readonly number[] =>
  silent.filter((id) => !own.includes(id))

/** Returns a function that logs which members have fallen silent or have returned since its last call. */
export function createMemberLogger(log: Log): (clusters: readonly ClusterSummary[]) => void {
  let silentByPool = new Map<number, readonly number[]>()

  return (clusters) => {
    const previous = silentByPool
    silentByPool = new Map()

    for (const cluster of clusters) {
      const { poolId, state, heard, members, quorum } = cluster
      const before = previous.get(poolId)?.filter((id) => members.includes(id)) ?? []
      // In these states the operator knows nothing about the others.
      const now = state === 'unknown' || state === 'cut off' ? before : listSilentOthers(cluster)
      silentByPool.set(poolId, now)

      const data = { pool: poolId, heard: heard.length, needed: quorum }
      const fallen = now.filter((id) => !before.includes(id))
      const returned = before.filter((id) => !now.includes(id))
      if (fallen.length > 0)
        log[state === 'signing' ? 'info' : 'warn']('cluster members went missing', { ...data, producers: fallen })
      if (returned.length > 0) log.info('cluster members are back', { ...data, producers: returned })
    }
  }
}
