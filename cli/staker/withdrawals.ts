import type { Command } from 'commander'
import type { Wallet } from 'ethers'
import { claims, emitted, requestWithdrawal } from '../../client/actions.ts'
import { ethText, exactEth } from '../../client/amounts.ts'
import { latest, type Network } from '../../client/network.ts'
import { overview, position, requests, valueOfShares, type WithdrawalRequest } from '../../client/queries.ts'
import { requestRefusal } from '../../client/refusals.ts'
import { readyPeriod, waits } from '../../client/wait-times.ts'
import { parseAddress, walletKeyFile, walletPasswordFile } from '../support/flags.ts'
import {
  connect,
  connectWallet,
  costText,
  exampleOf,
  receiptData,
  StakerError,
  say,
  send,
  type WalletFlags,
  withConnection,
  withWallet,
} from './connection.ts'
import { claimedIn } from './journal.ts'
import { ownerOf } from './money.ts'
import { ALL, parseAmountOrAll, parseNumber, periodText, requestText } from './request-text.ts'

/** Adds `withdraw`, `requests` and `claim`. */
export function addWithdrawalCommands(program: Command): void {
  withWallet(program.command('withdraw').description('ask for ETH for bETH'))
    .requiredOption('--amount <eth>', 'amount in ETH, or "all"', parseAmountOrAll)
    .addHelpText('after', exampleOf('withdraw --amount all'))
    .action(withdraw)
  withConnection(program.command('requests').description("an account's withdrawal requests, and where they stand"))
    .option('--address <address>', 'whose; otherwise that of the key file', parseAddress)
    .addOption(walletKeyFile())
    .addOption(walletPasswordFile())
    .action(showRequests)
  withWallet(program.command('claim').description('get the ETH of requests that were paid'))
    .option('--request <id>', 'number of one request; otherwise all that can be claimed', parseNumber)
    .addHelpText('after', exampleOf('claim'))
    .action(claimEther)
}

async function showRequests(flags: Parameters<typeof ownerOf>[0]): Promise<void> {
  const address = ownerOf(flags)
  const network = await connect(flags)
  const moment = await latest(network)
  const seen = await overview(network, moment)
  const [open, expected] = await Promise.all([requests(moment, seen, address), waits(network, moment, seen)])
  const dated = open.map((each) => ({ ...each, ...(each.stage !== 'ready' && { ready: readyPeriod(expected, each) }) }))
  const texts = dated.map((each) => `${requestText(each)}${each.ready === undefined ? '' : `, ready ${periodText(each.ready)}`}`)
  say(flags, open.length === 0 ? `${address} has no open withdrawal requests` : texts, { address, requests: dated })
}

export async function openRequests(network: Network, account: string): Promise<readonly WithdrawalRequest[]> {
  const moment = await latest(network)
  return requests(moment, await overview(network, moment), account)
}

/** Says what an account lacks that has too little bETH (wei) for any request. */
export function lackOf(
  { minRequest }: Pick<Network, 'minRequest'>,
  { balance, wrapped }: { readonly balance: bigint; readonly wrapped: bigint },
): string | undefined {
  // Wrapping all bETH can leave a wei.
  if (balance >= minRequest) return undefined
  if (wrapped === 0n) return 'no bETH: deposit first, or use the key that holds it'
  return `no bETH, only ${exactEth(wrapped)} wbETH: call "stake unwrap --amount all" first`
}

/** Asks for `amount` (wei) of the wallet's bETH in ETH. Throws `StakerError`. */
export async function ask({ network, wallet }: { readonly network: Network; readonly wallet: Wallet }, wanted: bigint | typeof ALL) {
  const moment = await latest(network)
  const [seen, { shares, wrapped }] = await Promise.all([overview(network, moment), position(network, moment, wallet.address)])
  const balance = valueOfShares(seen, shares)
  const lack = lackOf(network, { balance, wrapped })
  if (lack !== undefined) throw new StakerError('NOTHING_HELD', `${wallet.address} holds ${lack}`)
  const refusal = requestRefusal(network, seen, { amount: wanted === ALL ? balance : wanted, balance })
  if (refusal !== undefined) throw new StakerError('REFUSED', refusal)
  // The balance grows until the request is included. More than the balance asks for all of it.
  const receipt = await send(wallet, requestWithdrawal(network, wanted === ALL ? 2n * balance : wanted))
  const told = (name: string) => emitted(network, receipt, ['withdrawalQueue', 'WithdrawalRequested', name])[0] ?? 0n
  return { requestId: told('requestId'), amount: told('value'), receipt }
}

async function withdraw(flags: WalletFlags & { readonly amount: bigint | typeof ALL }): Promise<void> {
  const { requestId, amount, receipt } = await ask(await connectWallet(flags), flags.amount)
  const next = '"stake requests" tells how far it is, and "stake claim" gets its ETH'
  say(flags, `request ${requestId} for ${ethText(amount)} is queued; ${next} ${costText(receipt)}`, {
    requestId,
    amount,
    ...receiptData(receipt),
  })
}

async function claimEther(flags: WalletFlags & { readonly request?: bigint }): Promise<void> {
  const { network, wallet } = await connectWallet(flags)
  const open = await openRequests(network, wallet.address)
  const ids = flags.request === undefined ? open.filter(({ claimable }) => claimable > 0n).map(({ id }) => id) : [flags.request]
  if (ids.length === 0) {
    const waiting = open.length === 0 ? '' : `: ${open.map(requestText).join('; ')}`
    throw new StakerError('NOTHING_TO_CLAIM', `${wallet.address} has nothing to claim now${waiting}`)
  }
  const receipts = []
  for (const call of await claims(network, ids, wallet.address)) receipts.push(await send(wallet, call))
  const amount = receipts.reduce((sum, receipt) => sum + claimedIn(network, receipt), 0n)
  // Very many requests take several transactions. Then the hash is that of the last one.
  const all = receipts
    .map(receiptData)
    .reduce((sum, next) => ({ ...next, gasUsed: sum.gasUsed + next.gasUsed, cost: sum.cost + next.cost }))
  say(flags, `${ethText(amount)} paid to ${wallet.address} ${costText({ fee: all.cost })}`, { requestIds: ids, amount, ...all })
}
