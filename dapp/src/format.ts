import { formatEther } from 'ethers'
import type { MemberPay } from '#client/reads/producers.ts'
import type { Period } from '#client/reads/wait-times.ts'
import { ROUNDING_TOLERANCE } from '#common/amounts.ts'
import { isLocalChain } from '#common/local-chain.ts'

const GROUPS = new Intl.NumberFormat('en', { maximumFractionDigits: 0 })

/**
 * Returns the absolute value plus a few wei, so that a stake of 5 ETH minus 1 wei of rounding is not shown as 4.9999.
 */
const toDisplayMagnitude = (wei: bigint, digits: number): bigint =>
  (wei < 0n ? -wei : wei) + (wei === 0n || digits === 18 ? 0n : ROUNDING_TOLERANCE)

/** Formats wei as ETH, rounded down: "1,234.5678". An amount that is too small for `digits` is "< 0.0001". */
export function formatAmount(wei: bigint, digits = 4): string {
  const magnitude = toDisplayMagnitude(wei, digits)
  const unit = 10n ** BigInt(18 - digits)
  if (magnitude > 0n && magnitude < unit) return `< ${formatEther(unit)}`

  const [whole = '0', fraction = ''] = formatEther(magnitude - (magnitude % unit)).split('.')
  const decimals = fraction.replace(/0+$/, '')
  return `${wei < 0n ? '−' : ''}${GROUPS.format(BigInt(whole))}${decimals === '' ? '' : `.${decimals}`}`
}

/** Like `formatAmount`, for a token without shares, such as CDT. It never shows more than there is. */
export const formatTokens = (wei: bigint): string =>
  formatAmount(wei > ROUNDING_TOLERANCE ? wei - ROUNDING_TOLERANCE : wei)

/** Formats a typed amount for its button. A refused one has all its digits, or it could look like the limit. */
export const formatTyped = (wei: bigint, refusal: string | undefined): string =>
  formatAmount(wei, refusal === undefined ? 4 : 18)

/** Like `formatAmount`, for an estimate: "about 1.5", but "< 0.0001" and "0". */
export function formatEstimate(wei: bigint, digits = 4): string {
  const text = formatAmount(wei, digits)
  return wei === 0n || text.startsWith('<') ? text : `about ${text}`
}

/** Formats wei as ETH with exactly `digits` decimals, so that the numbers in a column line up. */
export function formatFixed(wei: bigint, digits = 6): string {
  const magnitude = toDisplayMagnitude(wei, digits)
  const [whole = '0', fraction = ''] = formatEther(magnitude).split('.')
  return `${wei < 0n ? '−' : ''}${GROUPS.format(BigInt(whole))}.${fraction.padEnd(digits, '0').slice(0, digits)}`
}

export const formatPercent = (part: number): string => `${(part * 100).toFixed(2)}%`.replace('-', '−')

const DAYS = new Intl.DateTimeFormat('en', { dateStyle: 'medium' })
const TIME_PARTS = {
  month: 'short',
  day: 'numeric',
  hour: '2-digit',
  minute: '2-digit',
  hourCycle: 'h23',
} as const
const TIMES = new Intl.DateTimeFormat('en', TIME_PARTS)

/** "Dec 24, 2026" */
export const formatDate = (seconds: number): string => DAYS.format(seconds * 1_000)
/** "Dec 24, 09:30" */
export const formatDateTime = (seconds: number): string => TIMES.format(seconds * 1_000)

// A statement's periods are in UTC, so all of its times are.
const UTC_DAYS = new Intl.DateTimeFormat('en', { dateStyle: 'medium', timeZone: 'UTC' })
const UTC_TIMES = new Intl.DateTimeFormat('en', { ...TIME_PARTS, timeZone: 'UTC' })
const FULL_TIMES = new Intl.DateTimeFormat('en', { ...TIME_PARTS, year: 'numeric', timeZone: 'UTC' })

/** Like `formatDate`, in UTC. */
export const formatUtcDate = (seconds: number): string => UTC_DAYS.format(seconds * 1_000)
/** Like `formatDateTime`, in UTC. */
export const formatUtcTime = (seconds: number): string => UTC_TIMES.format(seconds * 1_000)
/** "Dec 24, 2026, 09:30 UTC" */
export const formatFullTime = (seconds: number): string => `${FULL_TIMES.format(seconds * 1_000)} UTC`

const SHORT_DAYS = new Intl.DateTimeFormat('en', { month: 'short', day: 'numeric' })

/**
 * "Dec 24 – 26" in one line, "Dec 24, 09:30 – 14:00" within a day, or "from Dec 24" without an end.
 */
export function formatPeriod({ from, to }: Period): string {
  if (to === undefined) return `from ${SHORT_DAYS.format(from * 1_000)}`
  if (formatDate(from) === formatDate(to)) return TIMES.formatRange(from * 1_000, to * 1_000)
  return SHORT_DAYS.formatRange(from * 1_000, to * 1_000).replaceAll(/\s/g, '\u00a0')
}

/** "1 pool", "1,000 pools" */
export const formatCount = (count: number, noun: string): string =>
  `${GROUPS.format(count)} ${noun}${count === 1 ? '' : 's'}`

/** "about 68 MB", for the estimated size of a download. */
export const formatMegabytes = (bytes: number): string => `about ${GROUPS.format(Math.ceil(bytes / 1e6))} MB`

const CHAINS: Readonly<Record<string, string>> = { 1: 'Ethereum', 560048: 'Hoodi testnet' }

/** Names any chain, such as a wallet's. */
export const getChainName = (id: bigint): string => CHAINS[String(id)] ?? `chain ${id}`

/** Names the page's own chain within a sentence, with the words of its header. */
export const getOwnChainName = (id: bigint): string => (isLocalChain(id) ? 'the local test chain' : getChainName(id))

export const shortenAddress = (address: string): string => `${address.slice(0, 6)}…${address.slice(-4)}`

/** Parses the id of a pool or a producer, or a page number. Undefined for any other text. */
export const parseId = (text: string): number | undefined => (/^[1-9]\d{0,8}$/.test(text) ? Number(text) : undefined)

type Paid = readonly Pick<MemberPay, 'participation' | 'ether'>[]

export const averageParticipation = (paid: Paid): number =>
  paid.reduce((sum, { participation }) => sum + participation, 0) / paid.length
export const sumPay = (paid: Paid): bigint => paid.reduce((sum, { ether }) => sum + ether, 0n)

/** Returns a contract's name in Solidity, from its field in the registry. */
export const toSolidityName = (field: string): string =>
  field === 'views' ? 'NetworkViews' : field.charAt(0).toUpperCase() + field.slice(1)
