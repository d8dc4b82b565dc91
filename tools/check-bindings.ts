import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

// Run by `npm test` after a build that left its bindings in the folder given, beside the committed
// ones, which other tests read.
const COMMITTED = 'typechain-types'
const built = process.argv[2]
if (built === undefined) throw new Error('expected the folder of freshly built bindings, got nothing')

/**
 * A build lists contracts in the order in which they happen to be compiled, so lines are compared
 * as sets.
 */
const readSortedLines = (folder: string, file: string): string =>
  readFileSync(join(folder, file), 'utf8').split('\n').sort().join('\n')
const listFiles = (folder: string): ReadonlySet<string> => new Set(globSync('**/*.ts', { cwd: folder }))

const fresh = listFiles(built)
const committed = listFiles(COMMITTED)
const stale = [...new Set([...fresh, ...committed])].filter(
  (file) =>
    !fresh.has(file) || !committed.has(file) || readSortedLines(built, file) !== readSortedLines(COMMITTED, file),
)

if (stale.length > 0) {
  console.error(`${COMMITTED} is not what the contracts give: run \`npm run build\` and commit ${stale.join(', ')}`)
  process.exit(1)
}
