import type { ClusterSummary, Finding } from '#client/operator/status.ts'
import { computeThreshold } from '#client/rules/cluster.ts'
import { listIds } from '#client/rules/network-state.ts'
import type { ProducerId } from '#common/ids.ts'
import { toPoolId } from '#common/parse.ts'
import { summarizeClusters } from '#operator/app/status/clusters.ts'
import type { DutyOutlook } from '#operator/duties/service.ts'

const SLOT = 3_200

/** Returns a seat among the producers 1 to 16, which has seen 16 attestations without the `silent` members. */
export function mockSeat(
  silent: readonly number[] = [],
  { poolId = 1, hasAgreed = true, isOnChain = false, lastSlot = SLOT } = {},
): DutyOutlook['seats'][number] {
  const members = listIds<ProducerId>(16)
  const quorum = computeThreshold(members.length)
  const heard = members.filter((id) => !silent.includes(id))
  const isSigned = hasAgreed && heard.length >= quorum
  const recent = listIds(16).map((epoch) => ({ slot: lastSlot - (16 - epoch) * 32, isSigned, isOnChain, heard }))
  return { pool: { poolId: toPoolId(poolId), drawId: 1, members, quorum }, recent }
}

/** Returns a seat whose latest `count` attestations went as those of `after`, and the earlier ones as those of `before`. */
export const mockChange = (
  before: DutyOutlook['seats'][number],
  after: DutyOutlook['seats'][number],
  count: number,
): DutyOutlook['seats'][number] => ({
  ...after,
  recent: [...before.recent.slice(0, -count), ...after.recent.slice(-count)],
})

/** Returns what the operator of some producers makes of its seats. */
export const toClusters = (
  seats: DutyOutlook['seats'],
  ownProducerIds: readonly number[] = [1],
): readonly ClusterSummary[] => summarizeClusters(seats, { ownProducerIds, slot: SLOT, slotsPerEpoch: 32 })

/** For each state of a cluster, a seat that the operator of producer 1 finds in that state. */
export const SEATS: Readonly<Record<ClusterSummary['state'], DutyOutlook['seats'][number]>> = {
  signing: mockSeat([6, 9, 12]),
  'no spare': mockSeat([2, 3, 4, 5, 6]),
  'no quorum': mockSeat([2, 3, 4, 5, 6, 7]),
  'lacks own seat': mockSeat([1, 2, 3, 4, 5, 6]),
  'no agreement': mockSeat([], { hasAgreed: false }),
  'cut off': mockSeat(listIds(16, 2)),
  unknown: mockSeat([], { lastSlot: SLOT - 3 * 32 }),
}

export const mockFinding = (change: Partial<Finding> = {}): Finding => ({
  code: 'BEACON_NODE',
  subject: 'beacon node',
  title: 'the beacon node is down',
  cause: 'connect ECONNREFUSED',
  advice: 'start it',
  blame: 'machine',
  severity: 'critical',
  stops: ['readiness'],
  isUnproven: false,
  producerId: null,
  consequences: [],
  ...change,
})
