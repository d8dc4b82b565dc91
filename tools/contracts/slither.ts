import { existsSync, globSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ToolCommand } from '../support/flags.ts'
import { createWorkspace, ROOT, runIn } from './workspace.ts'

const VERSION = '0.11.6'
const HOME = join(ROOT, '.data', 'slither')
const INSTALLED = join(HOME, 'bin', 'slither')
const ANALYSIS_SECONDS = 600
const INSTALL_SECONDS = 180
/** For commands that should answer within a second or two. */
const SHORT_SECONDS = 60

const { list } = new ToolCommand('slither')
  .description(
    'Static analysis of contracts/ with Slither.\n\n' +
      `Uses slither ${VERSION} if it is on the PATH. Otherwise it installs it into .data/slither with Python’s own ` +
      'tools. Without Python, or without a package index within reach, it says so and ends with status 0, unless ' +
      'FAIL_ON_SKIP is set.\n\n' +
      'test/contracts/slither.json has a reason for each finding, by detector or by finding. A finding without a ' +
      'reason makes it fail, and so does a reason without a finding.',
  )
  .option('--list', 'print all findings by their keys')
  .parse()
  .opts<{ list?: true }>()

type Element = {
  readonly type: string
  readonly name: string
  readonly type_specific_fields?: { readonly parent?: { readonly name: string } }
}
type Finding = {
  readonly check: string
  readonly impact: string
  readonly description: string
  readonly elements: readonly Element[]
}
/** Reasons by detector, and by finding (`detector Contract.function`). */
type Explained = {
  readonly detectors: Readonly<Record<string, string>>
  readonly findings: Readonly<Record<string, string>>
}

const slither = (await findSlither()) ?? (await installSlither())

if (typeof slither !== 'string') {
  console.log(`static analysis: skipped, ${slither.why}`)
  process.exit(process.env.FAIL_ON_SKIP ? 1 : 0)
}

const explained = JSON.parse(readFileSync(join(ROOT, 'test/contracts/slither.json'), 'utf8')) as Explained
const findings = await analyse(slither)
const used = new Set<string>()
const unexplained = findings.filter((finding) => {
  const key = getFindingKey(finding)
  if (list) console.log(`${finding.impact.padEnd(13)} ${key}`)
  if (finding.check in explained.detectors) used.add(finding.check)
  else if (key in explained.findings) used.add(key)
  else return true
  return false
})
for (const finding of unexplained)
  console.log(`unexplained: ${getFindingKey(finding)} (${finding.impact})\n${finding.description}`)

const stale = [...Object.keys(explained.detectors), ...Object.keys(explained.findings)].filter((key) => !used.has(key))
for (const key of stale) console.log(`explains nothing any more: ${key}`)
console.log(`${findings.length} findings, ${unexplained.length} unexplained, ${stale.length} stale reasons`)
if (unexplained.length + stale.length > 0) process.exitCode = 1

function getFindingKey({ check, elements }: Finding): string {
  const element = elements.find(({ type }) => type === 'function') ?? elements[0]
  const parent = element?.type_specific_fields?.parent?.name
  return `${check} ${parent === undefined ? '' : `${parent}.`}${element?.name ?? ''}`
}

/** Runs a program with a timeout. A missing program counts as a failure. */
async function attempt(command: readonly string[], seconds: number): ReturnType<typeof runIn> {
  return runIn(ROOT, command, seconds).catch((error: Error) => ({ status: 1, output: error.message }))
}

/** Returns whether the program runs and has the pinned version. Other versions report other findings. */
async function hasPinnedVersion(program: string): Promise<boolean> {
  const { status, output } = await attempt([program, '--version'], SHORT_SECONDS)
  return status === 0 && output.trim() === VERSION
}

async function findSlither(): Promise<string | undefined> {
  for (const program of ['slither', INSTALLED]) if (await hasPinnedVersion(program)) return program
  return undefined
}

/** Installs Slither into a Python virtual environment. Returns its path, or the reason why that failed. */
async function installSlither(): Promise<string | { readonly why: string }> {
  if ((await attempt(['python3', '--version'], SHORT_SECONDS)).status !== 0) return { why: 'there is no Python here' }

  const created = await attempt(['python3', '-m', 'venv', '--clear', HOME], SHORT_SECONDS)
  if (created.status !== 0) return { why: `Python can't make an environment:\n${created.output.trim()}` }
  console.log(`installing slither-analyzer ${VERSION} into .data/slither, for ${INSTALL_SECONDS} s at most`)

  const quick = ['--quiet', '--disable-pip-version-check', '--no-input', '--timeout', '10', '--retries', '1']
  const pip = [join(HOME, 'bin', 'python'), '-m', 'pip', 'install', ...quick, `slither-analyzer==${VERSION}`]
  const { status, output } = await attempt(pip, INSTALL_SECONDS)
  if (status === 'timeout') return { why: `its package was not installed within ${INSTALL_SECONDS} s` }
  if (status === 0 && (await hasPinnedVersion(INSTALLED))) return INSTALLED
  return { why: `its package could not be installed:\n${output.trim()}` }
}

/**
 * Analyses one source that imports all others, so each contract is seen once, with all that calls
 * it.
 */
async function analyse(program: string): Promise<readonly Finding[]> {
  const workspace = createWorkspace()

  try {
    // Slither would otherwise compile with Foundry, which few machines have.
    rmSync(join(workspace.root, 'foundry.toml'))

    const paths = globSync('contracts/**/*.sol', { cwd: workspace.root }).sort()
    const imports = paths.map((path) => `import "./${path}";`)
    const lines = ['// SPDX-License-Identifier: MIT', 'pragma solidity 0.8.37;', ...imports]
    writeFileSync(join(workspace.root, 'All.sol'), `${lines.join('\n')}\n`)

    const compiler = join(workspace.root, 'tools/contracts/solc-cli.mjs')
    const command = [
      program,
      'All.sol',
      '--solc',
      compiler,
      '--solc-remaps',
      '@openzeppelin/=node_modules/@openzeppelin/',
    ]
    const { output, status } = await workspace.run(
      [...command, '--filter-paths', 'node_modules', '--json', 'findings.json'],
      ANALYSIS_SECONDS,
    )
    const answer = join(workspace.root, 'findings.json')
    if (!existsSync(answer)) throw new Error(`expected findings from slither, got status ${status}:\n${output}`)

    const { success, error, results } = JSON.parse(readFileSync(answer, 'utf8')) as {
      readonly success: boolean
      readonly error: string | null
      readonly results: { readonly detectors?: readonly Finding[] }
    }
    if (!success) throw new Error(`slither failed: ${error}`)
    return results.detectors ?? []
  } finally {
    workspace.remove()
  }
}
