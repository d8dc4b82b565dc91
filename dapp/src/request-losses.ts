import { getEvents, getLogTime } from '#client/events.ts'
import { findLatestLoss, type PricePoint, type RecordedMovement } from '#client/history.ts'
import { type BlockView, type Network, readEach } from '#client/network.ts'
import { computeExitFee, convertToAssets, type Overview } from '#client/queries.ts'
import { ROUNDING_TOLERANCE } from '#common/amounts.ts'

type Account = { readonly address: string; readonly movements: readonly RecordedMovement[] }
type Prices = { readonly overview: Overview; readonly history: readonly PricePoint[] }

/** What a withdrawal request lost while it waited. */
export type RequestLoss = {
  /** When the request was paid in full or reversed, in seconds since 1970. Undefined while it is waiting. */
  readonly time: number | undefined
  /** Wei. Negative if a request was reversed after a wind-down, and so got back the rewards of its waiting time. */
  readonly loss: bigint
  /** The transaction that made the request. */
  readonly transactionHash: string
}

/** A smaller relative fall of the price is only the rounding of floats. */
const MIN_FALL = 1e-14

/** Returns the transactions of the requests whose result can differ from their value when they were made. */
function listExposed(network: Network, movements: readonly RecordedMovement[], { overview, history }: Prices) {
  // A loss has the time of its snapshot, but reaches the price only when that proof completes, up to a day later.
  const lastLossAt = (findLatestLoss(history)?.time ?? Number.NEGATIVE_INFINITY) + network.balanceProofInterval
  const prices = [...history, overview].map(({ time, totalAssets, totalShares }) => ({
    time,
    price: Number(totalAssets) / Number(totalShares),
  }))
  const hasFallenSince = ({ time, amount = 0n, shares }: RecordedMovement) => {
    const floor = (Number(amount) / Number(shares)) * (1 - MIN_FALL)
    return prices.some((later) => later.time >= time && later.price < floor)
  }

  const hasReversal = movements.some(({ exitFee, shares }) => exitFee !== undefined && shares > 0n)
  const exposed = movements
    .filter(({ exitFee, shares }) => exitFee !== undefined && shares < 0n)
    .filter((request) => hasReversal || request.time <= lastLossAt || hasFallenSince(request))
  return new Set(exposed.map(({ transactionHash }) => transactionHash))
}

/**
 * Returns what an account's withdrawal requests lost while they waited. A request's shares have left the account, so
 * its balance does not show that loss. This reads nothing unless the price fell after a request, or one was reversed.
 * Requests that the account made for another owner are not counted.
 * @throws Like `getEvents`.
 */
export async function getRequestLosses(
  network: Network,
  view: BlockView,
  { address, movements }: Account,
  prices: Prices,
): Promise<readonly RequestLoss[]> {
  const { overview } = prices
  const hashes = listExposed(network, movements, prices)
  if (hashes.size === 0) return []

  const contract = 'withdrawalQueue'
  const owned = await getEvents(network, view, { contract, event: 'WithdrawalRequested', indexed: [null, address] })
  const requests = owned.filter(({ log }) => hashes.has(log.transactionHash))
  const [first] = requests
  if (first === undefined) return []

  const query = {
    contract,
    indexed: [requests.map(({ values }) => Number(values.requestId))],
    fromBlock: first.log.blockNumber,
  } as const
  const payments = await getEvents(network, view, { ...query, event: 'WithdrawalPaid' })
  const returns = overview.isWoundDown ? await getEvents(network, view, { ...query, event: 'WithdrawalReturned' }) : []

  const losses = await readEach(requests, async ({ log, values: { requestId, value } }): Promise<RequestLoss[]> => {
    const ownPayments = payments.filter(({ values }) => values.requestId === requestId)
    const paid = ownPayments.reduce((sum, { values }) => sum + values.payment, 0n)
    const lastPayment = ownPayments.find(({ values }) => values.isWhole)
    const returned = returns.find(({ values }) => values.requestId === requestId)
    const unpaidShares = lastPayment
      ? 0n
      : (returned?.values ?? (await view.read(contract, 'request', requestId))).shares
    const unpaid = convertToAssets(overview, unpaidShares)

    const loss = value - paid - (unpaid - computeExitFee(network, unpaid))
    const hasGained = returned?.values.owner === address && loss < -ROUNDING_TOLERANCE
    if (loss <= ROUNDING_TOLERANCE && !hasGained) return []

    const end = lastPayment ?? returned
    return [{ time: end && (await getLogTime(network, end.log)), loss, transactionHash: log.transactionHash }]
  })
  return losses.flat()
}
