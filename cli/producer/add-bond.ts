import { type Command, InvalidArgumentError } from 'commander'
import { ethText } from '../../client/amounts.ts'
import { command } from '../support/command.ts'
import { json, type ProducerFlags, printOnly, producerFlags, producerOf, walletKeyFile, walletPasswordFile } from '../support/flags.ts'
import { print } from '../support/print.ts'

type Flags = ProducerFlags & {
  readonly keyFile?: string
  readonly keyPasswordFile?: string
  readonly print?: true
  readonly json?: true
}

export function addBondCommand(): Command {
  return command('add-bond', {
    summary: 'pay into the bond what charges have taken from it',
    description: [
      'Pays into the bond what charges have taken from it, and not more. A producer with less than half its bond left has to leave.',
      'Any wallet can pay. The bond stays the owner’s.',
    ],
    flags: [...producerFlags(), walletKeyFile(), walletPasswordFile(), printOnly().conflicts(['json']), json()],
    example: [
      'openpools add-bond --producer 3 --rpc-url http://127.0.0.1:8545 --directory 0x… \\',
      '  --key-file wallet.json --key-password-file wallet.password',
    ],
  }).action(async (flags: Flags) => {
    const { rpcUrl: url, directory: at, keyFile, keyPasswordFile: passwordFile } = flags
    const { restoreBond, restoringTransaction } = await import('../../operator/app/account/restore-bond.ts')
    const request = { rpcUrl: url, directory: at, producer: producerOf(flags) }
    if (flags.print) {
      const transaction = await restoringTransaction(request)
      return print({ json: transaction !== undefined, text: ['The bond is full: there is nothing to pay.'], data: transaction ?? {} })
    }
    if (keyFile === undefined) {
      throw new InvalidArgumentError('a wallet has to pay: give --key-file and --key-password-file, or --print for a wallet elsewhere')
    }
    const outcome = await restoreBond(request, { keyFile, passwordFile })
    const { producerId, missing, transaction } = outcome
    const text =
      transaction === null
        ? `The bond of producer ${producerId} is full: there is nothing to pay.`
        : `Paid ${ethText(missing)} ETH into the bond of producer ${producerId} (transaction ${transaction}).`
    print({ json: flags.json === true, text: [text], data: outcome })
  })
}
