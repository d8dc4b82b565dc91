import type { Command } from 'commander'
import { parsePath } from '../support/arguments.ts'
import { command } from '../support/command.ts'
import { dataDir, json, setting } from '../support/flags.ts'
import { print } from '../support/print.ts'

type Flags = { readonly dataDir: string; readonly to: string; readonly json?: true }

export function backupCommand(): Command {
  return command('backup', {
    summary: 'copy the keys and shares, also while the operator runs',
    description: [
      'Copies the keys of an operator and its shares of pools, for all its producers, encrypted as they are. The operator may be running.',
      'Each new pool brings a new share, so make a backup every day, to another disk. It replaces the one before.',
      'The password is not in it. Keep that, or the recovery phrase, elsewhere: a thief of both can sign for this operator.',
      'Signing records are not in it. "openpools restore" begins new ones, which is safe however old the backup is.',
    ],
    flags: [
      dataDir(),
      setting('--to <folder>', 'where to, such as a folder on another disk')
        .env('OPENPOOLS_BACKUP_DIR')
        .argParser(parsePath)
        .makeOptionMandatory(),
      json(),
    ],
    example: ['openpools backup', 'openpools backup --to /mnt/backup'],
  }).action(async ({ dataDir: from, to, json: asJson }: Flags) => {
    const { backUp } = await import('../../operator/signer/backup.ts')
    const { producerRoutes } = await import('../../operator/app/folders.ts')
    const begun = new Date()
    let shares = 0
    for (const route of producerRoutes({ from, to })) shares += await backUp(route)
    const text = [`Copied the keys and ${shares === 1 ? '1 share' : `${shares} shares`} to ${to}.`]
    const { noteBackup } = await import('../../operator/app/last-backup.ts')
    await noteBackup(from, to, begun).catch(() =>
      text.push(`${from} cannot be written, so "status" and the metrics do not know of this backup.`),
    )
    print({ json: asJson === true, text, data: { to, shares } })
  })
}
