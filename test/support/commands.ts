import type { Command } from 'commander'
import { createProgram } from '#cli/program.ts'

/** Lists all commands that have no subcommands, by names such as "stake" and "cdt lock". */
export function listCommands(parent: Command = createProgram()): readonly string[] {
  return parent.commands.flatMap((command) =>
    command.commands.length === 0 ? [command.name()] : listCommands(command).map((name) => `${command.name()} ${name}`),
  )
}

/** Lists the program's commands that have a flag, by names such as "stake" and "cdt lock". */
export function listCommandsWith(flag: string, parent: Command = createProgram()): readonly string[] {
  return parent.commands.flatMap((command) => [
    ...(command.options.some(({ long }) => long === flag) ? [command.name()] : []),
    ...listCommandsWith(flag, command).map((name) => `${command.name()} ${name}`),
  ])
}
