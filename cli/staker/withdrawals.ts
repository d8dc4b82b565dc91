import { setTimeout as sleep } from 'node:timers/promises'
import { claimInBatches } from '#client/actions.ts'
import { type BlockView, getLatestView, type Network } from '#client/network.ts'
import { getWithdrawalNotices, SLASHING_PAUSE_NOTICE } from '#client/notices.ts'
import {
  computeStakeValue,
  dropDust,
  getOverview,
  getWithdrawalRequests,
  type Overview,
  type WithdrawalRequest,
} from '#client/queries.ts'
import { explainError } from '#client/refusals.ts'
import { estimateClaimPeriod, estimateWaits, type WaitEstimate } from '#client/wait-times.ts'
import { formatEth } from '#common/amounts.ts'
import type { Address } from '#common/ids.ts'
import { StakerError } from '#upkeep/staker/account.ts'
import {
  type Amount,
  buildRequestCalls,
  type Holder,
  parseClaimedAmount,
  parseWithdrawalRequest,
  readHoldings,
  readOpenRequests,
} from '#upkeep/staker/requests.ts'
import { askYesOrNo } from '../support/confirm.ts'
import {
  confirmAndSend,
  connect,
  connectLeavingAccount,
  printResult,
  type ReadFlags,
  resolveAddress,
  type WalletFlags,
} from './connection.ts'
import { formatNotice, formatPeriod, formatRequest, TEXT_STYLE } from './format.ts'

/** How long a command waits for the estimate of the wait times before it continues without one. */
const ESTIMATE_TIMEOUT_MS = 10_000

/** Returns undefined if the node fails or is too slow, because a missing wait time must never block a withdrawal. */
function tryEstimateWaits(network: Network, view: BlockView, overview: Overview): Promise<WaitEstimate | undefined> {
  return Promise.race([
    estimateWaits(network, view, overview).catch(() => undefined),
    sleep(ESTIMATE_TIMEOUT_MS, undefined, { ref: false }),
  ])
}

export async function showRequests(owner: Address | undefined, flags: ReadFlags): Promise<void> {
  const address = await resolveAddress(owner, flags)
  const network = await connect(flags)
  const view = await getLatestView(network)
  const overview = await getOverview(network, view)
  const [open, waits] = await Promise.all([
    getWithdrawalRequests(view, overview, address),
    tryEstimateWaits(network, view, overview),
  ])
  const dated = open.map((request) => ({
    ...request,
    ...(request.stage !== 'ready' &&
      waits !== undefined && { ready: estimateClaimPeriod(network, overview, waits, request) }),
  }))
  const texts = dated.map(({ ready, ...request }) => {
    if (request.stage === 'ready') return formatRequest(request)
    return `${formatRequest(request)}, ${ready === undefined ? 'wait time unknown' : `ready ${formatPeriod(ready)}`}`
  })
  const pauseNotice = overview.isSlashingPaused ? [`${SLASHING_PAUSE_NOTICE} No request is paid until then.`] : []
  const data = { address, requests: dated, isSlashingPaused: overview.isSlashingPaused }
  printResult(
    flags,
    open.length === 0 ? `${address} has no open withdrawal requests` : [...texts, ...pauseNotice],
    data,
  )
}

export async function withdraw(requested: Amount, flags: WalletFlags): Promise<void> {
  const account = await connectLeavingAccount(flags)
  const holdings = await readHoldings(account)
  const transactions = buildRequestCalls(account, holdings, requested)
  const { network } = account
  const amount = requested === 'all' ? computeStakeValue(holdings.overview, holdings) : requested
  const view = await getLatestView(network)
  const overview = await getOverview(network, view)
  const notices = getWithdrawalNotices(
    network,
    overview,
    await tryEstimateWaits(network, view, overview),
    amount,
    TEXT_STYLE,
  )
  const hasDependentTransaction = transactions.length > 1
  const title = `Withdraw ${formatEth(amount)} of your stake.${hasDependentTransaction ? ' A first transaction turns wBondETH into bETH.' : ''}`
  await confirmAndSend(
    flags,
    account,
    { summary: [title, ...notices.map(formatNotice)], transactions, hasDependentTransaction },
    (receipt) => {
      const data = parseWithdrawalRequest(network, receipt)
      const next = 'track it with "openpools requests", and collect the ETH with "openpools claim"'
      return { message: `request ${data.requestId} for ${formatEth(data.amount)} is queued; ${next}`, data }
    },
  )
}

type ClaimFlags = WalletFlags & { readonly wait?: true }

/** The interval grows, because a local network pays within seconds, and Ethereum within days. */
const FIRST_POLL_MS = 1_000
const MAX_POLL_MS = 60_000
const POLL_GROWTH = 1.2

/**
 * Returns the open requests that the user wants to claim: the given one, or all but dust. If they are all unpaid, it first waits for a
 * payment: with --wait, or if the user agrees in a terminal. --yes alone does not wait, so that no script hangs for days.
 * @throws StakerError NOTHING_TO_CLAIM if the user does not want to wait.
 */
async function waitForPayment(
  account: Holder,
  requestId: bigint | undefined,
  flags: ClaimFlags,
): Promise<readonly WithdrawalRequest[]> {
  const readWanted = async () =>
    dropDust(
      account.network,
      await readOpenRequests(account, requestId === undefined ? undefined : new Set([requestId])),
    )
  let open = await readWanted()

  const describeUnpaid = (): string | undefined => {
    const isWaiting = open.length > 0 && open.every(({ stage, claimable }) => stage !== 'ready' && claimable === 0n)
    return isWaiting ? open.map(formatRequest).join('; ') : undefined
  }

  const unpaid = describeUnpaid()
  if (unpaid === undefined) return open

  const canAsk = process.stdin.isTTY && !flags.yes
  const agrees = flags.wait || (canAsk && (await askYesOrNo(`Your ${unpaid}. That can take days. Wait?`)))

  if (!agrees) {
    const advice = '"openpools claim --wait" waits for it, and "openpools requests" estimates how long'
    throw new StakerError('NOTHING_TO_CLAIM', `${account.address} has nothing to claim now: ${unpaid}. ${advice}`)
  }

  let shown: string | undefined

  for (let pollMs = FIRST_POLL_MS; ; pollMs = Math.min(MAX_POLL_MS, pollMs * POLL_GROWTH)) {
    const status = describeUnpaid()
    if (status === undefined) return open
    if (status !== shown) console.error(`Your ${status}. You can stop with Ctrl-C, and claim later.`)
    shown = status
    await sleep(pollMs)

    try {
      open = await readWanted()
    } catch (error) {
      // A wait of days has to outlast a restart of the node.
      console.error(`Cannot read your requests, will retry: ${explainError(error)}`)
    }
  }
}

export async function claim(requestId: bigint | undefined, flags: ClaimFlags): Promise<void> {
  const account = await connectLeavingAccount(flags)
  const { network, address } = account
  const open = await waitForPayment(account, requestId, flags)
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
