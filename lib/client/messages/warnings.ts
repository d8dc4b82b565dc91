// The bad states of a network that a staker must hear about. The page shows them above every screen, and the commands
// next to their figures, so that no one reads of rewards without them.

import { formatRoughDuration, formatTime } from '#common/text.ts'
import type { Network } from '../network.ts'
import { findEarningsGap, findLargestFall, hasUnrecordedProof, type PricePoint } from '../reads/price-history.ts'
import type { Overview } from '../reads/queries.ts'
import { SLASHING_PAUSE_NOTICE } from './notices.ts'

export type WarningFacts = {
  readonly network: Pick<Network, 'balanceProofInterval'>
  readonly overview: Pick<Overview, 'time' | 'isWoundDown' | 'isSlashingPaused' | 'hasUnprovenSlashing'> &
    Pick<Overview, 'lastProofAt' | 'windDownFrom' | 'totalAssets' | 'totalShares'>
  /** The result of `getPriceHistory`. */
  readonly history: readonly PricePoint[]
}

/** A loss is shown for as long as it is part of the page's APR. */
const LOSS_SECONDS = 30 * 86_400

/** Each function returns the text of its warning, if that applies. */
export const WARNINGS = {
  WOUND_DOWN: ({ overview }) =>
    overview.isWoundDown &&
    'This network is wound down. It no longer pays rewards or withdrawal requests. Redeem your share of its ETH on the staking page, or with "openpools rescue all" or "openpools wind-down redeem".',

  SLASHING_PAUSE: ({ overview }) =>
    overview.isSlashingPaused &&
    `${SLASHING_PAUSE_NOTICE} Balances may still fall. In the meantime, no one can stake, no withdrawal is paid, and no bond can be withdrawn.`,

  // Only a balance proof starts the pause, and expensive gas can delay that proof for days.
  UNPROVEN_SLASHING: ({ overview }) =>
    overview.hasUnprovenSlashing &&
    !overview.isSlashingPaused &&
    !overview.isWoundDown &&
    'A pool was slashed, and no balance proof has covered that yet. The price of bETH may fall, although the producers’ bonds pay first.',

  RECENT_LOSS({ overview, history }) {
    // The history leaves out the proofs of a slashing pause, which can book losses too.
    const current = { ...overview, time: overview.lastProofAt }
    const fall = findLargestFall([...history, current], { since: overview.time - LOSS_SECONDS, lookBack: LOSS_SECONDS })
    if (fall === undefined) return false

    const [from, to] = [fall.from, fall.to].map((time) => formatTime(time * 1_000).slice(0, 10))
    const period = from === to ? `on ${to}` : `between ${from} and ${to}`
    // We cannot tell which proof in a pause booked the loss. With the latest proof's date, it would look new every day.
    const isUndated = fall.to === current.time && hasUnrecordedProof(overview, history)
    const when = isUndated ? `after ${from}` : period
    const percent = Number((fall.fraction * 100).toPrecision(3))
    return `bETH lost ${percent}% of its value ${when}, because losses exceeded the reserve and the producers’ bonds. Withdrawal requests that were waiting bore those losses too.`
  },

  // The contracts cannot tell Izar from absent operators, so the text has to be true in both cases.
  STALE_PRICE({ overview: { time, lastProofAt, windDownFrom, isSlashingPaused } }) {
    if (windDownFrom === undefined) return false

    const when = windDownFrom <= time ? 'now' : `from ${formatTime(windDownFrom * 1_000)}`
    const bonds = isSlashingPaused
      ? 'During a slashing pause that burns all bonds, so no operator does it.'
      : 'The producers’ bonds will no longer absorb an unproven loss first.'
    return `The balances have gone unproven for ${formatRoughDuration(time - lastProofAt)}, and new withdrawals wait for a proof. Anyone can send it with "openpools prove-balances", unless Ethereum’s Izar fork has ended the network. "openpools rescue" can claim older requests. Without a proof, anyone can end the network for good ${when}, with "openpools wind-down declare". You then redeem your share as the validators’ ETH returns, without an exit fee. ${bonds}`
  },

  // The contracts keep taking deposits when their validators are gone, as after a fork that replaces BLS signatures.
  STOPPED_EARNING({ network, overview, history }) {
    const seconds = overview.isWoundDown ? undefined : findEarningsGap(network, history)
    return (
      seconds !== undefined &&
      `This network has stopped earning: bETH has gained almost nothing for ${formatRoughDuration(seconds)} or more. Its validators may have exited permanently. A deposit may then earn nothing, and withdrawing it can take months.`
    )
  },
} as const satisfies Readonly<Record<string, (facts: WarningFacts) => string | false>>

export type WarningCode = keyof typeof WARNINGS
export type Warning = { readonly code: WarningCode; readonly text: string }

/** Returns the warnings that apply to a network, the gravest first. A healthy network has none. */
export const listWarnings = (facts: WarningFacts): readonly Warning[] =>
  (Object.keys(WARNINGS) as WarningCode[]).flatMap((code) => {
    const text = WARNINGS[code](facts)
    return text === false ? [] : { code, text }
  })
