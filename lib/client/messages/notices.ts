import { WEI_PER_GWEI } from '#common/amounts.ts'
import { formatRoughDuration } from '#common/text.ts'
import type { Network } from '../network.ts'
import { computeExitFee, type Overview } from '../reads/queries.ts'
import { estimateProofPeriod, type Period, type WaitEstimate } from '../reads/wait-times.ts'

// What a staker should read before signing. The web page and the commands show the same texts.

/** How the web page or a command formats amounts (wei) and periods. */
export type TextStyle = { readonly ether: (wei: bigint) => string; readonly period: (period: Period) => string }

/** A short heading and its text. */
export type Notice = readonly [name: string, text: string]

/**
 * Is shown before a deployment, and wherever ETH is paid in. A test compares the documents that quote it. The date's
 * source is in docs/network.md, and the README names the date too.
 */
export const END_DATE_NOTICE: Notice = [
  'End date',
  'This network ends when Ethereum’s Izar fork replaces BLS signatures, possibly within weeks (as of 9 January 2027). Under its draft, withdrawals then stop until a wind-down returns your ETH four weeks later. If the draft changes, ETH can be lost.',
]

export const SLASHING_PAUSE_NOTICE =
  'A slashing pause is active: slashed pools may lose more ETH than the bonds cover, and their penalties are not proven yet. That takes at least 18 days, and can last for months.'

/**
 * Says what a top-up of a bond pays for, and whether the producer has to make it. Amounts are in wei.
 * @param missing The whole top-up.
 */
export function explainTopUp(
  { bond }: Pick<Network, 'bond'>,
  { missing, penalties }: { readonly missing: bigint; readonly penalties: bigint },
  { ether }: Pick<TextStyle, 'ether'>,
): string {
  // Shares round down, so a bond can lack a few wei more than its penalties.
  const shared = missing - penalties < WEI_PER_GWEI ? 0n : missing - penalties
  const need =
    penalties > bond / 2n
      ? 'A top-up is required, because a producer cannot check in while its own penalties exceed half a bond.'
      : 'No top-up is required until its own penalties exceed half a bond.'
  return `Of this sum, ${ether(penalties)} pays the producer’s own penalties, and ${ether(shared)} replaces losses that all bonds shared. ${need}`
}

/** @param fraction The result of `getReturnedFraction`. */
export function describeReturned(fraction: number): string {
  const percent = fraction > 0 && fraction < 0.01 ? 'less than 1' : Math.floor(fraction * 100)
  return `So far, ${percent}% of the network’s ETH has come back from the validators.`
}

/** The last percent may never come, because exiting validators can lose a little. */
export const isFullyReturned = (fraction: number): boolean => fraction >= 0.99

/**
 * Explains a redemption that pays less than the stake, which would otherwise read like a loss.
 * @param fraction The result of `getReturnedFraction`.
 */
export function explainRedemption(fraction: number): string {
  const progress = `${describeReturned(fraction)} bETH that you have already redeemed keeps its share of any ETH that arrives later.`
  if (isFullyReturned(fraction)) return progress
  return `${progress} Ethereum’s Izar fork exits all validators by itself. Before it, if no operator is running, they exit only when someone runs "openpools rescue all" or "openpools wind-down exit".`
}

/** Says for how long CDT stays locked. */
export const explainCdtLock = ({ cdtLockPeriod }: Pick<Network, 'cdtLockPeriod'>): string =>
  `You cannot unlock the CDT for about ${formatRoughDuration(cdtLockPeriod)}.`

/** Says why deposits are limited. */
export const explainDepositLimit = ({ maxLeverage }: Pick<Network, 'maxLeverage'>): string =>
  `The total stake is capped at ${maxLeverage} times the producers’ bonds, which absorb losses first.`

/** Returns what to know before a deposit. */
export function getDepositNotices(network: Network, { maxDeposit }: Overview, { ether }: TextStyle): readonly Notice[] {
  return [
    ['Fees', `${network.fee / 100}% of rewards, and ${network.exitFee / 100}% of what you withdraw.`],
    [
      'Rewards',
      'ETH earns nothing in Ethereum’s entry queue, which can take months. All stakers share that cost through a lower rate.',
    ],
    [
      'Withdrawing',
      `That normally takes up to ${formatRoughDuration(2 * network.balanceProofInterval)} if enough ETH is available. Otherwise it takes longer: months, when Ethereum’s queues are long.`,
    ],
    ['Capacity', `${ether(maxDeposit)} can be staked now. ${explainDepositLimit(network)}`],
    END_DATE_NOTICE,
  ]
}

/** `MAX_PENDING_POOLS` in PoolWithdrawals.sol. */
const MAX_PENDING_POOLS = 1_024n

/**
 * Returns what to know before a request for `amount` (wei) of a stake.
 * @param waits Undefined if the estimate is missing. That must never keep a staker from withdrawing.
 */
export function getWithdrawalNotices(
  network: Network,
  overview: Overview,
  waits: WaitEstimate | undefined,
  amount: bigint,
  style: TextStyle,
): readonly Notice[] {
  const fee = computeExitFee(network, amount)
  return [
    ['You receive', `${style.ether(amount - fee)}, or less if stakers bear a loss before it is paid.`],
    ['Exit fee', `${style.ether(fee)} (${network.exitFee / 100}%). It goes to the stakers who stay.`],
    ['Wait', describeWait(network, overview, waits, amount - fee, style)],
    ['Final', 'A request earns nothing, and cannot be cancelled.'],
  ]
}

function describeWait(
  network: Network,
  overview: Overview,
  waits: WaitEstimate | undefined,
  payout: bigint,
  { ether, period }: TextStyle,
): string {
  if (overview.isSlashingPaused) return 'No request is paid until the slashing pause ends, which can take months.'
  if (overview.windDownFrom !== undefined) return 'Unknown, because the balance proofs are late.'

  if (payout <= overview.freeEther) {
    const proofPeriod = period(estimateProofPeriod(network, overview, overview.time))
    return `The ETH is available. Your payment waits for a balance proof taken at least ${formatRoughDuration(network.minRequestAge)} after the request. That proof is expected ${proofPeriod}.`
  }

  const free =
    overview.freeEther > 0n ? `Only ${ether(overview.freeEther)} is available now.` : 'No ETH is available now.'
  const allocated =
    overview.allocatedEther > 0n
      ? ` The ${ether(overview.allocatedEther)} allocated to new pools cannot be used for withdrawals.`
      : ''
  const waves =
    payout - overview.freeEther > MAX_PENDING_POOLS * network.parameters.maxPoolSize
      ? ' At most 1,024 pools return ETH at a time, so the open requests are paid in several waves.'
      : ''
  return `${free}${allocated} ${describeQueues(waits, payout)}${waves} New deposits can pay you sooner.`
}

function describeQueues(waits: WaitEstimate | undefined, payout: bigint): string {
  if (waits === undefined) return 'The wait is unknown: your ETH has to pass Ethereum’s queues, which can take months.'
  return waits.reachable !== undefined && payout > waits.reachable
    ? 'Some of your ETH has to pass Ethereum’s entry queue first, and then its exit queue. That can take months.'
    : 'Validators return ETH through Ethereum’s exit queue. That takes days, or months when many are leaving.'
}
