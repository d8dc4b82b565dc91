import { type Command, InvalidArgumentError } from 'commander'
import { connectProvider } from '../../ethereum/execution/provider.ts'
import { openWallet } from '../../ethereum/keys/wallet.ts'
import { cancel } from '../../ethereum/transactions/stuck.ts'
import { json, rpcUrl, walletKeyFile, walletPasswordFile } from '../support/flags.ts'
import { costText, receiptData, say, type WalletFlags } from './connection.ts'

const EXAMPLE = '\nExample:\n  stake cancel --nonce 7 --rpc-url http://127.0.0.1:8545 --key-file key.json --password-file password'

function parseNonce(text: string): number {
  if (!/^\d{1,12}$/.test(text)) throw new InvalidArgumentError('Expected a nonce, which is a whole number from 0.')
  return Number(text)
}

/** Adds `cancel`. It needs no network, so it also serves an owner and a deployer. */
export function addCancelCommand(program: Command): void {
  const command = program.command('cancel').description('replace a stuck transaction of an account with an empty transfer')
  for (const option of [rpcUrl(), json(), walletKeyFile().makeOptionMandatory(), walletPasswordFile()]) command.addOption(option)
  command
    .requiredOption('--nonce <number>', 'nonce of the stuck transaction, as the command that met it has told', parseNonce)
    .addHelpText('after', EXAMPLE)
    .action(async (flags: WalletFlags & { readonly nonce: number }) => {
      const receipt = await cancel(openWallet(flags).connect(await connectProvider(flags.rpcUrl)), flags.nonce)
      say(flags, `cancelled the transaction with nonce ${flags.nonce} ${costText(receipt)}`, receiptData(receipt))
    })
}
