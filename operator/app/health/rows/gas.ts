// The findings about gas.

import { formatEth } from '#common/amounts.ts'
import { formatTime } from '#common/text.ts'
import type { Facts } from '../facts.ts'
import { LOW_BALANCE } from '../limits.ts'
import { type Case, NOTHING, type Row } from './row.ts'

const HOUR_MS = 3_600_000
/** The generic alert adds half an hour, which makes six. */
const HELD_BACK_MS = 5.5 * HOUR_MS

export const GAS_ROWS = {
  LOW_BALANCE: {
    title: 'the gas balance is low',
    blame: 'machine',
    subject: 'gas',
    stops: NOTHING,
    meaning: 'The account that pays for gas is nearly empty.',
    advice: 'send ETH to that account',
    find: ({ gas }) => gas && gas.balance < LOW_BALANCE && `${gas.account} has only ${formatEth(gas.balance)} for gas`,
  },
  GAS_HELD_BACK: {
    title: 'the gas limits hold transactions back',
    blame: 'machine',
    subject: 'gas',
    stops: NOTHING,
    meaning: 'The gas ceiling or the daily budget has been holding transactions back for hours.',
    advice: 'wait for cheaper gas, or raise --max-gas-price or --daily-gas-budget if this lasts for days',
    find: findHeldBackGas,
  },
} as const satisfies Readonly<Record<string, Row>>

function findHeldBackGas({ gasLimits, now }: Facts): Case | undefined {
  const since = gasLimits?.heldBackSince ?? now
  const [latest] = gasLimits?.heldBack.toSorted((a, b) => b.at - a.at) ?? []
  if (latest === undefined || now - since < HELD_BACK_MS) return undefined
  return `calls have been waiting since ${formatTime(since)}. The latest is ${latest.label}: ${latest.reason}`
}
