import type { Command } from 'commander'
import type { SignerConfig } from '../../operator/app/node/signer.ts'
import { parseHost } from '../support/arguments.ts'
import { command } from '../support/command.ts'
import { dataDir, logLevel, parsePort, passwordFile, setting } from '../support/flags.ts'

export function signerCommand(): Command {
  return command('signer', {
    summary: 'keep the keys and sign for "run" processes, also on other machines',
    description: [
      'Keeps the keys, the shares and the signing records of a data folder, and signs for processes that "openpools run --signer" starts.',
      'Only one of them works at a time. With --redis-url another one takes over within seconds if it dies.',
      'Each of them needs the file "signer-access.key" of the data folder. It opens the signer process, so guard it like the keys.',
    ],
    flags: [
      dataDir(),
      passwordFile(),
      setting('--signer-host <address>', 'address to listen on; others reach it there only with the access key')
        .argParser(parseHost)
        .default('127.0.0.1'),
      setting('--signer-port <port>', 'port to listen on').argParser(parsePort).default(8650),
      logLevel(),
    ],
    example: ['openpools signer --data-dir ~/.openpools --password-file ~/.openpools-password --signer-host 10.0.0.5'],
  }).action(async (config: SignerConfig) => {
    const { runSigner } = await import('../../operator/app/node/signer.ts')
    await runSigner(config)
  })
}
