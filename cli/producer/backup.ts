import type { Command } from 'commander'
import { parsePath } from '../support/arguments.ts'
import { command } from '../support/command.ts'
import { dataDir, flag, json } from '../support/flags.ts'
import { print } from '../support/print.ts'

type Flags = { readonly dataDir: string; readonly to: string; readonly json?: true }

export function backupCommand(): Command {
  return command('backup', {
    summary: 'copy the keys and shares, also while the operator runs',
    description: [
      'Copies the keys of an operator and its shares of pools, for all its producers, encrypted as they are. The operator may be running.',
      'Each new pool brings a new share, so make a backup every day, to another disk. It replaces the one before.',
      'Keep the password elsewhere: a thief of both can sign for this operator.',
      'Signing records are not in it. "openpools restore" begins new ones, which is safe however old the backup is.',
    ],
    flags: [
      dataDir(),
      flag('--to <folder>', 'where to, such as a folder on another disk').argParser(parsePath).makeOptionMandatory(),
      json(),
    ],
    example: ['openpools backup --data-dir ~/.openpools --to /mnt/backup'],
  }).action(async ({ dataDir: from, to, json: asJson }: Flags) => {
    const { backUp } = await import('../../operator/signer/backup.ts')
    const { producerRoutes } = await import('../../operator/app/folders.ts')
    let shares = 0
    for (const route of producerRoutes({ from, to })) shares += await backUp(route)
    const text = [`Copied the keys and ${shares === 1 ? '1 share' : `${shares} shares`} to ${to}.`]
    const { noteBackup } = await import('../../operator/app/last-backup.ts')
    await noteBackup(from, to).catch(() => text.push(`${from} cannot be written, so the operator's metrics do not know of this backup.`))
    print({ json: asJson === true, text, data: { to, shares } })
  })
}
