// What happens to a flag that is repeated: a list adds up, and any other flag refuses a second value.
import { inspect } from 'node:util'
import type { Command, Option } from 'commander'
import { describeRepeatedFlag } from '#operator/app/repeated-flags.ts'

const lists = new WeakSet<Option>()

/** Makes a flag a list. `add` gets each of its values, with what the earlier ones have made. */
export function asList<List>(option: Option, add: (text: string, previous: List | undefined) => List): Option {
  lists.add(option)
  return option.argParser<List | undefined>(add)
}

export const isList = (option: Option): boolean => lists.has(option)

/** Makes a command and its subcommands refuse a second, different value of a flag. Commander would keep the last one. */
export function refuseRepeatedFlags(command: Command): void {
  for (const option of command.options.filter((each) => each.required && !isList(each))) {
    const values: string[] = []
    // Commander has another event for the environment, so a flag still overrides that.
    command.on(`option:${option.name()}`, () => {
      // Commander has parsed it by now, so two spellings of one address or path are the same.
      values.push(inspect(command.getOptionValue(option.attributeName())))

      const problem = describeRepeatedFlag(option.long ?? '', values)
      if (problem !== undefined) command.error(`error: ${problem}`)
    })
  }

  for (const subcommand of command.commands) refuseRepeatedFlags(subcommand)
}
