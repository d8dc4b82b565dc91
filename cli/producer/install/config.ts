// The two files of /etc/openpools: the settings, and the key with which the operator reaches the signer.
import { chmodSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { SIGNER_PORT } from '#operator/app/config.ts'
import { INSTALLED_CONFIG_DIR, INSTALLED_DATA_DIR, INSTALLED_SETTINGS } from '#operator/app/layout.ts'
import { formatSetting, parseSettingsToMap, SETTINGS_FILE } from '#operator/app/settings-file.ts'
import { readIfPresent, writeDurably } from '#operator/signer/files.ts'
import { ACCESS_KEY, openAccessKey } from '#operator/signer/keys/access-key.ts'
import { createInstallError, type Machine, runAsSigner, toPlainText } from './machine.ts'

export type Config = {
  /** Where the settings come from. */
  readonly file: string
  readonly text: string
  /** Operator processes on other machines may have a copy, so it is kept. */
  readonly accessKey: string | undefined
  /** Whether the signer's user could have written it. */
  readonly isSigners: boolean
}

/** Reads the files of a directory that no service can write. Undefined if it has no settings. */
export function readConfig(dir: string): Config | undefined {
  const file = join(dir, SETTINGS_FILE)
  const text = readIfPresent(file)?.toString('utf8')
  const accessKey = readIfPresent(join(dir, ACCESS_KEY))?.toString('utf8')
  return text === undefined ? undefined : { file, text, accessKey, isSigners: false }
}

/**
 * Reads the files of an installation by release 0.2.0, which kept them next to the keys, as the signer's user.
 * @param dir the directory that has the keys
 * @throws InstallError if there are no such settings.
 */
export function readOldConfig(machine: Machine, dir: string): Config {
  const read = (name: string): string | undefined => {
    const { output, failure } = runAsSigner(machine, 'cat', join(dir, name))
    return failure === undefined ? output : undefined
  }
  const file = join(dir, SETTINGS_FILE)
  const isInstalled = dir === join(machine.root, INSTALLED_DATA_DIR)
  const text = isInstalled ? read(SETTINGS_FILE) : undefined
  if (text !== undefined) return { file, text, accessKey: read(ACCESS_KEY), isSigners: true }
  const advice = isInstalled
    ? '"openpools install --prepare", and then "openpools init"'
    : '"init" with this --data-dir'
  throw createInstallError(`expected settings for the keys in ${dir}, found none: run ${advice}`)
}

/** Returns the lines that let the user check old settings. URLs are cut, because they may contain a token. */
export function describeOldConfig({ file, text }: Config): readonly string[] {
  const formatValue = (name: string, value: string): string =>
    name.endsWith('_URL')
      ? value
          .split(',')
          .map((url) => URL.parse(url.trim())?.host ?? '…')
          .join(', ')
      : value
  const settings = parseSettingsToMap(text, file)
  const registry = /^0x[0-9a-f]{40}$/i.exec(settings.get('OPENPOOLS_REGISTRY') ?? '')?.[0] ?? 'none'
  return [
    `Copy ${file} to ${INSTALLED_SETTINGS}, which replaces it. The signer could have changed it, so check it:`,
    ...[...settings].map(([name, value]) => toPlainText(`  ${name}  ${formatValue(name, value)}`)),
    // It comes last, so that no long value can push it off the screen.
    `The registry that your commands will pay: ${registry}`,
  ]
}

/** Writes both files, for root alone. Without `config` they are new. */
export async function writeConfig({ root }: Machine, config: Config | undefined): Promise<void> {
  const dir = join(root, INSTALLED_CONFIG_DIR)
  mkdirSync(dir, { recursive: true })
  // All users can see that there is an installation, and so be told to use sudo.
  chmodSync(dir, 0o755)
  if (config?.accessKey !== undefined) await writeDurably(join(dir, ACCESS_KEY), config.accessKey)
  await openAccessKey(dir)
  const { file = INSTALLED_SETTINGS, text = '# Settings of "openpools". "sudo openpools install" applies a change.' } =
    config ?? {}
  const settings = parseSettingsToMap(text, file)
  // These are not in the units, because there they would override the user's own lines.
  const defaults = [
    ['OPENPOOLS_SIGNER', `127.0.0.1:${settings.get('OPENPOOLS_SIGNER_PORT') ?? SIGNER_PORT}`],
    ['OPENPOOLS_LOG_FORMAT', 'text'],
  ] as const
  const added = defaults.filter(([name]) => !settings.has(name)).map(([name, value]) => formatSetting(name, value))
  await writeDurably(join(dir, SETTINGS_FILE), `${[text.trimEnd(), ...added].join('\n')}\n`)
}
