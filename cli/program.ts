import { Command } from 'commander'
import { versionText } from '../operator/app/version.ts'
import { addBondCommand } from './producer/add-bond.ts'
import { backupCommand } from './producer/backup.ts'
import { ceremonyCommand } from './producer/ceremony.ts'
import { doctorCommand } from './producer/doctor.ts'
import { keysCommand } from './producer/keys.ts'
import { leaveCommand } from './producer/leave.ts'
import { lostShareCommand } from './producer/lost-share.ts'
import { registerCommand } from './producer/register.ts'
import { restoreCommand } from './producer/restore.ts'
import { runCommand } from './producer/run.ts'
import { signerCommand } from './producer/signer.ts'
import { slashingProtectionCommand } from './producer/slashing-protection.ts'
import { statusCommand } from './producer/status.ts'
import { configureOutput } from './support/run-program.ts'

/**
 * Returns the `openpools` program. Each command loads its code when it runs, so help comes at once.
 */
export function createProgram(): Command {
  const program = configureOutput(new Command('openpools')).description(
    [
      'An operator of Open Pools: bonds ETH, keeps shares of validators’ keys together with others, and does their duties.',
      '',
      'Three steps: "keys" makes the keys, "register" bonds ETH under them, "run" does the work. "status" shows how it goes and',
      '"ceremony" the making of keys; "leave" leaves and takes the bond back. "doctor" finds out what is wrong, also before you register.',
      '"backup" copies the keys, and "restore" goes on after a disk was lost.',
      'Each flag with a value can be an environment variable instead: --rpc-url is OPENPOOLS_RPC_URL, and so on.',
    ].join('\n'),
  )
  program.option('--version', 'show the version').on('option:version', () => {
    process.stdout.write(`${versionText()}\n`)
    process.exit(0)
  })
  // Commands inherit settings only if the program makes them.
  const working = [keysCommand(), registerCommand(), runCommand(), statusCommand(), ceremonyCommand(), doctorCommand()]
  const safety = [backupCommand(), restoreCommand(), lostShareCommand(), slashingProtectionCommand()]
  for (const command of [...working, ...safety, addBondCommand(), leaveCommand(), signerCommand()])
    program.addCommand(command.copyInheritedSettings(program))
  return program
}
