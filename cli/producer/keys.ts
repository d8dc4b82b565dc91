import { type Command, Option } from 'commander'
import type { KeysRequest } from '../../operator/app/account/keys.ts'
import { quoted } from '../support/arguments.ts'
import { command } from '../support/command.ts'
import { dataDir, flag, json, parseCount, passwordFile } from '../support/flags.ts'
import { print } from '../support/print.ts'

type Flags = KeysRequest & { readonly json?: true }

export function keysCommand(): Command {
  return command('keys', {
    summary: 'make the keys of a new operator',
    description: [
      'Makes the keys of a new operator, encrypted with the password, in files that only you can read. The operator key',
      'sends transactions and signs messages. The signing key (BLS) signs for clusters. The peer key is its identity among peers.',
      'With "--count" one operator serves several producers, each with keys and a bond of its own. A later, higher count adds producers.',
      'It never overwrites keys. Back the folder up before you register; never run one folder on two machines.',
      'When it came back from a backup, call "openpools restore" before you run it.',
    ],
    flags: [
      dataDir(),
      passwordFile(),
      flag('--count <producers>', 'how many producers the folder is to have').argParser(parseCount).default(1),
      new Option('--light-kdf', 'stretch the password little: quick and weak, for test networks only'),
      json(),
    ],
    example: ['openpools keys --data-dir ~/.openpools --password-file ~/.openpools-password'],
  }).action(async (flags: Flags) => {
    const { makeKeys } = await import('../../operator/app/account/keys.ts')
    const keys = await makeKeys(flags)
    const text = [
      ...keys.flatMap(({ operator, signingKey }) => [`operator     ${operator}`, `signing key  ${signingKey}`]),
      '',
      `The keys are in ${flags.dataDir}. Back it up, then register ("openpools register --help" tells the rest):`,
      `  openpools register --data-dir ${quoted(flags.dataDir)} --password-file ${quoted(flags.passwordFile)} --rpc-url … --directory 0x… \\`,
      '    --owner-key-file … --owner-password-file … --fund-operator 0.5 --address /ip4/…/tcp/8640',
    ]
    print({ json: flags.json === true, text, data: { producers: keys } })
  })
}
