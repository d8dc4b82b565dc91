import { InvalidArgumentError } from 'commander'
import { getAddress, type Provider, type Wallet } from 'ethers'
import { formatEth, formatGwei } from '#client/amounts.ts'
import { openWallet } from '#ethereum/keys/wallet.ts'
import { describeCeiling, type GasCeiling, type GasQuote, quoteGas } from '#ethereum/transactions/quote.ts'
import { assertBalance } from '#ethereum/transactions/transact.ts'
import { confirm } from './confirm.ts'
import { print } from './print.ts'
import { withPassword } from './prompt.ts'

export type KeyFlags = { readonly keyFile?: string; readonly keyPasswordFile?: string }
export type PayerFlags = KeyFlags & GasCeiling & { readonly from?: string; readonly print?: true; readonly yes?: true }

type Payer = { readonly address: string; readonly wallet?: Wallet }

/**
 * Returns the account that pays. With --print it has no wallet.
 * @throws InvalidArgumentError if the flags name no account.
 */
export async function resolvePayer({ from, keyFile, keyPasswordFile, print: isPrintOnly }: PayerFlags): Promise<Payer> {
  if (from !== undefined) return { address: getAddress(from) }
  if (keyFile === undefined)
    throw new InvalidArgumentError('which account pays? Give --key-file, or --print and --from for a wallet elsewhere')
  const wallet = openWallet(await withPassword({ keyFile, passwordFile: keyPasswordFile }))
  return { address: wallet.address, ...(isPrintOnly === undefined && { wallet }) }
}

type Unsigned = {
  readonly to?: string
  readonly data: string
  readonly value: bigint
  readonly nonce?: number
  readonly gasLimit?: bigint
  /** Its gas, if the caller has simulated it already. */
  readonly estimate?: bigint
}

export type Plan = {
  /** Says what is given and what is received. */
  readonly summary: readonly string[]
  /** The transactions, in order. Empty if they are only known while the command runs. */
  readonly transactions: readonly Unsigned[]
  /** The second transaction depends on the first, such as on an approval, so it cannot be simulated in advance. */
  readonly hasDependentTransaction?: boolean
  /** Estimated gas of the transactions that are not known yet. */
  readonly gas?: bigint
  /** The least that the default ceiling of the gas price has to be, in wei per gas. */
  readonly minCeiling?: bigint
}

/**
 * Gets the user's approval before a staker's or deployer's command sends anything. Simulates the transactions, prints
 * the summary and the cost to stderr, and prompts. With --print, it prints each transaction as a JSON line instead.
 * @returns The approved prices. Undefined if the caller must send nothing.
 * @throws ConfirmError, WalletError BALANCE_TOO_LOW, or the simulation's revert.
 */
export async function approve(
  flags: PayerFlags,
  payer: { readonly provider: Provider; readonly address: string },
  plan: Plan,
): Promise<GasQuote | undefined> {
  const { provider, address: from } = payer
  const { transactions, hasDependentTransaction } = plan
  const value = transactions.reduce((sum, transaction) => sum + transaction.value, 0n)
  await assertBalance({ ...payer, value })
  let gas = plan.gas ?? 0n
  for (const { estimate, ...transaction } of hasDependentTransaction ? transactions.slice(0, 1) : transactions) {
    // `eth_call` comes first because some clients omit the revert reason in `eth_estimateGas`.
    if (estimate === undefined) await provider.call({ ...transaction, from })
    gas += estimate ?? (await provider.estimateGas({ ...transaction, from }))
  }
  const [{ chainId }, quote] = await Promise.all([provider.getNetwork(), quoteGas(provider, flags, plan.minCeiling)])
  const { gasPrice } = quote
  const gasCaveat = hasDependentTransaction
    ? ' for the first transaction, and more for the second, which cannot be estimated before'
    : ''
  const summary = [
    ...plan.summary,
    `  account  ${from} on chain ${chainId}`,
    ...(value > 0n ? [`  sends    ${formatEth(value)}`] : []),
    `  gas      about ${formatEth(gas * gasPrice)} (${gas} gas at ${formatGwei(gasPrice)})${gasCaveat}`,
    // With --print, the other wallet chooses the fees.
    ...(flags.print
      ? []
      : [`  limit    ${describeCeiling(quote, gas)}${hasDependentTransaction ? ' for the first' : ''}`]),
  ]
  await confirm(summary, flags.print ? { yes: true } : flags)
  if (flags.print === undefined) return quote
  for (const { estimate: _, ...transaction } of transactions)
    print({ json: true, text: [], data: { chainId, from, ...transaction } })
  return undefined
}
