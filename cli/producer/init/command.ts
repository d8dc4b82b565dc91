import { type Command, Option } from 'commander'
import { parsePath } from '#cli/support/arguments.ts'
import { command } from '#cli/support/command.ts'
import { yes } from '#cli/support/confirm.ts'
import {
  beaconUrls,
  builderUrls,
  dataDir,
  flag,
  httpPort,
  json,
  owner,
  ownerWallet,
  parseCount,
  parsePeerAddress,
  passwordFile,
  publishedRegistry,
  rpcUrls,
  setting,
  testChain,
} from '#cli/support/flags.ts'
import type { InitFlags } from './types.ts'

export function initCommand(): Command {
  return command('init', {
    summary: 'set up an operator’s settings, keys and recovery phrase',
    description: [
      'Sets up an operator’s settings and keys.',
      '',
      'It asks for your nodes, your address and the bond’s owner, and checks each answer as you go. Then it generates the keys and writes',
      '"settings.env" to the data directory (~/.openpools by default). All commands read that file.',
      '',
      'The keys are derived from a recovery phrase, which is shown once, in a terminal.',
      'Their password is derived from it too, unless the password file already exists.',
      '',
      'Each prompt has a flag that skips it. With --yes, or without a terminal, there are no prompts, and new keys need --phrase-file.',
      'Run it again to change a setting or add producers. It never overwrites keys.',
      '',
      'A producer is drawn only while its operator is running and checking in. Its bond bears any pool’s loss before stakers do.',
    ],
    flags: [
      ...[dataDir(), passwordFile(), rpcUrls(), beaconUrls()].map((option) => option.makeOptionMandatory(false)),
      builderUrls(),
      publishedRegistry(),
      testChain(),
      setting(
        '--address <host>',
        'the address at which others can dial this operator, or "none" to use relays',
      ).argParser(parsePeerAddress),
      owner(),
      ...ownerWallet(),
      setting(
        '--backup-dir <dir>',
        'directory on another disk, where the signer backs up its keys and shares',
      ).argParser(parsePath),
      httpPort(),
      flag('--count <producers>', 'total number of producers in the data directory, each with a bond')
        .argParser(parseCount)
        .default(1),
      new Option('--recover', 'recover the keys from their recovery phrase after losing a disk or the password file'),
      flag(
        '--phrase-file <file>',
        'use this file for the recovery phrase instead of the terminal; a new phrase is written to it',
      ).argParser(parsePath),
      new Option('--light-kdf', 'use a fast but weak key derivation, for test networks only'),
      yes(),
      json(),
    ],
    example: [
      'openpools init',
      'openpools init --yes --rpc-url http://127.0.0.1:8545 --beacon-url http://127.0.0.1:5052 --registry 0x… \\',
      '  --owner 0x… --phrase-file /mnt/stick/phrase',
      'openpools init --recover',
    ],
  }).action(async (flags: InitFlags, invoked: Command) => {
    const { setUp } = await import('./set-up.ts')
    await setUp(flags, invoked)
  })
}
