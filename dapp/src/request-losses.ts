import { getEvents } from '#client/events.ts'
import { findLatestLoss, type PricePoint, type RecordedMovement } from '#client/history.ts'
import { type BlockView, type Network, readEach } from '#client/network.ts'
import { computeExitFee, convertToAssets, type Overview } from '#client/queries.ts'

type Account = { readonly address: string; readonly movements: readonly RecordedMovement[] }
type Prices = { readonly overview: Overview; readonly history: readonly PricePoint[] }

/**
 * Returns the wei that an account's withdrawal requests lost while they waited. A request's shares have left the
 * account, so its balance does not show that loss. This reads nothing unless the price fell after one of the requests.
 * Requests that the account made for another owner are not counted.
 */
export async function getRequestLosses(
  network: Network,
  view: BlockView,
  { address, movements }: Account,
  { overview, history }: Prices,
): Promise<bigint> {
  // A loss has the time of its snapshot, but reaches the price only when that proof completes, up to a day later.
  const lastLossAt = (findLatestLoss(history)?.time ?? Number.NEGATIVE_INFINITY) + network.balanceProofInterval
  const exposed = movements.filter(
    ({ time, exitFee, shares }) => exitFee !== undefined && shares < 0n && time <= lastLossAt,
  )
  if (exposed.length === 0) return 0n

  const contract = 'withdrawalQueue'
  const hashes = new Set(exposed.map(({ transactionHash }) => transactionHash))
  const owned = await getEvents(network, view, { contract, event: 'WithdrawalRequested', indexed: [null, address] })
  const requests = owned.filter(({ log }) => hashes.has(log.transactionHash))
  const [first] = requests
  if (first === undefined) return 0n

  const query = {
    contract,
    indexed: [requests.map(({ values }) => Number(values.requestId))],
    fromBlock: first.log.blockNumber,
  } as const
  const payments = await getEvents(network, view, { ...query, event: 'WithdrawalPaid' })
  const returns = overview.isWoundDown ? await getEvents(network, view, { ...query, event: 'WithdrawalReturned' }) : []

  const losses = await readEach(requests, async ({ values: { requestId, value } }) => {
    const paid = payments.reduce((sum, { values }) => (values.requestId === requestId ? sum + values.payment : sum), 0n)
    const returned = returns.find(({ values }) => values.requestId === requestId)?.values
    const { shares: unpaidShares } = returned ?? (await view.read(contract, 'request', requestId))
    const unpaid = convertToAssets(overview, unpaidShares)
    const loss = value - paid - (unpaid - computeExitFee(network, unpaid))
    return loss > 0n ? loss : 0n
  })
  return losses.reduce((sum, loss) => sum + loss, 0n)
}
