import { Command } from 'commander'
import { getVersion } from '#operator/app/version.ts'
import { deployCommand, verifyCommand } from './deployer/commands.ts'
import { addBondCommand } from './producer/add-bond/command.ts'
import { changeOwnerCommand } from './producer/change-owner/command.ts'
import { collectCommand } from './producer/collect/command.ts'
import { doctorCommand } from './producer/doctor/command.ts'
import { initCommand } from './producer/init/command.ts'
import { installCommand } from './producer/install/command.ts'
import { leaveCommand } from './producer/leave/command.ts'
import { registerCommand } from './producer/register/command.ts'
import { replacePeerKeyCommand } from './producer/replace-peer-key/command.ts'
import { restoreCommand } from './producer/restore/command.ts'
import { runCommand } from './producer/run/command.ts'
import { signerCommand } from './producer/signer.ts'
import { slashingProtectionCommand } from './producer/slashing-protection/command.ts'
import { statusCommand } from './producer/status/command.ts'
import { createAccountCommands, createStakerCommands } from './staker/commands.ts'
import { yes } from './support/confirm.ts'
import { configureOutput } from './support/run-program.ts'

/** Returns the `openpools` program. Each command imports its implementation only when it runs, so `--help` is fast. */
export function createProgram(): Command {
  const program = configureOutput(new Command('openpools')).description(
    [
      'Open Pools: liquid staking on distributed validators. Stake ETH, or run validators as a block producer.',
      '',
      'Stakers start with "stake", and producers with "init", "register" and "run". Every command that spends ETH shows the cost and asks for confirmation.',
      'Most flags can also be set as environment variables: --rpc-url is OPENPOOLS_RPC_URL, and so on. "init" saves them in ~/.openpools/settings.env.',
    ].join('\n'),
  )
  program.option('--version', 'show the version').on('option:version', () => {
    process.stdout.write(`${getVersion()}\n`)
    process.exit(0)
  })

  const operatorCommands = [
    initCommand(),
    registerCommand(),
    runCommand(),
    installCommand(),
    statusCommand(),
    doctorCommand(),
  ]
  const keyCommands = [restoreCommand(), replacePeerKeyCommand(), slashingProtectionCommand()]
  const groups = {
    'For stakers:': createStakerCommands(),
    'For producers:': [...operatorCommands, addBondCommand(), collectCommand(), changeOwnerCommand(), leaveCommand()],
    'For producers’ keys:': [...keyCommands, signerCommand()],
    'For anyone:': [verifyCommand(), ...createAccountCommands(), deployCommand()],
  }
  for (const [heading, commands] of Object.entries(groups))
    for (const command of commands) program.addCommand(command.helpGroup(heading))
  acceptYes(program)
  inheritSettings(
    addHelpCommand(program).configureHelp({ ...program.configureHelp(), subcommandTerm: (command) => command.name() }),
  )
  // Subcommands share the help command that they inherit, so only a new one may get the heading.
  addHelpCommand(program.commandsGroup('For anyone:'))
  return program
}

function addHelpCommand(command: Command): Command {
  return command.helpCommand('help [command]', 'show help for a command')
}

/** Lets commands that never ask ignore --yes, because scripts pass it to every command. */
function acceptYes(command: Command): void {
  const hasYes = command.options.some(({ long }) => long === '--yes')
  if (command.commands.length === 0 && !hasYes) command.addOption(yes().hideHelp())
  for (const subcommand of command.commands) acceptYes(subcommand)
}

/**
 * Copies the output and help settings to all subcommands. Commander does that for `.command()`, but not for
 * `.addCommand()`.
 */
function inheritSettings(parent: Command): void {
  for (const command of parent.commands) inheritSettings(command.copyInheritedSettings(parent))
}
