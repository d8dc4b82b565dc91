import { ethText } from '../../client/amounts.ts'
import type { Notice, Style } from '../../client/notices.ts'
import type { WithdrawalRequest } from '../../client/queries.ts'
import type { Period } from '../../client/wait-times.ts'

const STAGES: Readonly<Record<WithdrawalRequest['stage'], string>> = {
  asked: 'waits for a count',
  counted: 'is counted, and its ETH comes back from the pools',
  ready: 'can be claimed',
}

/** Says where a withdrawal request stands. */
export function requestText({ id, stage, amount, claimable }: WithdrawalRequest): string {
  const part = stage !== 'ready' && claimable > 0n ? `; ${ethText(claimable)} can be claimed already` : ''
  return `request ${id} for ${ethText(stage === 'ready' ? claimable : amount)} ${STAGES[stage]}${part}`
}

const timeText = (seconds: number): string => `${new Date(seconds * 1_000).toISOString().slice(0, 16).replace('T', ' ')} UTC`

/** Says when something is expected. */
export const periodText = ({ from, to }: Period): string =>
  to === undefined
    ? `after ${timeText(from)}`
    : timeText(from) === timeText(to)
      ? `at about ${timeText(to)}`
      : `between ${timeText(from)} and ${timeText(to)}`

export const STYLE: Style = { ether: ethText, period: periodText }

export const noticeText = ([name, text]: Notice): string => `${name}: ${text}`
