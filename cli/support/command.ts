import { lstatSync } from 'node:fs'
import { Command, InvalidArgumentError, Option } from 'commander'
import { yes } from './confirm.ts'
import { json, maxGasPrice, parseAddress, printOnly, walletKeyFile, walletPasswordFile } from './flags.ts'

/** What --help says about a command. */
type CommandHelp = {
  readonly summary: string
  /** Paragraphs, if the summary does not say all. */
  readonly description?: readonly string[]
  readonly flags: readonly Option[]
  /** Example command lines. */
  readonly example: readonly string[]
}

/**
 * Runs before all else, so that an old batch cannot pass for a new one after a failure, or if there is nothing to send.
 * @throws InvalidArgumentError
 */
function assertBatchIsNew(invoked: Command): void {
  const path: string | undefined = invoked.getOptionValue('safeBatch')
  if (path !== undefined && lstatSync(path, { throwIfNoEntry: false }) !== undefined)
    throw new InvalidArgumentError(`${path} already exists: remove it, or choose a different --safe-batch`)
}

/** Returns a command with its flags and help. The caller adds the action. */
export function command(name: string, { summary, description = [summary], flags, example }: CommandHelp): Command {
  const created = new Command(name).summary(summary).description(description.join('\n'))
  created.hook('preAction', assertBatchIsNew)
  for (const flag of flags) created.addOption(flag)
  return created.addHelpText('after', ['', 'Example:', ...example.map((line) => `  ${line}`)].join('\n'))
}

/**
 * Returns an action that imports its implementation when it runs. It exits the process afterwards, because open sockets
 * and threads would keep it alive.
 */
export const lazyAction =
  <Args extends readonly unknown[]>(load: () => Promise<(...args: Args) => Promise<void>>) =>
  async (...args: Args): Promise<void> => {
    await (await load())(...args)
    process.stdout.write('', () => process.exit())
  }

/** The flags of a command that sends from a staker's or a deployer's account (`approve.ts`). */
export const payerFlags = (): readonly Option[] => [
  walletKeyFile(),
  walletPasswordFile(),
  maxGasPrice(),
  yes(),
  printOnly(),
  new Option('--from <address>', 'with --print: the account that will send it; no key is needed')
    .argParser(parseAddress)
    .implies({ print: true }),
  json(),
]
