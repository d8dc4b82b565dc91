import type { ClusterSummary, StopAdvice } from '#client/operator/status.ts'
import { formatDuration, formatIds } from '#common/text.ts'
import type { DutyOutlook } from '#operator/duties/service.ts'

export type StopFacts = {
  /** Unix milliseconds. */
  readonly now: number
  readonly role: 'starting' | 'standby' | 'active'
  /** Whether its nodes work, so that it knows its seats and their duties. */
  readonly seesChain: boolean
  readonly clusters: readonly ClusterSummary[]
  readonly outlooks: readonly Omit<DutyOutlook, 'seats'>[]
  /** The pools that are between a draw and their deposit, or between a draw and the takeover by the next cluster. */
  readonly ceremonyPoolIds: readonly number[]
}

const MAX_LISTED_POOLS = 5

/** Returns a sentence about some pools, or none if there are no such pools. */
const describePools = (poolIds: readonly number[], toText: (pools: string) => string): readonly string[] =>
  poolIds.length === 0 ? [] : [toText(formatIds('pool', poolIds, MAX_LISTED_POOLS))]

/** Answers "may I stop now?". A stop takes all of this operator's seats out of their pools at once. */
export function adviseOnStop({ now, role, seesChain, clusters, outlooks, ceremonyPoolIds }: StopFacts): StopAdvice {
  if (role === 'standby')
    return { verdict: 'yes', reasons: ['this process is a standby, but the active process needs the signer'] }
  if (role === 'starting') return { verdict: 'unknown', reasons: ['the operator has not finished its start'] }

  const select = (test: (cluster: ClusterSummary) => boolean) => clusters.filter(test).map(({ poolId }) => poolId)
  const isUnseen = ({ state }: ClusterSummary): boolean => ['unknown', 'cut off', 'no agreement'].includes(state)
  const needsOwnSeats = (cluster: ClusterSummary): boolean =>
    !isUnseen(cluster) && cluster.heard.filter((id) => !cluster.own.includes(id)).length < cluster.quorum
  const hasQuorum = ({ heard, quorum }: ClusterSummary): boolean => heard.length >= quorum
  const losses = [
    ...describePools(
      select((cluster) => needsOwnSeats(cluster) && hasQuorum(cluster)),
      (pools) => `without this operator, ${pools} would have too few members, and would stop signing`,
    ),
    ...describePools(
      select((cluster) => needsOwnSeats(cluster) && !hasQuorum(cluster)),
      (pools) => `too few members sign for ${pools} already, and a stop would delay the recovery`,
    ),
  ]

  const doubts =
    seesChain && outlooks.every(({ isKnown }) => isKnown)
      ? describePools(select(isUnseen), (pools) => `this operator has not seen lately who signs for ${pools}`)
      : ['this operator does not know the duties of its pools now']

  const [block] = outlooks.flatMap(({ blocks }) => blocks).sort((a, b) => a.at - b.at)
  const when = block && block.at > now ? `in ${formatDuration(block.at - now)}` : 'now'
  const costs = [
    ...(block === undefined ? [] : [`you would miss the block that pool ${block.poolId} proposes ${when}`]),
    ...describePools(
      outlooks.flatMap(({ syncCommittee }) => syncCommittee),
      (pools) => `you would be missing from the sync committee duty of ${pools}`,
    ),
    ...describePools(
      ceremonyPoolIds,
      (pools) => `you would miss the key ceremony of ${pools}, which can cost a term’s pay`,
    ),
  ]

  const reasons = [...losses, ...doubts, ...costs]
  if (losses.length > 0) return { verdict: 'no', reasons }
  if (doubts.length > 0) return { verdict: 'unknown', reasons }
  if (costs.length > 0) return { verdict: 'better not', reasons }
  const reason =
    clusters.length === 0 ? 'no pool needs this operator now' : 'each pool has enough members without this operator'
  return { verdict: 'yes', reasons: [reason] }
}
