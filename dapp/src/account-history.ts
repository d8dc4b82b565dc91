// An account's history as one list of rows. The headline, the chart, the table and the CSV file all come from it.
import { type Log, ZeroAddress } from 'ethers'
import { createMissingLogsError, decodeEvent, getEventLogs, getEvents, getLogTime } from '#client/events.ts'
import { computeGains, type PricePoint, type RecordedMovement } from '#client/history.ts'
import { type BlockView, type Network, readEach } from '#client/network.ts'
import type { Overview } from '#client/queries.ts'
import { findLogTime } from '#rpc/log-time.ts'
import { type AccountEvents, getAccountEvents, type Holder, type Payment, toPayment } from './account-events.ts'
import { getRequestLosses } from './request-losses.ts'

/** An event, or the reward of a period. Amounts are in wei, and `time` is in seconds since 1970. */
export type HistoryRow = {
  readonly time: number
  readonly type: string
  /** All changes add up to the stake. A payment of ETH has none: the stake shrank earlier. */
  readonly stakeChange?: bigint
  readonly exitFee?: bigint | undefined
  readonly claimed?: bigint
  readonly stake?: bigint
  readonly transactionHash?: string
  /** What a withdrawal request lost while it waited. That is no change of the stake, which the request had left. */
  readonly requestLoss?: bigint
}

/** Returns the wei that a row has gained or lost, before exit fees. */
export const getGain = ({ type, stakeChange = 0n, requestLoss = 0n }: HistoryRow): bigint =>
  (type === 'reward' ? stakeChange : 0n) - requestLoss

/** Adds up a history, in wei. `earned` is the result after the other two. */
export function sumHistory(rows: readonly HistoryRow[]) {
  const sum = (select: (row: HistoryRow) => bigint | undefined) =>
    rows.reduce((total, row) => total + (select(row) ?? 0n), 0n)
  const exitFees = sum(({ exitFee }) => exitFee)
  return { earned: sum(getGain) - exitFees, exitFees, requestLosses: sum(({ requestLoss }) => requestLoss) }
}

function classifyMovement({ addresses }: Network, movement: RecordedMovement, events: AccountEvents): string {
  const { shares, exitFee, counterparty, transactionHash } = movement

  if (shares < 0n) {
    if (exitFee !== undefined) return 'withdrawal request'
    if (counterparty === addresses.windDown) return 'wind-down redemption'
    return counterparty === ZeroAddress ? 'redemption' : 'transfer out'
  }

  switch (counterparty) {
    case ZeroAddress:
      return 'deposit'
    case addresses.withdrawalQueue:
      return 'withdrawal reversed'
    case addresses.payroll:
      return events.upkeepClaims.has(transactionHash) ? 'upkeep pay' : 'producer pay'
    case addresses.producers:
      return events.bondWithdrawals.has(transactionHash) ? 'bond withdrawal' : 'dispute reward'
    case addresses.cdtStaking:
      return 'CDT earnings'
    default:
      return 'transfer in'
  }
}

/** When each network was wound down. That happens only once. */
const windDownTimes = new WeakMap<Network, number>()

/** Reads when the network was wound down, and what an account has been paid since. */
async function readWindDown(network: Network, view: BlockView, address: string) {
  let time = windDownTimes.get(network)

  if (time === undefined) {
    const [declared] = await getEventLogs(network, view, { contract: 'windDown', event: 'Declared', indexed: [] })
    if (declared === undefined) throw createMissingLogsError()
    time = await getLogTime(network, declared)
    windDownTimes.set(network, time)
  }

  const redeemed = await getEvents(network, view, { contract: 'windDown', event: 'Redeemed', indexed: [address] })
  return { time, payments: await readEach(redeemed, ({ log, values }) => toPayment(network, log, values.amount)) }
}

const toPaymentRows = (type: string, payments: readonly Payment[]): readonly HistoryRow[] =>
  payments.filter(({ amount }) => amount > 0n).map(({ amount, ...payment }) => ({ ...payment, type, claimed: amount }))

async function readClaimRows(network: Network, logs: readonly Log[]): Promise<readonly HistoryRow[]> {
  const payments = await readEach(logs, (log) =>
    toPayment(network, log, decodeEvent('withdrawalQueue', 'WithdrawalClaimed', log).amount),
  )
  return toPaymentRows('withdrawal claim', payments)
}

export type AccountHistory = {
  /** The oldest first. Only claims can be missing, and they change no sum. */
  readonly rows: readonly HistoryRow[]
  /** The number of claims that `rows` leaves out. */
  readonly omittedCount: number
  /** Returns `rows` with all claims. */
  readonly readAllRows: () => Promise<readonly HistoryRow[]>
}

type Prices = { readonly overview: Overview; readonly history: readonly PricePoint[] }

/**
 * Reads an account's deposits, transfers, withdrawals, rewards and losses up to the view's block.
 * @param recentClaims If the node's logs have no timestamps, each claim costs a request. Then only this many of the
 *   latest claims are read, and the first, which may begin the history.
 * @throws ChainError HISTORY_PRUNED if the node lacks old logs.
 */
export async function getAccountHistory(
  network: Network,
  view: BlockView,
  holder: Holder,
  prices: Prices,
  recentClaims = Number.POSITIVE_INFINITY,
): Promise<AccountHistory> {
  const { overview, history } = prices
  const events = await getAccountEvents(network, view, holder)
  const claims = events.claims.filter(
    (log, index, { length }) => index === 0 || index >= length - recentClaims || findLogTime(log) !== undefined,
  )
  const [claimRows, losses, windDown] = await Promise.all([
    readClaimRows(network, claims),
    getRequestLosses(network, view, { ...holder, ...events }, prices),
    overview.isWoundDown ? readWindDown(network, view, holder.address) : undefined,
  ])
  // The price stops at the wind-down. Without a point there, each download would give the last reward a new date.
  const last = { ...overview, time: windDown?.time ?? overview.time }
  const gains = computeGains(windDown ? [...history, last] : history, events.movements, overview)

  const stakeRows: readonly HistoryRow[] = [
    ...gains.flatMap(({ time, gain, balance, movements }) => [
      ...movements.map((movement) => ({
        ...movement,
        type: classifyMovement(network, movement, events),
        stakeChange: movement.amount,
      })),
      { time, type: 'reward', stakeChange: gain, stake: balance },
    ]),
    ...losses.map(({ time = last.time, loss, transactionHash }) => ({
      time,
      type: loss > 0n ? 'request loss' : 'request gain',
      requestLoss: loss,
      transactionHash,
    })),
  ]
  const redemptionRows = toPaymentRows('wind-down payment', windDown?.payments ?? [])
  const merge = (rows: readonly HistoryRow[]) =>
    [...stakeRows, ...rows, ...redemptionRows].sort((a, b) => a.time - b.time)
  return {
    rows: merge(claimRows),
    omittedCount: events.claims.length - claims.length,
    readAllRows: async () => merge(await readClaimRows(network, events.claims)),
  }
}
