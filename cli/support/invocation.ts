import { basename, delimiter, dirname } from 'node:path'
import { shellQuote } from './arguments.ts'

/** Matches the program's name where a text shows a command: in quotes, in an example line, or in the usage. */
const PROGRAM = /(?<=^ {2}|"|Usage: )openpools(?= [a-z[-])/gm

/**
 * Returns the command by which the user started this program. The launcher scripts set OPENPOOLS_LAUNCHER to their
 * path.
 */
function getProgramName({
  npm_lifecycle_event: script,
  OPENPOOLS_LAUNCHER: launcher,
  PATH = '',
}: NodeJS.ProcessEnv): string {
  if (launcher === undefined) return script === 'openpools' ? 'npm run openpools --' : 'openpools'
  const isOnPath = launcher.startsWith('/') && PATH.split(delimiter).includes(dirname(launcher))
  return shellQuote(isOnPath ? basename(launcher) : launcher)
}

/** Replaces "openpools" in a text's commands by the way the user started this program, such as `./openpools`. */
export const rewriteCommandName = (text: string, env = process.env): string =>
  text.replace(PROGRAM, () => getProgramName(env))
