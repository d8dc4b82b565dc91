import { Command, type Option } from 'commander'

/** What --help says about a command. */
type Manual = {
  readonly summary: string
  /** Paragraphs. */
  readonly description: readonly string[]
  readonly flags: readonly Option[]
  /** Lines to type. */
  readonly example: readonly string[]
}

/** Returns a command that does nothing yet. */
export function command(name: string, { summary, description, flags, example }: Manual): Command {
  const made = new Command(name).summary(summary).description(description.join('\n'))
  for (const flag of flags) made.addOption(flag)
  return made.addHelpText('after', ['', 'Example:', ...example.map((line) => `  ${line}`)].join('\n'))
}
