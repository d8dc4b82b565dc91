import { type ParseArgsConfig, parseArgs } from 'node:util'
import { describeFlagsConsumedByNpm } from '#cli/support/arguments.ts'
import { TOOLS } from './tools.ts'

type Options = NonNullable<ParseArgsConfig['options']>
type Program<O extends Options> = {
  /** As in `npm run NAME`, or `npm run tool -- NAME`. */
  readonly name: string
  readonly help: string
  /** Its options, besides --help. */
  readonly options: O
  /** Whether it takes positional arguments. */
  readonly words?: boolean
}
type Flags<O extends Options> = {
  readonly values: ReturnType<typeof parseArgs<{ options: O }>>['values']
  readonly words: readonly string[]
}

const HELP = { help: { type: 'boolean', short: 'h' } } as const

/** Parses a script's flags. --help prints the help and exits with status 0. An unknown flag exits with status 1. */
export function parseFlags<const O extends Options>({ name, help, options, words = false }: Program<O>): Flags<O> {
  const kept = describeFlagsConsumedByNpm(name in TOOLS ? 'tool' : name, Object.keys(options))
  if (kept !== undefined) return refuse(name, kept)
  const { values, positionals } = parseOrExit({ name, options, words })
  if (values.help !== true) return { values: values as Flags<O>['values'], words: positionals }
  console.log(help.trimEnd())
  process.exit(0)
}

function parseOrExit({
  name,
  options,
  words,
}: {
  readonly name: string
  readonly options: Options
  readonly words: boolean
}) {
  try {
    return parseArgs({ options: { ...options, ...HELP }, allowPositionals: words })
  } catch (error) {
    // The rest of Node's message is advice about its own interface.
    return refuse(name, String((error as Error).message).split(/\. |\n/)[0] ?? '')
  }
}

type Bounds = { readonly min: number; readonly max?: number; readonly fraction?: true }

/**
 * Parses a flag's value as a whole number, or as a decimal with `fraction`. Exits with status 1 if it is invalid or out
 * of bounds.
 */
export function parseNumberFlag(
  name: string,
  flags: Readonly<Record<string, string>>,
  { min, max, fraction }: Bounds,
): number {
  const [[flag, text] = ['', '']] = Object.entries(flags)
  const value = (fraction ? /^\d+(\.\d+)?$/ : /^\d+$/).test(text) ? Number(text) : Number.NaN
  if (value >= min && value <= (max ?? Number.MAX_SAFE_INTEGER)) return value
  const range = max === undefined ? `from ${min}` : `from ${min} to ${max}`
  return refuse(
    name,
    `--${flag}: expected a ${fraction ? '' : 'whole '}number ${range}, got ${text === '' ? 'nothing' : text}`,
  )
}

/** Prints a usage error, and exits with status 1. */
export function refuse(name: string, reason: string): never {
  console.error(`${name}: ${reason}\nSee npm run ${name in TOOLS ? `tool -- ${name}` : `${name} --`} --help.`)
  process.exit(1)
}
