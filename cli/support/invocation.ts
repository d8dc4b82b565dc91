/** Programs that people call through npm, by the names of the scripts. */
const PROGRAMS = ['openpools', 'stake', 'deploy']

/** Finds a command in a text: in quotes, in the line of an example, or in the usage. */
const COMMAND = new RegExp(`(?<=^ {2}|"|Usage: )(${PROGRAMS.join('|')}) (?=[a-z[-])`, 'gm')

/**
 * Returns a text with commands that can be typed as they stand: through npm, if npm runs this
 * program.
 */
export function asTyped(text: string, npmScript = process.env.npm_lifecycle_event): string {
  return PROGRAMS.includes(npmScript ?? '') ? text.replace(COMMAND, 'npm run $1 -- ') : text
}
