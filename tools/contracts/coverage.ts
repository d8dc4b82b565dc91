import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { decimal, ToolCommand } from '../support/flags.ts'
import { readSourceUnits } from './ast.ts'
import { type Rewritten, separateBranches } from './branches.ts'
import { createWorkspace, ROOT, runIn } from './workspace.ts'

const program = new ToolCommand('coverage')
  .description(
    'Measures line and branch coverage of contracts/ by the contract tests, in a copy of the project. Lines are the ' +
      'compiler’s statements. Branches are both ways of every `if`, written or not.',
  )
  .argument('[files...]', 'test files (default: all contract tests)')
  .option('--bar <percent>', 'exit with status 1 if either coverage is lower', decimal(0, 100), 98)
  .option('--grep <pattern>', 'only the tests whose titles match')
  .parse()
const { bar, grep } = program.opts<{ bar: number; grep?: string }>()
const testFiles = program.args

const TIMEOUT_SECONDS = 3600

type Count = { readonly covered: number; readonly all: number; readonly missed: readonly number[] }

// After an incremental build some ASTs are of older sources, so force a full one.
const builds = globSync('artifacts/build-info/*.output.json', { cwd: ROOT })
const built = await runIn(ROOT, ['hardhat', 'build', ...(builds.length > 1 ? ['--force'] : [])], TIMEOUT_SECONDS)
if (built.status !== 0) throw new Error(`the contracts do not compile:\n${built.output}`)

const workspace = createWorkspace()

try {
  const rewritten = new Map(readSourceUnits(workspace.root).map((unit) => [unit.path, separateBranches(unit)]))
  for (const [path, { text }] of rewritten) writeFileSync(join(workspace.root, path), text)

  const tests =
    testFiles.length > 0 ? testFiles : globSync('test/contracts/**/*.test.ts', { cwd: workspace.root }).sort()
  const { output, status } = await workspace.run(
    ['hardhat', 'test', 'mocha', '--coverage', ...(grep === undefined ? [] : ['--grep', grep]), ...tests],
    TIMEOUT_SECONDS,
  )
  if (status !== 0) process.exitCode = 1
  if (status !== 0)
    console.log(`some tests failed under instrumentation:\n${output.split('Saved html')[0]?.slice(-6000)}`)
  report(rewritten, parseLcov(readFileSync(join(workspace.root, 'coverage/lcov.info'), 'utf8')))
} finally {
  workspace.remove()
}

/** Returns the hit counts by file and line. */
function parseLcov(lcov: string): ReadonlyMap<string, ReadonlyMap<number, number>> {
  const files = new Map<string, Map<number, number>>()
  let lines = new Map<number, number>()

  for (const row of lcov.split('\n')) {
    if (row.startsWith('SF:')) {
      lines = new Map()
      files.set(row.slice(3), lines)
    } else if (row.startsWith('DA:')) {
      const [line = 0, hits = 0] = row.slice(3).split(',').map(Number)
      lines.set(line, hits)
    }
  }

  return files
}

function report(
  sources: ReadonlyMap<string, Rewritten>,
  files: ReadonlyMap<string, ReadonlyMap<number, number>>,
): void {
  const all: { readonly lines: Count; readonly branches: Count }[] = []

  for (const [path, source] of sources) {
    const hits = files.get(path)
    if (hits === undefined) continue

    const lines = countLines(source, hits)
    const branches = countBranches(source, hits)
    if (lines.all === 0) continue
    all.push({ lines, branches })

    const missed = [
      lines.missed.length > 0 ? `lines ${lines.missed.join(' ')}` : '',
      branches.missed.length > 0 ? `branches of ${branches.missed.join(' ')}` : '',
    ].filter((part) => part !== '')
    console.log(
      `${path.padEnd(48)} lines ${percent(lines).padStart(6)}  branches ${percent(branches).padStart(6)}  ${missed.join('; ')}`,
    )
  }

  const lines = percent(sum(all.map((counts) => counts.lines)))
  const branches = percent(sum(all.map((counts) => counts.branches)))
  console.log(JSON.stringify({ lines: Number(lines), branches: Number(branches) }))
  if (Math.min(Number(lines), Number(branches)) < bar) process.exitCode = 1
}

function sum(counts: readonly Count[]): Count {
  const total = (of: (count: Count) => number) => counts.reduce((before, count) => before + of(count), 0)
  return { covered: total(({ covered }) => covered), all: total(({ all }) => all), missed: [] }
}

function countLines({ originalLines }: Rewritten, hits: ReadonlyMap<number, number>): Count {
  const best = new Map<number, number>()

  for (const [line, count] of hits) {
    const original = originalLines[line - 1] ?? 0
    if (original > 0) best.set(original, Math.max(best.get(original) ?? 0, count))
  }

  return summarize([...best])
}

function countBranches({ branches }: Rewritten, hits: ReadonlyMap<number, number>): Count {
  return summarize(branches.map(({ line, originalLine }) => [originalLine, hits.get(line) ?? 0]))
}

function summarize(rows: readonly (readonly [number, number])[]): Count {
  const missed = rows.filter(([, hits]) => hits === 0).map(([line]) => line)
  return { covered: rows.length - missed.length, all: rows.length, missed: [...new Set(missed)].sort((a, b) => a - b) }
}

/** Formats coverage as a percentage. A file with nothing to cover has 100. */
function percent({ covered, all }: Count): string {
  return all === 0 ? '100.00' : ((100 * covered) / all).toFixed(2)
}
