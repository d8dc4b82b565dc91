import { describeForks, describeHealth, explainNoSeats } from '#client/operator/answers.ts'
import { CHECK_IN_OBSTACLES } from '#client/operator/check-ins.ts'
import type {
  CeremonySummary,
  OperatorSummary,
  ProducerSummary,
  SeatSummary,
  ServerSummary,
} from '#client/operator/status.ts'
import { formatDuration, formatIds } from '#common/text.ts'
import { formatAmount, formatDate, formatDateTime } from './format.ts'

const MAX_NAMED_PRODUCERS = 6
const GIB = 2 ** 30

const STATES = {
  unknown: 'no response yet',
  down: 'unreachable',
  behind: 'behind',
  otherChain: 'on a different chain',
} as const

/** Returns one fact per endpoint: its client's version, or what is wrong with it. */
function getEndpointFacts(kind: string, servers: readonly ServerSummary[]): Readonly<Record<string, string>> {
  if (servers.length === 0) return { [kind]: 'no response yet' }
  return Object.fromEntries(
    servers.map(({ state, version }, index) => {
      const name = servers.length === 1 ? kind : `${kind} ${index + 1}`
      return [name, state === 'up' ? (version ?? 'answers') : STATES[state]]
    }),
  )
}

export const formatCeremonyName = ({ poolId, oldMembers }: CeremonySummary): string =>
  `Pool ${poolId}, ${oldMembers.length === 0 ? 'key generation' : 'key rotation'}`

const formatTimestamp = (ms: number): string => formatDateTime(ms / 1_000)

function describeDrawability({ drawable }: ProducerSummary, nowMs: number): string {
  if (drawable === null || drawable.until <= nowMs) return 'no'
  return drawable.from > nowMs
    ? `from ${formatTimestamp(drawable.from)}`
    : `yes, until ${formatTimestamp(drawable.until)}`
}

function describeSeat({ termEndsAt, rotationDeadlineAt }: SeatSummary): string {
  if (rotationDeadlineAt !== null) return `next cluster by ${formatTimestamp(rotationDeadlineAt)}, or the pool exits`
  return termEndsAt === null ? 'term end unknown' : `term ends ${formatTimestamp(termEndsAt)}`
}

/** Returns the facts of a producer: its check-in, its draws, its terms and its bond. */
export function getProducerFacts(
  producer: ProducerSummary,
  summary: Pick<OperatorSummary, 'pools' | 'findings'>,
  nowMs: number,
): Readonly<Record<string, string>> {
  const { producerId, checkedInAt, checkInObstacle, bondUnlocksAt } = producer
  const noSeats = explainNoSeats(summary)
  if (noSeats !== undefined) return { 'New seats': noSeats }

  const own = summary.pools.filter((seat) => seat.producerId === producerId)
  return {
    'Last check-in': checkedInAt === null ? 'never' : formatTimestamp(checkedInAt),
    ...(checkInObstacle === null ? {} : { 'Check-in blocked': CHECK_IN_OBSTACLES[checkInObstacle] }),
    'Can be drawn': describeDrawability(producer, nowMs),
    ...(bondUnlocksAt === null ? {} : { 'Bond unlocks on': formatDate(bondUnlocksAt / 1_000) }),
    ...Object.fromEntries(own.map((seat) => [`Pool ${seat.poolId}`, describeSeat(seat)])),
  }
}

function describeNextDuty({ nextDuty }: OperatorSummary): string {
  if (nextDuty === null) return 'none known'

  const duty = nextDuty.type === 'proposal' ? 'a block' : 'an attestation'
  return `${duty} of pool ${nextDuty.poolId}, in ${formatDuration(nextDuty.at - Date.now())}`
}

/** Returns the status page's headline and its facts about the machine, from a response of /status. */
export function getOperatorFacts(summary: OperatorSummary) {
  const { producers, state, peersConnected, peersKnown, endpoints, pools, balance, diskFree, version } = summary
  const ids = producers.map(({ producerId }) => producerId)
  const facts: Readonly<Record<string, string>> = {
    'Next duty': describeNextDuty(summary),
    'Other operators': `${peersConnected} of ${peersKnown} connected`,
    ...getEndpointFacts('Beacon node', endpoints.beacon),
    ...getEndpointFacts('Execution client', endpoints.execution),
    ...(summary.forks && { Fork: describeForks(summary.forks) }),
    'Pools served': [...new Set(pools.map(({ poolId }) => poolId))].join(', ') || 'none yet',
    ...(diskFree === null ? {} : { 'Free disk space': `${(diskFree / GIB).toFixed(1)} GiB` }),
    Version: version,
    ...(balance === null ? {} : { 'ETH for gas': formatAmount(BigInt(balance)) }),
  }
  return {
    title: describeHealth(summary),
    lead: producers.length === 0 ? state : `Operator of ${formatIds('producer', ids, MAX_NAMED_PRODUCERS)}: ${state}`,
    facts,
  }
}
