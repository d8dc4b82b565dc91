import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const ROOT = fileURLToPath(new URL('../../', import.meta.url))

/**
 * Returns the version of this package, with the commit if it runs from a clone: "0.1.0 (1a2b3c4d)".
 */
export function getVersion(): string {
  const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { readonly version: string }
  const commit = readCommit(join(ROOT, '.git'))
  return commit === undefined ? version : `${version} (${commit})`
}

function readCommit(gitDir: string): string | undefined {
  // A release must not start whichever git is on the PATH, least of all as root.
  if (!existsSync(gitDir)) return undefined

  try {
    const args = [`--git-dir=${gitDir}`, 'rev-parse', '--short=8', 'HEAD']
    return execFileSync('git', args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] }).trim()
  } catch {
    // git is not installed, or refuses this clone.
    return undefined
  }
}
