import * as actions from '../../client/actions.ts'
import { formatEth, formatExactEth } from '../../client/amounts.ts'
import { getLatestView } from '../../client/network.ts'
import { getDepositNotices } from '../../client/notices.ts'
import { convertToAssets, getOverview } from '../../client/queries.ts'
import { StakerError } from '../../upkeep/rescue/account.ts'
import { type Amount, readHoldings } from '../../upkeep/rescue/requests.ts'
import { connectAccount, transact, type WalletFlags } from './connection.ts'
import { formatNotice, TEXT_STYLE } from './format.ts'

export async function stake(amount: bigint, flags: WalletFlags): Promise<void> {
  const account = await connectAccount(flags)
  const { network, address } = account
  const notices = getDepositNotices(network, await getOverview(network, await getLatestView(network)), TEXT_STYLE)
  const summary = [
    `Stake ${formatEth(amount)}. You receive ${formatEth(amount)} as bETH.`,
    ...notices.map(formatNotice),
  ]
  await transact(flags, account, { summary, transactions: [actions.deposit(network, amount)] }, async () => {
    // The deposit has succeeded, so a node that stops answering now must not make the command fail.
    const { balance } = await readHoldings(account).catch(() => ({ balance: null }))
    const holdingsText =
      balance === null
        ? 'run "openpools balance" to see your bETH'
        : `${address} now holds ${formatEth(balance)} as bETH`
    return { sentence: `staked ${formatEth(amount)}; ${holdingsText}`, data: { address, deposited: amount, balance } }
  })
}

export async function wrap(requested: Amount, flags: WalletFlags): Promise<void> {
  const account = await connectAccount(flags)
  const { network, address } = account
  const { overview, balance } = await readHoldings(account)
  const amount = requested === 'all' ? balance : requested
  if (balance === 0n || amount > balance)
    throw new StakerError(
      'INSUFFICIENT_BALANCE',
      `${address} holds ${formatEth(balance)} as bETH: that is all it can wrap`,
    )
  const summary = [
    `Wrap ${formatEth(amount)} of bETH. You receive about ${formatExactEth((amount * overview.totalShares) / overview.totalAssets)} wbETH.`,
  ]
  await transact(
    flags,
    account,
    { summary, transactions: actions.wrap(network, amount, address), hasDependentTransaction: true },
    async () => {
      const { wrapped } = await readHoldings(account)
      return {
        sentence: `wrapped ${formatEth(amount)}; ${address} now holds ${formatExactEth(wrapped)} wbETH`,
        data: { address, amount, wrapped },
      }
    },
  )
}

export async function unwrap(requested: Amount, flags: WalletFlags): Promise<void> {
  const account = await connectAccount(flags)
  const { network, address } = account
  const { overview, wrapped } = await readHoldings(account)
  const amount = requested === 'all' ? wrapped : requested
  if (wrapped === 0n || amount > wrapped)
    throw new StakerError(
      'INSUFFICIENT_BALANCE',
      `${address} holds ${formatExactEth(wrapped)} wbETH: that is all it can unwrap`,
    )
  const summary = [
    `Unwrap ${formatExactEth(amount)} wbETH. You receive ${formatEth(convertToAssets(overview, amount))} as bETH.`,
  ]
  await transact(flags, account, { summary, transactions: [actions.unwrap(network, amount, address)] }, async () => {
    const { balance } = await readHoldings(account)
    const sentence = `unwrapped ${formatExactEth(amount)} wbETH; ${address} now holds ${formatEth(balance)} as bETH`
    return { sentence, data: { address, amount, balance } }
  })
}
