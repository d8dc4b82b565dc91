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
/** A "yes" has to hold for this many of each pool's latest attestations. */
const JUDGED_ATTESTATIONS = 3

/** Returns how many members of other operators have signed the worst of a pool's latest attestations. */
function countOtherSigners({ recent, own }: ClusterSummary): number {
  const counts = recent
    .slice(-JUDGED_ATTESTATIONS)
    .map(({ isSigned, heard }) => (isSigned ? heard.filter((id) => !own.includes(id)).length : 0))
  return Math.min(...counts)
}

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

  const seemsSafe = (cluster: ClusterSummary): boolean => !isUnseen(cluster) && !needsOwnSeats(cluster)
  // A bare quorum needs every link between its members, and this operator sees only its own links.
  const describeBareQuorums = (test: (cluster: ClusterSummary) => boolean) =>
    describePools(
      select((cluster) => seemsSafe(cluster) && countOtherSigners(cluster) === cluster.quorum && test(cluster)),
      (pools) => `${pools} would have no member to spare, and would stop if two members cannot reach each other`,
    )
  // Where no better moment can come, as in a cluster of four, that is a caveat and no reason to wait.
  const canHaveSpare = ({ members, own, quorum }: ClusterSummary): boolean => members.length - own.length > quorum
  const risks = [
    ...describePools(
      select((cluster) => seemsSafe(cluster) && countOtherSigners(cluster) < cluster.quorum),
      (pools) => `too few other members signed one of the last ${JUDGED_ATTESTATIONS} attestations of ${pools}`,
    ),
    ...describeBareQuorums(canHaveSpare),
  ]

  const lacksData = (cluster: ClusterSummary): boolean =>
    isUnseen(cluster) || (seemsSafe(cluster) && cluster.recent.length < JUDGED_ATTESTATIONS)
  const doubts =
    seesChain && outlooks.every(({ isKnown }) => isKnown)
      ? describePools(select(lacksData), (pools) => `this operator has seen too few recent attestations of ${pools}`)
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

  const reasons = [...losses, ...doubts, ...risks, ...costs]
  if (losses.length > 0) return { verdict: 'no', reasons }
  if (doubts.length > 0) return { verdict: 'unknown', reasons }
  if (reasons.length > 0) return { verdict: 'better not', reasons }

  const reason =
    clusters.length === 0 ? 'no pool needs this operator now' : 'each pool has enough members without this operator'
  return { verdict: 'yes', reasons: [reason, ...describeBareQuorums((cluster) => !canHaveSpare(cluster))] }
}
