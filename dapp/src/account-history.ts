// An account's history as one list of rows. The headline, the chart, the table and the CSV file all come from it.
import { ZeroAddress } from 'ethers'
import { createMissingLogsError, getEventLogs, getEvents, getLogTime } from '#client/events.ts'
import { computeGains, type PricePoint, type RecordedMovement } from '#client/history.ts'
import { type BlockView, type Network, readEach } from '#client/network.ts'
import type { Overview } from '#client/queries.ts'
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

type Prices = { readonly overview: Overview; readonly history: readonly PricePoint[] }

/**
 * Reads an account's deposits, transfers, withdrawals, rewards and losses up to the view's block, the oldest first.
 * @throws ChainError HISTORY_PRUNED if the node lacks old logs.
 */
export async function getAccountHistory(
  network: Network,
  view: BlockView,
  holder: Holder,
  prices: Prices,
): Promise<readonly HistoryRow[]> {
  const { overview, history } = prices
  const events = await getAccountEvents(network, view, holder)
  const [losses, windDown] = await Promise.all([
    getRequestLosses(network, view, { ...holder, ...events }, prices),
    overview.isWoundDown ? readWindDown(network, view, holder.address) : undefined,
  ])
  // The price stops at the wind-down. Without a point there, each download would give the last reward a new date.
  const last = { ...overview, time: windDown?.time ?? overview.time }
  const gains = computeGains(windDown ? [...history, last] : history, events.movements, overview)

  const rows: readonly HistoryRow[] = [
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
    ...toPaymentRows('withdrawal claim', events.claims),
    ...toPaymentRows('wind-down payment', windDown?.payments ?? []),
  ]
  return rows.toSorted((a, b) => a.time - b.time)
}
