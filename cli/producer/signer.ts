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
    summary: 'keep the keys and sign for "run" processes of another user or machine',
    description: [
      'Keeps the keys, the shares and the slashing protection records of a data directory, and signs for processes that "openpools run --signer" starts.',
      'Plain "openpools run" starts a signer by itself, with the same user. The systemd units and the compose file use this command.',
      'Only one operator process works at a time. With --redis-url another one takes over within seconds if it dies.',
      'Each of them needs the file "signer-access.key" from the data directory. Whoever has that file can request signatures, so keep it secret.',
    ],
    flags: [
      dataDir(),
      configDir('"settings.env" and "signer-access.key"'),
      passwordFile(),
      setting(
        '--backup-dir <dir>',
        'where the signer keeps a copy of the keys and shares: a directory on another disk',
      ),
      rpcUrls(),
      registry(),
      setting('--signer-host <address>', 'address to listen on; others reach it there only with the access key')
        .argParser(parseHost)
        .default('127.0.0.1'),
      setting('--signer-port <port>', 'port to listen on').argParser(parsePort).default(SIGNER_PORT),
      logLevel(),
      logFormat(),
    ],
    example: ['openpools signer', 'openpools signer --data-dir ~/.openpools --signer-host 10.0.0.5'],
  })
}
