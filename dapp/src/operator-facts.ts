import { CEREMONY_STAGES } from '#client/operator/ceremony-stages.ts'
import { CHECK_IN_OBSTACLES } from '#client/operator/check-ins.ts'
import type {
  CeremonySummary,
  OperatorSummary,
  ProducerSummary,
  SeatSummary,
  ServerSummary,
} from '#client/operator/status.ts'
import { formatDuration } from '#common/text.ts'
import { formatAmount, formatDate, formatDateTime, formatPercent } from './format.ts'

const GIB = 2 ** 30

const STATES = {
  unknown: 'has not answered yet',
  down: 'does not answer',
  behind: 'is behind',
  otherChain: 'is on another chain',
} as const

/** Returns one fact per endpoint: its client's version, or what is wrong with it. */
function getEndpointFacts(kind: string, servers: readonly ServerSummary[]): Readonly<Record<string, string>> {
  if (servers.length === 0) return { [kind]: 'has not answered yet' }
  return Object.fromEntries(
    servers.map(({ state, version }, index) => {
      const name = servers.length === 1 ? kind : `${kind} ${index + 1}`
      return [name, state === 'up' ? (version ?? 'answers') : STATES[state]]
    }),
  )
}

export const formatCeremonyName = ({ poolId, oldMembers }: CeremonySummary): string =>
  `Pool ${poolId}, ${oldMembers.length === 0 ? 'key generation' : 'key rotation'}`

/** Says how far a ceremony is, and for which producers it waits. */
export function describeCeremony({
  stage,
  waitingFor,
  blocker,
  members,
  oldMembers,
  outcome,
}: CeremonySummary): string {
  if (outcome !== undefined) return outcome
  if (blocker !== null) return blocker
  const participants = [...members, ...oldMembers]
  const missing = waitingFor.flatMap((index) => participants[index - 1] ?? [])
  return `step ${CEREMONY_STAGES.indexOf(stage) + 1} of ${CEREMONY_STAGES.length}, ${stage}${missing.length > 0 ? `, waits for producer ${missing.join(', ')}` : ''}`
}

const formatTimestamp = (ms: number): string => formatDateTime(ms / 1_000)

function describeDrawability({ drawable }: ProducerSummary, nowMs: number): string {
  if (drawable === null || drawable.until <= nowMs) return 'no'
  return drawable.from > nowMs
    ? `from ${formatTimestamp(drawable.from)}`
    : `yes, until ${formatTimestamp(drawable.until)}`
}

function describeSeat({ termEndsAt, rotationDeadlineAt }: SeatSummary): string {
  if (rotationDeadlineAt !== null) return `next cluster by ${formatTimestamp(rotationDeadlineAt)}, or the pool exits`
  return termEndsAt === null ? 'no end of a term is known' : `term ends ${formatTimestamp(termEndsAt)}`
}

/** Returns the facts of a producer: its check-in, its draws, its terms and its bond. */
export function getProducerFacts(
  producer: ProducerSummary,
  seats: readonly SeatSummary[],
  nowMs: number,
): Readonly<Record<string, string>> {
  const { producerId, checkedInAt, checkInObstacle, bondUnlocksAt, participation } = producer
  const own = seats.filter((seat) => seat.producerId === producerId)
  return {
    ...(participation === null ? {} : { Participation: formatPercent(participation) }),
    'Last check-in': checkedInAt === null ? 'never' : formatTimestamp(checkedInAt),
    ...(checkInObstacle === null ? {} : { 'No check-in, because': CHECK_IN_OBSTACLES[checkInObstacle] }),
    'Can be drawn': describeDrawability(producer, nowMs),
    ...(bondUnlocksAt === null ? {} : { 'Bond unlocks on': formatDate(bondUnlocksAt / 1_000) }),
    ...Object.fromEntries(own.map((seat) => [`Pool ${seat.poolId}`, describeSeat(seat)])),
  }
}

/** The headline warns below this. It is not 1, because a home connection misses a few duties. */
const GOOD_PARTICIPATION = 0.9

function getHeadline({ ready, findings, producers, duties }: OperatorSummary): string {
  const cannotCheckIn = producers.some(
    ({ checkInObstacle }) => checkInObstacle === 'PENALTIES' || checkInObstacle === 'NOT_REACHED',
  )
  if (!ready || cannotCheckIn) return 'Needs attention'
  // A block that was signed and never reached the chain is missed too.
  if ([duties.proposals, duties.payloads].some(({ missed, notIncluded }) => missed + notIncluded > 0))
    return 'Ready, but it has missed blocks'
  const { done, missed } = duties.attestations
  // Without any attestation on the chain there is no participation.
  const isAbsent = producers.some(({ participation }) =>
    participation === null ? missed > done : participation < GOOD_PARTICIPATION,
  )
  if (isAbsent) return 'Ready, but it misses duties'
  return findings.some(({ isUnproven }) => !isUnproven) ? 'Ready, with warnings' : 'All is well'
}

type Tile = readonly [name: string, value: string, note: string]

/** Returns the tiles at the top of the status page: participation, pay and the next duty. */
export function getOperatorTiles({ producers, nextDuty, pools }: OperatorSummary, nowMs: number): readonly Tile[] {
  const participations = producers.flatMap(({ participation }) => participation ?? [])
  const earned = producers.flatMap((producer) => producer.earned ?? [])
  const all = [...earned, ...producers.flatMap((producer) => producer.paid ?? [])]
  const sumEarnings = (name: 'pooledEth' | 'cdt', amounts = all) =>
    amounts.reduce((sum, amount) => sum + BigInt(amount[name]), 0n)
  const scope = participations.length > 1 ? 'the lowest of its producers, ' : ''
  const duty = nextDuty?.type === 'proposal' ? 'a block' : 'an attestation'
  return [
    participations.length === 0
      ? ['Participation', '–', 'known after its first attestations']
      : ['Participation', formatPercent(Math.min(...participations)), `${scope}in the last attestations`],
    earned.length === 0
      ? ['Pay', '–', 'not known yet']
      : [
          'Pay',
          `${formatAmount(sumEarnings('pooledEth'), 6)} ETH`,
          `and ${formatAmount(sumEarnings('cdt'), 2)} CDT; ${formatAmount(sumEarnings('pooledEth', earned), 6)} ETH of it is not sent to the owner yet`,
        ],
    nextDuty === null
      ? ['Next duty', '–', pools.length === 0 ? 'it has no seat now' : 'none is known yet']
      : [
          'Next duty',
          `in ${formatDuration(nextDuty.at - nowMs)}`,
          `${duty} of pool ${nextDuty.poolId}, in slot ${nextDuty.slot}`,
        ],
  ]
}

const formatProducers = (producers: OperatorSummary['producers']): string =>
  producers.length === 1 ? `producer ${producers[0]?.producerId}` : `${producers.length} producers`

/** Returns the status page's headline and its facts about the machine, from a response of /status. */
export function getOperatorFacts(summary: OperatorSummary) {
  const { producers, state, peersConnected, peersKnown, endpoints, pools, balance, diskFree, version } = summary
  const facts: Readonly<Record<string, string>> = {
    'Other operators': `${peersConnected} of ${peersKnown} connected`,
    ...getEndpointFacts('Beacon node', endpoints.beacon),
    ...getEndpointFacts('Execution client', endpoints.execution),
    'Pools that it serves': [...new Set(pools.map(({ poolId }) => poolId))].join(', ') || 'none yet',
    ...(diskFree === null ? {} : { 'Free disk space': `${(diskFree / GIB).toFixed(1)} GiB` }),
    Version: version,
    ...(balance === null ? {} : { 'ETH for gas': formatAmount(BigInt(balance)) }),
  }
  return {
    title: getHeadline(summary),
    lead: producers.length === 0 ? state : `Operator of ${formatProducers(producers)}: ${state}`,
    facts,
  }
}
