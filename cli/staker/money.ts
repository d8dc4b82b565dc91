import type { Command } from 'commander'
import { deposit, unwrap, wrap } from '../../client/actions.ts'
import { ethText, exactEth } from '../../client/amounts.ts'
import { isYearly, netRate, prices, type Rate } from '../../client/history.ts'
import type { Address } from '../../client/ids.ts'
import { latest, type Network } from '../../client/network.ts'
import { overview, type Position, position, requests, valueOfShares } from '../../client/queries.ts'
import { span } from '../../client/text.ts'
import { type KeyFiles, openWallet } from '../../ethereum/keys/wallet.ts'
import { parseAddress, parseAmount, walletKeyFile, walletPasswordFile } from '../support/flags.ts'
import {
  type ConnectionFlags,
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
import { ALL, parseAmountOrAll, requestText } from './request-text.ts'

/** Days over which the rate is told. */
const PERIODS = [7, 30] as const
const DAYS_A_YEAR = 365
/** Rates are multiplied by this number, so that bigint can be used. */
const PARTS = 10 ** 12

/** Adds `deposit`, `balance`, `wrap` and `unwrap`. */
export function addMoneyCommands(program: Command): void {
  withWallet(program.command('deposit').description('deposit ETH, get bETH whose balance grows'))
    .requiredOption('--amount <eth>', 'amount in ETH, such as 1.5', parseAmount)
    .addHelpText('after', exampleOf('deposit --amount 1.5'))
    .action(depositEther)
  withConnection(program.command('balance').description("an account's bETH, what it earns, and its withdrawal requests"))
    .option('--address <address>', 'whose; otherwise that of the key file', parseAddress)
    .addOption(walletKeyFile())
    .addOption(walletPasswordFile())
    .addHelpText('after', '\nExample:\n  stake balance --address 0x… --rpc-url http://127.0.0.1:8545 --directory 0x…')
    .action(showBalance)
  withWallet(program.command('wrap').description('turn bETH into wbETH, whose balance stays the same while its price grows'))
    .requiredOption('--amount <eth>', 'amount of bETH, or "all"', parseAmountOrAll)
    .action(wrapEther)
  withWallet(program.command('unwrap').description('turn wbETH back into bETH'))
    .requiredOption('--amount <wbeth>', 'amount of wbETH, or "all"', parseAmountOrAll)
    .action(unwrapEther)
}

type AmountFlags = WalletFlags & { readonly amount: bigint }
type PartFlags = WalletFlags & { readonly amount: bigint | typeof ALL }

async function depositEther(flags: AmountFlags): Promise<void> {
  const { network, wallet } = await connectWallet(flags)
  const receipt = await send(wallet, deposit(network, flags.amount))
  // The deposit is done, whether the client still answers or not.
  const balance = await balanceOf(network, wallet.address).catch(() => null)
  const held = balance === null ? '"stake balance" tells what it came to' : `${wallet.address} now holds ${ethText(balance)} as bETH`
  say(flags, `deposited ${ethText(flags.amount)}; ${held} ${costText(receipt)}`, {
    address: wallet.address,
    deposited: flags.amount,
    balance,
    ...receiptData(receipt),
  })
}

/** Returns an account's bETH (wei). */
export async function balanceOf(network: Network, account: string): Promise<bigint> {
  const moment = await latest(network)
  const [seen, { shares }] = await Promise.all([overview(network, moment), position(network, moment, account)])
  return valueOfShares(seen, shares)
}

type OwnerFlags = ConnectionFlags & Partial<KeyFiles> & { readonly address?: Address }

/** Returns the account that a question is about. */
export function ownerOf({ address, keyFile, passwordFile }: OwnerFlags): string {
  if (address !== undefined) return address
  if (keyFile === undefined) throw new StakerError('NO_ACCOUNT', 'whose account? Give --address, or --key-file')
  return openWallet({ keyFile, passwordFile }).address
}

async function showBalance(flags: OwnerFlags): Promise<void> {
  const address = ownerOf(flags)
  const network = await connect(flags)
  const moment = await latest(network)
  const seen = await overview(network, moment)
  const [held, open, points] = await Promise.all([position(network, moment, address), requests(moment, seen, address), prices(moment)])
  const [balance, wrapped] = [held.shares, held.wrapped].map((shares) => valueOfShares(seen, shares)) as [bigint, bigint]
  const rates = PERIODS.flatMap((days) => netRate(points, days) ?? [])
  const growth = dailyGrowth(balance + wrapped, rates[0])
  const counted = `all balances were last counted ${span(seen.time - seen.countedAt)} ago`
  const sentences = [
    `${address} holds ${ethText(balance)} as bETH${wrappedText(held, wrapped)}`,
    rates.length === 0 ? `its yearly rate is known after two counts; ${counted}` : `${ratesText(network, rates)}; ${counted}`,
    ...(growth > 0n ? [`at this rate it grows by ${ethText(growth)} a day`] : []),
    ...open.map(requestText),
  ]
  const data = { address, balance, shares: held.shares, wrapped: held.wrapped, rates, dailyGrowth: growth }
  say(flags, sentences, { ...data, countedAt: seen.countedAt, requests: open })
}

const wrappedText = ({ wrapped }: Position, value: bigint): string =>
  wrapped === 0n ? '' : `, and ${exactEth(wrapped)} wbETH worth ${ethText(value)}`

/** Returns what a balance gains in a day (wei). */
const dailyGrowth = (balance: bigint, rate: Rate | undefined): bigint =>
  rate === undefined ? 0n : (balance * BigInt(Math.round((rate.yearly / DAYS_A_YEAR) * PARTS))) / BigInt(PARTS)

/** A young network has one period for both questions. */
function ratesText(network: Network, rates: readonly Rate[]): string {
  const texts = rates.map((rate) => {
    const [part, year] = isYearly(network, rate) ? [rate.yearly, 'a year over'] : [rate.growth, 'in']
    return `${(part * 100).toFixed(2)} % ${year} the last ${span(rate.days * 86_400)}`
  })
  return `stakers earned, after fees: ${[...new Set(texts)].join(', ')}`
}

async function wrapEther(flags: PartFlags): Promise<void> {
  const { network, wallet } = await connectWallet(flags)
  const balance = await balanceOf(network, wallet.address)
  const amount = flags.amount === ALL ? balance : flags.amount
  if (balance === 0n || amount > balance)
    throw new StakerError('NOTHING_HELD', `${wallet.address} holds ${ethText(balance)} as bETH: that is all it can wrap`)
  const [allow, enter] = wrap(network, amount, wallet.address)
  await send(wallet, allow)
  const receipt = await send(wallet, enter)
  const { wrapped } = await position(network, await latest(network), wallet.address)
  say(flags, `wrapped ${ethText(amount)}; ${wallet.address} now holds ${exactEth(wrapped)} wbETH ${costText(receipt)}`, {
    address: wallet.address,
    amount,
    wrapped,
    ...receiptData(receipt),
  })
}

async function unwrapEther(flags: PartFlags): Promise<void> {
  const { network, wallet } = await connectWallet(flags)
  const { wrapped } = await position(network, await latest(network), wallet.address)
  const amount = flags.amount === ALL ? wrapped : flags.amount
  if (wrapped === 0n || amount > wrapped)
    throw new StakerError('NOTHING_HELD', `${wallet.address} holds ${exactEth(wrapped)} wbETH: that is all it can unwrap`)
  const receipt = await send(wallet, unwrap(network, amount, wallet.address))
  const balance = await balanceOf(network, wallet.address)
  say(flags, `unwrapped ${exactEth(amount)} wbETH; ${wallet.address} now holds ${ethText(balance)} as bETH ${costText(receipt)}`, {
    address: wallet.address,
    amount,
    balance,
    ...receiptData(receipt),
  })
}
