import type { Command } from 'commander'
import { parsePath } from '#cli/support/arguments.ts'
import { command } from '#cli/support/command.ts'
import { confirm, yes } from '#cli/support/confirm.ts'
import { beaconUrl, dataDir, flag, json, passwordFile, registrationSource } from '#cli/support/flags.ts'
import { continueAsSignerUser } from '#cli/support/layout.ts'
import { print } from '#cli/support/print.ts'
import { isInstalledDataDir } from '#operator/app/layout.ts'
import { findKeysChainId, formatStartHint } from '../start-hint.ts'
import type { RestoreRequest } from './restore.ts'

export function restoreCommand(): Command {
  return command('restore', {
    summary: 'resume after a lost or damaged disk, or from a backup',
    description: [
      'Run it once, before the operator runs again. First make sure that no other machine runs this operator.',
      '"--from" names the signer’s --backup-dir. Without it the keys have to be in the data directory already.',
      'After "install", it first gives the backup to the signer’s user, if that cannot read it.',
      'The backup does not show what the operator signed after it was made, and signing a conflicting message could get a validator slashed.',
      'So everything up to now counts as signed: the operator attests from the next epoch on, and stays out of older key ceremonies.',
      'The beacon node must be in the network of the keys. If they do not name it, it is looked up with --rpc-url and --registry.',
      'Shares of keys that were made since the backup are lost. Their seats earn nothing until their terms end.',
    ],
    flags: [
      dataDir(),
      passwordFile(),
      beaconUrl(),
      ...registrationSource(),
      flag(
        '--from <dir>',
        'the backup; the data directory must hold no keys yet, or those of "init --recover"',
      ).argParser(parsePath),
      yes(),
      json(),
    ],
    example: ['openpools restore --from /mnt/backup'],
  }).action(async (flags: RestoreRequest & { readonly yes?: true; readonly json?: true }) => {
    const { restore } = await import('./restore.ts')

    if (isInstalledDataDir(flags.dataDir)) {
      await continueAsSignerUser(flags, async () => {
        const { createDataDir, makeBackupReadable } = await import('../install/directories.ts')
        createDataDir()
        if (flags.from !== undefined) await makeBackupReadable(flags.from)
      })
    }

    const present = await restore(flags, (summary) => confirm(summary, flags))
    const text = [
      `Everything up to slot ${present.slot} counts as signed now: the operator attests from epoch ${present.targetEpoch + 1} on.`,
      'Start the operator:',
      ...formatStartHint(flags.dataDir, await findKeysChainId(flags.dataDir)),
    ]
    print({ json: flags.json === true, text, data: present })
  })
}
