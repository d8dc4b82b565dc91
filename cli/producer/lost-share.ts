import type { Command } from 'commander'
import type { LostShare } from '../../operator/app/account/lost-share.ts'
import { command } from '../support/command.ts'
import { dataDir, directory, flag, json, parsePoolId, passwordFile, rpcUrl } from '../support/flags.ts'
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
      'Stop the operator for this command: both send transactions with the operator key.',
    ],
    flags: [
      flag('--pool <id>', 'the number of the pool').argParser(parsePoolId).makeOptionMandatory(),
      dataDir(),
      passwordFile(),
      rpcUrl(),
      directory(),
      json(),
    ],
    example: [
      'openpools lost-share --pool 7 --data-dir ~/.openpools --password-file ~/.openpools-password \\',
      '  --rpc-url http://127.0.0.1:8545 --directory 0x…',
    ],
  }).action(async (flags: LostShare & { readonly json?: true }) => {
    const { reportLostShare } = await import('../../operator/app/account/lost-share.ts')
    const transaction = await reportLostShare(flags)
    const text = [`Said that the share of pool ${flags.pool} is lost (transaction ${transaction}). Another producer will take the seat.`]
    print({ json: flags.json === true, text, data: { pool: flags.pool, transaction } })
  })
}
