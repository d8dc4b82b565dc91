import { claimInBatches } from '../../client/actions.ts'
import { formatEth } from '../../client/amounts.ts'
import type { Address } from '../../client/ids.ts'
import { getLatestView } from '../../client/network.ts'
import { getWithdrawalNotices, SLASHING_PAUSE_NOTICE } from '../../client/notices.ts'
import { computeStakeValue, getOverview, getWithdrawalRequests } from '../../client/queries.ts'
import { estimateClaimPeriod, estimateWaits } from '../../client/wait-times.ts'
import { StakerError } from '../../upkeep/rescue/account.ts'
import {
  type Amount,
  buildRequestCalls,
  parseClaimedAmount,
  parseWithdrawalRequest,
  readHoldings,
} from '../../upkeep/rescue/requests.ts'
import {
  confirmAndSend,
  connect,
  connectAccount,
  printResult,
  type ReadFlags,
  resolveAddress,
  type WalletFlags,
} from './connection.ts'
import { formatNotice, formatPeriod, formatRequest, TEXT_STYLE } from './format.ts'

export async function showRequests(owner: Address | undefined, flags: ReadFlags): Promise<void> {
  const address = await resolveAddress(owner, flags)
  const network = await connect(flags)
  const view = await getLatestView(network)
  const overview = await getOverview(network, view)
  const [open, waits] = await Promise.all([
    getWithdrawalRequests(view, overview, address),
    estimateWaits(network, view, overview),
  ])
  const dated = open.map((request) => ({
    ...request,
    ...(request.stage !== 'ready' && { ready: estimateClaimPeriod(network, overview, waits, request) }),
  }))
  const texts = dated.map(
    (request) =>
      `${formatRequest(request)}${request.ready === undefined ? '' : `, ready ${formatPeriod(request.ready)}`}`,
  )
  const pauseNotice = overview.isSlashingPaused ? [`${SLASHING_PAUSE_NOTICE} No request is paid until then.`] : []
  const data = { address, requests: dated, isSlashingPaused: overview.isSlashingPaused }
  printResult(
    flags,
    open.length === 0 ? `${address} has no open withdrawal requests` : [...texts, ...pauseNotice],
    data,
  )
}

export async function withdraw(requested: Amount, flags: WalletFlags): Promise<void> {
  const account = await connectAccount(flags, { skipVerification: true })
  const holdings = await readHoldings(account)
  const transactions = buildRequestCalls(account, holdings, requested)
  const { network } = account
  const amount = requested === 'all' ? computeStakeValue(holdings.overview, holdings) : requested
  const view = await getLatestView(network)
  const overview = await getOverview(network, view)
  const notices = getWithdrawalNotices(
    network,
    overview,
    await estimateWaits(network, view, overview),
    amount,
    TEXT_STYLE,
  )
  const hasDependentTransaction = transactions.length > 1
  const title = `Withdraw ${formatEth(amount)} of your stake.${hasDependentTransaction ? ' A first transaction turns wbETH into bETH.' : ''}`
  await confirmAndSend(
    flags,
    account,
    { summary: [title, ...notices.map(formatNotice)], transactions, hasDependentTransaction },
    (receipt) => {
      const data = parseWithdrawalRequest(network, receipt)
      const next = '"openpools requests" tells how far it is, and "openpools claim" gets its ETH'
      return { message: `request ${data.requestId} for ${formatEth(data.amount)} is queued; ${next}`, data }
    },
  )
}

export async function claim(requestId: bigint | undefined, flags: WalletFlags): Promise<void> {
  const account = await connectAccount(flags, { skipVerification: true })
  const { network, address } = account
  const { open } = await readHoldings(account)
  const requestIds =
    requestId === undefined ? open.filter(({ claimable }) => claimable > 0n).map(({ id }) => id) : [requestId]
  if (requestIds.length === 0) {
    const waiting = open.length === 0 ? '' : `: ${open.map(formatRequest).join('; ')}`
    throw new StakerError('NOTHING_TO_CLAIM', `${address} has nothing to claim now${waiting}`)
  }
  const payout = open.filter(({ id }) => requestIds.includes(id)).reduce((sum, { claimable }) => sum + claimable, 0n)
  const summary = [
    `Claim ${requestIds.length === 1 ? `request ${requestIds[0]}` : `${requestIds.length} requests`}. You receive ${formatEth(payout)}.`,
  ]
  await confirmAndSend(
    flags,
    account,
    { summary, transactions: await claimInBatches(network, requestIds, address) },
    (_, receipts) => {
      const amount = receipts.reduce((sum, receipt) => sum + parseClaimedAmount(network, receipt), 0n)
      return { message: `${formatEth(amount)} paid to ${address}`, data: { requestIds, amount } }
    },
  )
}
