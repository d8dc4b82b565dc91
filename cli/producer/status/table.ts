import { hasEnded, isWoundDown } from '#client/operator/answers.ts'
import { CHECK_IN_OBSTACLES } from '#client/operator/check-ins.ts'
import type { DutyName } from '#client/operator/duty-names.ts'
import { MISSED_DUTY_REASONS } from '#client/operator/missed-duties.ts'
import { formatEth, formatExactEth, formatGwei } from '#common/amounts.ts'
import { getFetchErrorMessage } from '#common/errors.ts'
import { alignColumns, escapeControls, formatDuration, formatTime } from '#common/text.ts'
import { AppError } from '#operator/app/errors.ts'
import { describeReachability } from '#operator/app/health/limits.ts'
import type { OperatorStatus, PoolStatus, ProducerStatus, ServerStatus } from '#operator/app/status.ts'
import type { DutyRecord } from '#operator/duties/tracker.ts'
import { redactUrl, toFetchTarget } from '#rpc/url.ts'
import { findStartCommand } from '../start-hint.ts'
import { formatCeremonyTable } from './ceremony-table.ts'

const TIMEOUT_MS = 5_000
const DUTY_LABELS: Readonly<Record<DutyName, string>> = {
  attestations: 'attestations',
  proposals: 'proposals',
  randaoReveals: 'RANDAO reveals',
  syncMessages: 'sync messages',
  syncSelections: 'sync selection proofs',
  syncContributions: 'sync contributions',
  selections: 'selection proofs',
  aggregates: 'aggregates',
  payloads: 'payloads',
  payloadAttestations: 'payload attestations',
  preferences: 'preferences',
}

/**
 * Escapes all strings and keys, as a reviver of `JSON.parse`. The operator faces the internet, and may be compromised.
 * Its text must not rewrite the terminal.
 */
function escapeText(_: string, value: unknown): unknown {
  if (typeof value === 'string') return escapeControls(value)
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value
  return Object.fromEntries(Object.entries(value).map(([key, field]) => [escapeControls(key), field]))
}

/**
 * Reads the status of a running operator.
 * @param dataDir the operator's, so that the error can say how to start it
 * @throws AppError NO_ANSWER
 */
export async function readStatus(endpoint: string, dataDir?: string): Promise<OperatorStatus> {
  const where = redactUrl(endpoint)
  const { url, headers } = toFetchTarget(endpoint)
  let response: Response

  try {
    response = await fetch(new URL('/status', url), { headers, signal: AbortSignal.timeout(TIMEOUT_MS) })
  } catch (cause) {
    const advice = `It may still be starting or waiting for its signer, so check its log. Otherwise start it with "${await findStartCommand(dataDir)}", or pass its --url`
    throw new AppError(
      'NO_ANSWER',
      `no operator is reachable at ${where}: ${getFetchErrorMessage(cause)}. ${advice}`,
      {},
      { cause },
    )
  }

  const body: unknown = await response
    .text()
    .then((text) => JSON.parse(text, escapeText))
    .catch(() => undefined)

  if (response.ok && typeof body === 'object' && body !== null && 'producers' in body && 'clusters' in body)
    return body as OperatorStatus

  throw new AppError(
    'NO_ANSWER',
    `the program at ${where} is not an operator (HTTP ${response.status}): check the port`,
  )
}

const orDash = (value: string | number | null): string => (value === null ? '–' : String(value))
const shortenKey = (key: string | null): string => (key === null ? '–' : `${key.slice(0, 12)}…${key.slice(-6)}`)

/** Returns the quantile `p` (0 … 1) of durations. Undefined for an empty list. */
function computeQuantile(values: readonly number[], p: number): number | undefined {
  return values.toSorted((a, b) => a - b)[Math.min(values.length - 1, Math.floor(values.length * p))]
}

function formatDurations(values: readonly number[]): string {
  const median = computeQuantile(values, 0.5)
  const p95 = computeQuantile(values, 0.95)
  return median === undefined || p95 === undefined
    ? '–'
    : `${Math.round(median)} ms, 95% within ${Math.round(p95)} ms (${values.length})`
}

function formatLines(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? ['', `${title}: none`] : ['', title, ...lines.map((line) => `  ${line}`)]
}

function formatSection(title: string, head: readonly string[], rows: readonly (readonly string[])[]): string[] {
  return formatLines(title, rows.length === 0 ? [] : alignColumns([head, ...rows]))
}

/** Returns the rows for gas spending, and for the calls that wait for lower fees. */
function formatGasRows(gas: OperatorStatus['gas'], now: number): readonly (readonly [string, string])[] {
  if (!gas) return []

  const spent = formatEth(BigInt(gas.spent))
  const budget = formatEth(BigInt(gas.dailyGasBudget))
  return [
    ['gas spent', `${spent} of ${budget} in 24 hours, at up to ${formatGwei(BigInt(gas.maxGasPrice))}`],
    ...gas.heldBack.map(
      ({ label, at, reason }) => ['held back', `${label}, ${formatDuration(now - at)} ago: ${reason}`] as const,
    ),
  ]
}

/** Describes a running operator's port. Undefined before it has read the chain. */
export function describePortStatus({ hasAddress, reached = null, findings }: OperatorStatus): string | undefined {
  if (reached !== null && hasAddress !== false) return describeReachability(reached).found
  if (hasAddress === true) return 'no other operator has dialed it yet'
  if (hasAddress !== false) return undefined

  const isRelayed = findings.every(({ code, subject }) => subject !== 'peers' && code !== 'STARTING')
  return isRelayed
    ? 'none needed: other operators relay for this one'
    : 'none, and no operator is relaying for this one yet'
}

function formatPeers({ peersConnected, peersKnown, peersRelayed, circuits }: OperatorStatus): string {
  const relayed = peersRelayed > 0 ? `, ${peersRelayed} through relays` : ''
  return `${peersConnected} of ${peersKnown} connected${relayed}${circuits > 0 ? `. Circuits for others: ${circuits}` : ''}`
}

const STATES = { unknown: 'no response', down: 'down', behind: 'behind', otherChain: 'on a different chain' } as const

/** Returns a line for each server of a kind. Names them if there are several. A finding says why one is not up. */
function formatEndpointRows(kind: string, servers: readonly ServerStatus[]): (readonly [string, string])[] {
  if (servers.length === 0) return [[kind, '–']]
  return servers.map(({ name, state, since, version }, index) => {
    const text =
      state === 'up' ? `up${version ? `, ${version}` : ''}` : `${STATES[state]} since ${new Date(since).toISOString()}`
    return [index === 0 ? kind : '', servers.length === 1 ? text : `${name} ${text}`]
  })
}

/** Returns the legend for missed duties. */
function formatMissedLegend({
  counts,
  lastMissed,
}: {
  readonly counts: number
  readonly lastMissed: readonly DutyRecord[]
}): readonly string[] {
  if (counts === 0) return []

  const reasons = [...new Set(lastMissed.flatMap(({ reason }) => reason ?? []))]
  return [
    '',
    'missed: this operator did not complete the duty. Other members of the cluster may have: see "on chain".',
    ...reasons.map((reason) => `${reason}: ${MISSED_DUTY_REASONS[reason].long}`),
  ]
}

const formatInclusion = ({ included }: DutyRecord): string => (included === undefined ? '–' : included ? 'yes' : 'no')

/** Describes the signer's backup. `now` is in milliseconds since 1970. */
export const describeBackupStatus = ({ backedUpAt }: OperatorStatus, now: number): string =>
  backedUpAt === 0 ? 'none' : `checked ${formatDuration(now - backedUpAt)} ago`

/**
 * Describes whether a producer can be drawn into new clusters, which requires a recent check-in (an on-chain statement
 * that its operator is running). For a producer that has left, describes when its bond unlocks.
 */
export function formatEligibility(
  { producerId, bond, bondUnlocksAt, isBondWithdrawn, drawable, checkInObstacle }: ProducerStatus,
  status: Pick<OperatorStatus, 'findings'>,
  now: number,
): string {
  if (isBondWithdrawn) return 'has left, and its owner has the bond'
  if (isWoundDown(status) && bond?.held === '0') return 'has no bond left'
  if (isWoundDown(status))
    return `can withdraw its bond now: run "openpools leave --take-bond --producer ${producerId}"`
  if (bondUnlocksAt !== null)
    return `has left, and its bond unlocks on ${formatTime(bondUnlocksAt)}: then run "openpools leave --take-bond --producer ${producerId}"`
  if (hasEnded(status)) return 'cannot be drawn after Izar'

  const checkInNote = checkInObstacle === null ? '' : `. No check-in: ${CHECK_IN_OBSTACLES[checkInObstacle]}`
  if (drawable === null || drawable.until <= now) return `cannot be drawn until it checks in${checkInNote}`
  return `can be drawn ${now < drawable.from ? `from ${formatTime(drawable.from)}` : `until ${formatTime(drawable.until)}`}${checkInNote}`
}

function formatPhase({ phase, deposit }: PoolStatus): string {
  if (deposit === null) return phase
  return deposit.last === null
    ? `${phase}: waiting for its turn`
    : `${phase}: attempts: ${deposit.tries}, latest: ${deposit.last}`
}

function formatTermEnd({ phase, termEndsAt, rotationDeadlineAt }: PoolStatus): string {
  if (rotationDeadlineAt !== null) return `rotating, deadline ${formatTime(rotationDeadlineAt)}`
  if (phase === 'ending') return 'with the pool'
  return termEndsAt === null ? '–' : formatTime(termEndsAt)
}

/** Formats the details that `status --verbose` adds to the summary. */
export function formatStatusTable(status: OperatorStatus, now = Date.now()): readonly string[] {
  const { duties, lastProofAt } = status
  const summaryRows: (readonly [string, string])[] = [
    ['state', `${status.state}, ${status.ready ? 'ready' : 'not ready'}`],
    ['for gas', status.balance === null ? '–' : formatEth(BigInt(status.balance))],
    ...formatGasRows(status.gas, now),
    ['backup', describeBackupStatus(status, now)],
    ['peers', formatPeers(status)],
    ['port', describePortStatus(status) ?? '–'],
    ...formatEndpointRows('beacon node', status.endpoints.beacon),
    ...formatEndpointRows('execution', status.endpoints.execution),
    ['head', `slot ${orDash(status.head.slot)}, block ${orDash(status.head.block)}`],
    ['finalized', `epoch ${orDash(status.finalized.epoch)}, block ${orDash(status.finalized.block)}`],
    ['consensus', formatDurations(status.consensusMs)],
    ['signature', formatDurations(status.dutyMs)],
    ['DKG', formatDurations(status.dkgMs)],
    ['round changes', String(status.roundChanges)],
    ['balance proof', lastProofAt === null ? '–' : `${formatDuration(now - lastProofAt)} ago`],
  ]
  const producers = status.producers.map((producer) => {
    const { producerId, operator, earned, paid, checkedInAt } = producer
    return [
      String(producerId),
      operator,
      String(status.pools.filter((pool) => pool.producerId === producerId).length),
      earned === null || paid === null
        ? '–'
        : `${formatPay([earned, paid])} since ${formatTime(paid.since).slice(0, 10)}`,
      earned === null ? '–' : formatPay([earned]),
      checkedInAt === null ? 'never' : formatTime(checkedInAt),
      formatEligibility(producer, status, now),
    ]
  })
  const pools = status.pools.map((pool) => [
    String(pool.poolId),
    String(pool.producerId),
    formatPhase(pool),
    pool.members.join(' '),
    orDash(pool.validatorIndex),
    pool.share ? 'yes' : 'no',
    formatTermEnd(pool),
    shortenKey(pool.publicKey),
  ])
  const kinds = Object.entries(DUTY_LABELS).map(([name, label]) => [label, duties[name as DutyName]] as const)
  const counts = kinds
    .filter(([, { due }]) => due > 0)
    .map(([name, { due, done, missed, included, notIncluded }]) => [
      name,
      ...[due, done, missed, included, notIncluded].map(String),
    ])
  const ceremonies = formatCeremonyTable(status, now)
  const missed = duties.lastMissed.map((record) => {
    const { type, poolId, producerId, slot, reason, detail } = record
    return [type, String(poolId), String(producerId), String(slot), formatInclusion(record), reason ?? '', detail ?? '']
  })
  const allMissed = kinds.reduce((sum, [, dutyCounts]) => sum + dutyCounts.missed, 0)
  return [
    ...alignColumns(summaryRows),
    ...formatSection(
      'producers',
      ['producer', 'operator', 'seats', 'total earned', 'not sent yet', 'checked in', ''],
      producers,
    ),
    ...formatSection(
      'pools',
      ['pool', 'producer', 'phase', 'members', 'validator', 'share', 'term ends', 'public key'],
      pools,
    ),
    ...formatLines('ceremonies', ceremonies),
    ...formatSection('duties', ['', 'due', 'done', 'missed', 'on chain', 'not on chain'], counts),
    ...formatBlocks(status),
    ...formatSection(
      missed.length < allMissed ? `last ${missed.length} of ${allMissed} missed` : 'missed',
      ['type', 'pool', 'producer', 'slot', 'on chain', 'reason', 'detail'],
      missed,
    ),
    ...formatMissedLegend({ counts: allMissed, lastMissed: duties.lastMissed }),
  ]
}

const VALUE_SOURCES = {
  bid: 'a builder’s bid, which Ethereum enforces',
  promise: 'a builder’s bid with a promise, which nothing enforces',
  claim: 'the leader’s claim for its own payload',
}

/** Shows the last blocks and the listed builders, if there are any. */
function formatBlocks({ blocks = [], builders = [] }: OperatorStatus): readonly string[] {
  const blockRows = blocks.map(({ poolId, slot, value, valueSource, builder = '' }) => [
    String(poolId),
    String(slot),
    `${formatExactEth(BigInt(value))} ETH`,
    VALUE_SOURCES[valueSource],
    builder,
  ])
  const builderRows = builders.map(({ host, slot, problem }) => [
    host,
    orDash(slot),
    slot === null ? 'waits for a block with your first turn' : (problem ?? 'asked'),
  ])
  return [
    ...(blocks.length === 0
      ? []
      : formatSection('last blocks', ['pool', 'slot', 'value', 'according to', 'builder'], blockRows)),
    ...(builders.length === 0 ? [] : formatSection('builders', ['host', 'last slot', ''], builderRows)),
  ]
}

/** Formats the sum of some amounts of pay. */
function formatPay(amounts: readonly { readonly pooledEth: string; readonly cdt: string }[]): string {
  const sum = (name: 'pooledEth' | 'cdt'): bigint => amounts.reduce((total, amount) => total + BigInt(amount[name]), 0n)
  return `${formatEth(sum('pooledEth'))} as bETH, ${formatExactEth(sum('cdt'))} CDT`
}
