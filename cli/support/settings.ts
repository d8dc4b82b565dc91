// The settings file of a data directory. Its keys are the names of the environment variables.
import { existsSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { parseEnv } from 'node:util'
import { type Command, CommanderError, Option } from 'commander'
import { OpenPoolsError } from '../../client/errors.ts'
import { readFileWithPath } from '../../ethereum/keys/file-errors.ts'
import { findHomeDir } from '../../ethereum/keys/home-dir.ts'
import { isServiceLink } from '../../operator/app/config.ts'
import { parsePath } from './arguments.ts'

/**
 * Says why the settings file cannot be used.
 * - BAD_SETTING: a line of the settings file has an unknown name or a wrong value
 * - NO_HOME: the user has no home directory, and --data-dir was not given
 */
export class SettingsError extends OpenPoolsError<'BAD_SETTING' | 'NO_HOME'> {}

/** A flag whose value the settings file can give. */
export class Setting extends Option {}

export const getSettingsPath = (dataDir: string): string => join(dataDir, 'settings.env')
export const getDefaultPasswordFile = (dataDir: string): string => join(dataDir, 'password')

/** Returns ~/.openpools. Throws `SettingsError` if the user has no home directory. */
export function getDefaultDataDir(): string {
  const home = findHomeDir()
  if (home === undefined) throw new SettingsError('NO_HOME', 'HOME is not set: set it, or give --data-dir')
  return join(home, '.openpools')
}

export const isDefaultDataDir = (dir: string): boolean => findHomeDir() !== undefined && dir === getDefaultDataDir()

/** The data directory of packaging/openpools-signer.service. */
export const SERVICE_DATA_DIR = '/var/lib/openpools'

const DATA_DIR = 'OPENPOOLS_DATA_DIR'
const HEADING = [
  '# Settings of "openpools". A flag or an environment variable of the same name overrides a line of this file.',
  '# The flags of "openpools run" fit here: --log-level is OPENPOOLS_LOG_LEVEL.',
]

const readLines = (file: string): readonly string[] => readFileWithPath(file).toString('utf8').trimEnd().split(/\r?\n/)
const listCommands = (command: Command): readonly Command[] => [command, ...command.commands.flatMap(listCommands)]
const listSettings = ({ options }: Command): readonly Option[] => options.filter((option) => option instanceof Setting)
const parse = (option: Option, text: string): unknown =>
  option.parseArg === undefined ? text : option.parseArg(text, undefined)

/** Returns the value of a flag in the raw arguments. Undefined if the flag is absent. */
function findFlagValue(args: readonly string[], long = ''): string | undefined {
  const index = args.findLastIndex((arg) => arg === long || arg.startsWith(`${long}=`))
  if (index < 0) return undefined
  return args[index] === long ? (args[index + 1] ?? '') : args[index]?.slice(long.length + 1)
}

/** Reads and validates a settings file. Throws `SettingsError`, whose message never has a value: it may be a secret. */
function readSettings(file: string, known: readonly Option[]): Map<string, string> {
  const settings = new Map<string, string>()
  for (const [index, line] of readLines(file).entries()) {
    if (/^\s*(#|$)/.test(line)) continue
    const createError = (reason: string) =>
      new SettingsError('BAD_SETTING', `line ${index + 1} of ${file}: ${reason}`, { file, line: index + 1 })
    const [name = '', value = ''] = Object.entries(parseEnv(line.trim()))[0] ?? []
    if (!/^[\w-]{1,50}$/.test(name)) throw createError('expected NAME=value, or a comment that begins with #')
    if (name === DATA_DIR)
      throw createError(`${name} cannot be set here, as the data directory is where this file is: remove the line`)
    const option = known.find(({ envVar }) => envVar === name)
    if (option === undefined)
      throw createError(`${name} is no setting: look for a typo. The flag --rpc-url is OPENPOOLS_RPC_URL, and so on`)
    if (settings.has(name)) throw createError(`${name} is set twice: keep one line`)
    try {
      parse(option, value)
    } catch (error) {
      if (!(error instanceof CommanderError)) throw error
      throw createError(`${name} is invalid. ${error.message}`)
    }
    // Relative paths are relative to the settings file, not to the working directory.
    settings.set(name, /_(FILE|DIR)$/.test(name) && !/^[/~]/.test(value) ? join(dirname(file), value) : value)
  }
  return settings
}

/**
 * Returns the settings of the data directory that `args` name, plus derived ones: the password file and the operator's
 * URL.
 */
function loadSettings(args: readonly string[], known: readonly Option[]): ReadonlyMap<string, string> {
  const named = findFlagValue(args, '--data-dir') ?? process.env[DATA_DIR]
  const settings = new Map<string, string>()
  let dataDir: string
  try {
    dataDir = named === undefined ? getDefaultDataDir() : parsePath(named)
  } catch {
    // Commander reports the invalid --data-dir when it parses the flag. Without a home there is no default file.
    return settings
  }
  // An additional producer's directory, producers/<n>, uses the settings of the data directory above it.
  const isExtraProducer = basename(dirname(dataDir)) === 'producers' && /^\d+$/.test(basename(dataDir))
  const candidates = [dataDir, ...(isExtraProducer ? [dirname(dirname(dataDir))] : [])]
  const settingsDir = candidates.find((candidate) => existsSync(getSettingsPath(candidate)))
  if (settingsDir !== undefined) {
    settings.set(DATA_DIR, settingsDir)
    if (existsSync(getDefaultPasswordFile(settingsDir)))
      settings.set('OPENPOOLS_PASSWORD_FILE', getDefaultPasswordFile(settingsDir))
    for (const [name, value] of readSettings(getSettingsPath(settingsDir), known)) settings.set(name, value)
  }
  const [host = '', port] = ['OPENPOOLS_HTTP_HOST', 'OPENPOOLS_HTTP_PORT'].map(
    (name) => process.env[name] ?? settings.get(name),
  )
  const localHost = ['', '0.0.0.0', '::'].includes(host) ? '127.0.0.1' : host.includes(':') ? `[${host}]` : host
  const url = `http://${localHost}:${port ?? 8645}`
  return new Map([...(URL.canParse(url) ? [['OPENPOOLS_URL', url] as const] : []), ...settings])
}

/**
 * Makes the settings file the fallback for values that neither a flag nor the environment gives. Commander sees such a
 * value as a default, so it conflicts with no flag.
 */
export function withSettings(program: Command): Command {
  return program.hook('preSubcommand', ({ args: words }, invoked) => {
    if (words[0] === 'help' || words.includes('--help') || words.includes('-h')) return
    for (const [name, value] of Object.entries(process.env)) {
      if (isServiceLink(name, value)) delete process.env[name]
    }
    const settings = loadSettings(words, listCommands(program).flatMap(listSettings))
    for (const command of listCommands(invoked)) {
      if (
        !settings.has(DATA_DIR) &&
        command.options.some(({ envVar, mandatory }) => envVar === DATA_DIR && mandatory)
      ) {
        command.showHelpAfterError(
          'After "openpools init" this command finds its settings by itself. If you gave that a --data-dir, give the same here.',
        )
      }
      for (const option of listSettings(command)) {
        const { envVar = '', long } = option
        const text = settings.get(envVar)
        if (text === undefined || envVar in process.env || findFlagValue(words, long) !== undefined) continue
        command.setOptionValueWithSource(option.attributeName(), parse(option, text), 'default')
      }
    }
  })
}

/** Returns whether a flag or the environment has given a value, and not the settings file. */
export const isSetExplicitly = (command: Command, name: string): boolean =>
  ['cli', 'env'].includes(command.getOptionValueSource(name) ?? '')

/**
 * Returns the text of a settings file with these changes. All other lines stay as they are.
 * @param changes values by their names. Undefined removes one.
 */
export function buildSettingsText(file: string, changes: ReadonlyMap<string, string | undefined>): string {
  const lines = [...(existsSync(file) ? readLines(file) : HEADING)]
  for (const [name, value] of changes) {
    const index = lines.findIndex((line) => name in parseEnv(line.trim()))
    if (index >= 0 && parseEnv(lines[index]?.trim() ?? '')[name] === value) continue
    const quote = /^[\w@%+=:,./-]*$/.test(value ?? '') ? '' : value?.includes("'") ? '"' : "'"
    const line = `${name}=${quote}${value}${quote}`
    if (value !== undefined && parseEnv(line)[name] !== value) {
      throw new SettingsError(
        'BAD_SETTING',
        `the value of ${name} has quotes or backslashes that ${file} cannot hold: choose another`,
      )
    }
    lines.splice(index < 0 ? lines.length : index, 1, ...(value === undefined ? [] : [line]))
  }
  return `${lines.join('\n')}\n`
}
