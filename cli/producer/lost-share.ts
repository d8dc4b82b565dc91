import type { Command } from 'commander'
import type { LostShare } from '../../operator/app/account/lost-share.ts'
import { command } from '../support/command.ts'
import { confirm, yes } from '../support/confirm.ts'
import { dataDir, directory, flag, json, parsePoolId, passwordFile, printOnly, rpcUrl } from '../support/flags.ts'
import { print } from '../support/print.ts'

export function lostShareCommand(): Command {
  return command('lost-share', {
    summary: 'say that a share of a pool’s key is lost, pay for it, and be replaced',
    description: [
      'Tells the contract that this operator has lost its share of a pool’s key, such as one that was made after the last backup.',
      '"openpools status" shows the pools without a share.',
      '',
      'This costs a tenth of a seat’s charge from the bond at once: 0.1 ETH on mainnet. Then another producer takes the seat.',
      'You may also wait. The pool does without this member, which earns nothing there. After two pay sheets, some eight weeks,',
      'it is replaced without a charge. Waiting harms the pool if other members are missing too.',
      'Stop the operator for this command: both send transactions with the operator key. No other key can send this one.',
    ],
    flags: [
      flag('--pool <id>', 'the number of the pool').argParser(parsePoolId).makeOptionMandatory(),
      dataDir(),
      passwordFile(),
      rpcUrl(),
      directory(),
      printOnly(),
      yes(),
      json(),
    ],
    example: ['openpools lost-share --pool 7'],
  }).action(async (flags: LostShare & { readonly print?: true; readonly yes?: true; readonly json?: true }) => {
    const { lostShareTransaction, reportLostShare } = await import('../../operator/app/account/lost-share.ts')
    if (flags.print) return print({ json: true, text: [], data: await lostShareTransaction(flags) })
    const transaction = await reportLostShare(flags, (summary) => confirm(summary, flags))
    const text = [`Said that the share of pool ${flags.pool} is lost (transaction ${transaction}). Another producer will take the seat.`]
    print({ json: flags.json === true, text, data: { pool: flags.pool, transaction } })
  })
}
