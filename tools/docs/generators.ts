import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'

/** A copy of the lock file from which site/node_modules was installed. */
const STAMP = 'site/node_modules/.installed-from'

/**
 * Installs the packages of site/ unless they are up to date, and returns the path of one of their programs.
 * @throws Error if npm fails.
 */
export function installGenerator(name: 'rspress' | 'typedoc'): string {
  const lockFile = readFileSync('site/package-lock.json', 'utf8')

  if (!existsSync(STAMP) || readFileSync(STAMP, 'utf8') !== lockFile) {
    console.error('setup: installing the packages of site/ (only this once)')
    execFileSync('npm', ['ci', '--include=dev', '--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'], {
      cwd: 'site',
      // npm chooses native packages by the version of the Node that runs it.
      env: { ...process.env, PATH: `${dirname(process.execPath)}:${process.env.PATH}` },
      stdio: ['ignore', 'ignore', 'inherit'],
    })
    writeFileSync(STAMP, lockFile)
  }

  return resolve('site/node_modules/.bin', name)
}
