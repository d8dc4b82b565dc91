import { Command, InvalidArgumentError } from 'commander'
import { rejectFlagsConsumedByNpm } from '#cli/support/arguments.ts'
import { TOOLS } from './tools.ts'

/** The command line of a script that is started by `npm run NAME`, or by `npm run tool -- NAME`. */
export class ToolCommand extends Command {
  readonly #script: string

  constructor(name: string) {
    super(name in TOOLS ? `npm run tool -- ${name}` : `npm run ${name} --`)
    this.#script = name in TOOLS ? 'tool' : name
    this.configureOutput({ outputError: (text, write) => write(`${name}: ${text.replace(/^error: /, '')}`) })
    this.showHelpAfterError(`See ${this.name()} --help.`)
  }

  override parse(): this {
    rejectFlagsConsumedByNpm(this, this.#script)
    return super.parse()
  }
}

const createNumberParser = (kind: string, pattern: RegExp) => (min: number, max?: number) => (text: string) => {
  const value = Number(text)
  if (pattern.test(text) && value >= min && value <= (max ?? Number.MAX_SAFE_INTEGER)) return value
  throw new InvalidArgumentError(`Expected a ${kind} from ${min}${max === undefined ? '' : ` to ${max}`}.`)
}

/** Returns an option's parser for whole numbers from `min` to `max`. */
export const integer = createNumberParser('whole number', /^\d+$/)

/** Returns an option's parser for decimal numbers from `min` to `max`. */
export const decimal = createNumberParser('number', /^\d+(\.\d+)?$/)
