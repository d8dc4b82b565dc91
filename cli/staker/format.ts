import type { Notice, TextStyle } from '#client/messages/notices.ts'
import type { Overview, WithdrawalRequest } from '#client/reads/queries.ts'
import type { Period } from '#client/reads/wait-times.ts'
import { formatEth } from '#common/amounts.ts'
import { formatTime } from '#common/text.ts'

const STAGE_TEXTS: Readonly<Record<WithdrawalRequest['stage'], string>> = {
  awaitingProof: 'is waiting for a balance proof',
  awaitingEther: 'is waiting for ETH from the validators',
  ready: 'can be claimed',
}

/** Describes a withdrawal request and its stage. */
export function formatRequest(
  { id, stage, amount, claimable }: WithdrawalRequest,
  { isWoundDown }: Pick<Overview, 'isWoundDown'>,
): string {
  const state =
    isWoundDown && stage !== 'ready' ? 'has to be redeemed instead, after the wind-down' : STAGE_TEXTS[stage]
  const partialPayment = stage !== 'ready' && claimable > 0n ? `; ${formatEth(claimable)} can already be claimed` : ''
  return `request ${id} for ${formatEth(stage === 'ready' ? claimable : amount)} ${state}${partialPayment}`
}

/** Formats the period in which something is expected. */
export function formatPeriod({ from, to }: Period): string {
  const first = formatTime(from * 1_000)
  if (to === undefined) return `after ${first}`

  const last = formatTime(to * 1_000)
  return first === last ? `at about ${last}` : `between ${first} and ${last}`
}

export const TEXT_STYLE: TextStyle = { ether: formatEth, period: formatPeriod }

export const formatNotice = ([name, text]: Notice): string => `${name}: ${text}`
