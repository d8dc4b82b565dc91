import {
  BLAME_LABELS,
  describeEarnings,
  describeForks,
  describeHealth,
  describePools,
  describeStop,
  explainNoSeats,
  listProblems,
  toSentences,
} from '#client/operator/answers.ts'
import type { Finding } from '#client/operator/status.ts'
import { formatEth } from '#common/amounts.ts'
import { capitalize, formatIds } from '#common/text.ts'
import type { OperatorStatus } from '#operator/app/status.ts'
import { describeBackupStatus, formatEligibility } from './table.ts'

const COLUMNS = 80
const LABEL_COLUMNS = 13
const MAX_POOLS = 6
const MAX_FINDINGS = 3
const MAX_HIDDEN_TITLES = 6
const MAX_PRODUCERS = 6

/** Breaks a text into lines that fit the terminal. Further lines are indented like the end of `prefix`. */
function wrap(prefix: string, text: string): readonly string[] {
  const width = COLUMNS - prefix.length
  const lines = text.match(new RegExp(`\\S.{0,${width - 1}}(?=\\s|$)|\\S{${width}}`, 'g')) ?? []
  return lines.map((line, index) => (index === 0 ? prefix : ' '.repeat(prefix.length)) + line)
}

const formatRow = (label: string, text: string): readonly string[] => wrap(`  ${label} `.padEnd(LABEL_COLUMNS), text)

function formatFinding(
  { title, cause, advice, blame, severity, consequences }: Finding,
  isVerbose: boolean,
): readonly string[] {
  const label = { critical: 'PROBLEM', warning: 'Warning', info: 'Unconfirmed' }[severity]
  const effects = isVerbose
    ? consequences.map((effect) => toSentences(effect.title, effect.cause))
    : consequences
        .slice(0, 1)
        .map(
          (effect) => effect.title + (consequences.length > 1 ? `, and ${consequences.length - 1} more effects` : ''),
        )
  return [
    '',
    ...wrap(label.padEnd(LABEL_COLUMNS), capitalize(title)),
    ...(blame === 'unknown' ? [] : formatRow('Caused by', BLAME_LABELS[blame])),
    ...formatRow('Cause', cause),
    ...effects.flatMap((effect) => formatRow('Effect', effect)),
    ...formatRow('Advice', advice),
  ]
}

/** Names the findings for which there is no room, so that an outage cannot bury a slashing. */
function formatHiddenFindings(hidden: readonly Finding[]): readonly string[] {
  if (hidden.length === 0) return []

  const titles = [...new Set(hidden.map(({ title }) => title))].slice(0, MAX_HIDDEN_TITLES)
  return ['', ...wrap('', `More findings: ${hidden.length}. ${toSentences(...titles)} See --verbose.`)]
}

/** Says whether the producers can get new seats. Of several producers it describes the first that cannot. */
function formatDraws(status: OperatorStatus, now: number): readonly string[] {
  const noSeats = explainNoSeats(status)
  if (noSeats !== undefined) return formatRow('New seats', noSeats)

  const { producers } = status
  const waiting = producers.filter(
    ({ drawable, bondUnlocksAt }) =>
      bondUnlocksAt !== null || drawable === null || now < drawable.from || drawable.until <= now,
  )
  const [shown] = producers.length === 1 ? producers : waiting
  if (shown === undefined) return producers.length === 0 ? [] : formatRow('New seats', 'all producers can be drawn')

  const more = waiting.length > 1 ? `. ${waiting.length - 1} more cannot be drawn right now` : ''
  return formatRow('New seats', `producer ${shown.producerId} ${formatEligibility(shown, status, now)}${more}`)
}

/**
 * Answers a producer's four questions in lines of 80 columns. Unless it is verbose, the number of lines does not grow
 * with the number of seats.
 * @param now Unix milliseconds
 */
export function formatSummary(status: OperatorStatus, { isVerbose = false, now = Date.now() } = {}): readonly string[] {
  const { findings, producers, balance, networkWaitsFor } = status
  const problems = listProblems(status)
  const shown = isVerbose ? [...new Set([...problems, ...findings])] : problems.slice(0, MAX_FINDINGS)
  const pools = describePools(status, isVerbose ? Number.POSITIVE_INFINITY : MAX_POOLS)
  const ids = producers.map(({ producerId }) => producerId)
  const served = ids.length === 0 ? '' : ` serves ${formatIds('producer', ids, MAX_PRODUCERS)}`
  const gas = balance === null ? '' : `${formatEth(BigInt(balance))} for gas. `

  return [
    `${describeHealth(status)}.`,
    ...shown.flatMap((finding) => formatFinding(finding, isVerbose)),
    ...formatHiddenFindings(problems.slice(shown.length)),
    '',
    'Who is signing?',
    ...pools.lines.flatMap(({ poolId, text }) => formatRow(`Pool ${poolId}`, text)),
    ...wrap('  ', pools.rest ?? ''),
    ...(networkWaitsFor ? formatRow('Network', `no validator yet: ${networkWaitsFor}`) : []),
    '',
    'Safe to restart?',
    ...wrap('  ', describeStop(status.stop)),
    '',
    'Earnings',
    ...describeEarnings(status).flatMap(([name, text]) => formatRow(name, text)),
    '',
    ...wrap('', `This operator${served}${isVerbose ? '' : ' (--verbose shows more)'}`),
    // During the start, a finding says what the operator waits for.
    ...formatRow(
      'State',
      `${findings.some(({ code }) => code === 'STARTING') ? 'starting' : status.state}. ${gas}Backup: ${describeBackupStatus(status, now)}`,
    ),
    ...(status.forks ? formatRow('Fork', describeForks(status.forks)) : []),
    ...formatDraws(status, now),
  ]
}
