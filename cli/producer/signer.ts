import type { Command } from 'commander'
import { SIGNER_PORT } from '#operator/app/config.ts'
import { parseHost } from '../support/arguments.ts'
import { command } from '../support/command.ts'
import {
  configDir,
  dataDir,
  logFormat,
  logLevel,
  parsePort,
  passwordFile,
  registry,
  rpcUrls,
  setting,
} from '../support/flags.ts'

/** Provides only the help. The signer parses its own flags, so that its process does not load commander. */
export function signerCommand(): Command {
  return command('signer', {
    summary: 'hold the keys, and sign for "run" processes under another user or on another machine',
    description: [
      'Runs the signer, which holds a data directory’s keys, shares and slashing protection records.',
      '',
      'It signs for processes started with "openpools run --signer". The systemd units and the compose file use this command.',
      'Plain "openpools run" starts its own signer, under the same user.',
      '',
      'Only one operator process is active at a time. With --redis-url, another takes over within seconds if it dies.',
      'Each process needs the file "signer-access.key" from the data directory. Anyone with that file can request signatures, so keep it secret.',
    ],
    flags: [
      dataDir(),
      configDir('"settings.env" and "signer-access.key"'),
      passwordFile(),
      setting('--backup-dir <dir>', 'directory on another disk, where the signer backs up its keys and shares'),
      rpcUrls(),
      registry(),
      setting('--signer-host <address>', 'address to listen on; connecting requires the access key')
        .argParser(parseHost)
        .default('127.0.0.1'),
      setting('--signer-port <port>', 'port to listen on').argParser(parsePort).default(SIGNER_PORT),
      logLevel(),
      logFormat(),
    ],
    example: ['openpools signer', 'openpools signer --data-dir ~/.openpools --signer-host 10.0.0.5'],
  })
}
