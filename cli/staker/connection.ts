import type { Command } from 'commander'
import type { TransactionReceipt, TransactionRequest, Wallet } from 'ethers'
import type { Call } from '../../client/actions.ts'
import { ethText } from '../../client/amounts.ts'
import { ClientError, OpenPoolsError } from '../../client/errors.ts'
import type { Address } from '../../client/ids.ts'
import { type Network, openNetwork } from '../../client/network.ts'
import { explain, refusalOf } from '../../client/refusals.ts'
import { connectProvider } from '../../ethereum/execution/provider.ts'
import { type KeyFiles, openWallet } from '../../ethereum/keys/wallet.ts'
import { ReceiptError } from '../../ethereum/transactions/receipt.ts'
import { json, publishedDirectory, rpcUrl, walletKeyFile, walletPasswordFile } from '../support/flags.ts'
import { print } from '../support/print.ts'
import { seeThrough } from './sending.ts'

export type ConnectionFlags = { readonly rpcUrl: string; readonly directory?: Address; readonly json?: true }
export type WalletFlags = ConnectionFlags & KeyFiles

/**
 * Says why a staker’s command failed.
 * - REFUSED: a contract refused the transaction
 * - NO_NETWORK: no network at the address of --directory, or none is published for the chain
 * - NOTHING_HELD: the account holds less than the command needs
 * - NOTHING_TO_CLAIM: no request is paid yet
 * - NO_ACCOUNT: the command needs an address or a key file
 */
export class StakerError extends OpenPoolsError<'REFUSED' | 'NO_NETWORK' | 'NOTHING_HELD' | 'NOTHING_TO_CLAIM' | 'NO_ACCOUNT'> {}

/** Adds the flags that every command has. */
export function withConnection(command: Command): Command {
  return command.addOption(rpcUrl()).addOption(publishedDirectory()).addOption(json())
}

export function withWallet(command: Command): Command {
  return withConnection(command).addOption(walletKeyFile().makeOptionMandatory()).addOption(walletPasswordFile())
}

/** Finds the network. Throws `StakerError` NO_NETWORK, `WalletError`. */
export async function connect(flags: ConnectionFlags): Promise<Network> {
  const provider = await connectProvider(flags.rpcUrl)
  return openNetwork(provider, flags.directory).catch((cause: unknown) => {
    if (!(cause instanceof ClientError)) throw cause
    throw new StakerError('NO_NETWORK', explain(cause), {}, { cause })
  })
}

export async function connectWallet(flags: WalletFlags): Promise<{ readonly network: Network; readonly wallet: Wallet }> {
  const network = await connect(flags)
  return { network, wallet: openWallet(flags).connect(network.provider) }
}

/**
 * Sends a transaction like `seeThrough`, and again if it was included but reverted. Another account
 * may have done the same step first. Then the second try costs nothing, and ends with the
 * contract's reason.
 */
export async function transactAgain(wallet: Wallet, request: TransactionRequest): Promise<TransactionReceipt> {
  try {
    return await seeThrough(wallet, request)
  } catch (error) {
    if (error instanceof ReceiptError && error.code === 'REVERTED') return seeThrough(wallet, request)
    throw error
  }
}

/**
 * Sends a call and waits for its inclusion. Throws `StakerError` REFUSED if the contract would
 * refuse it: then nothing was sent.
 */
export async function send(wallet: Wallet, call: Call): Promise<TransactionReceipt> {
  try {
    return await transactAgain(wallet, call)
  } catch (cause) {
    const refusal = refusalOf(cause)
    if (refusal === undefined) throw cause
    throw new StakerError('REFUSED', refusal, {}, { cause })
  }
}

/**
 * Prints sentences for a person or, with --json, one object (amounts as decimal strings of wei).
 */
export function say(flags: ConnectionFlags, sentences: string | readonly string[], data: object): void {
  print({ json: flags.json === true, text: [sentences].flat(), data })
}

/** Returns what programs want to know of a transaction. */
export const receiptData = ({ hash, gasUsed, fee }: TransactionReceipt) => ({ transaction: hash, gasUsed, cost: fee })

export const costText = ({ fee }: Pick<TransactionReceipt, 'fee'>): string => `(gas: ${ethText(fee)})`

/** Returns the example of a command that its help ends with. */
export const exampleOf = (command: string): string =>
  [
    '',
    'Example:',
    `  stake ${command} --rpc-url http://127.0.0.1:8545 --directory 0x… \\`,
    '    --key-file key.json --password-file password',
  ].join('\n')
