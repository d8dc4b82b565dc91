import { appendFileSync, existsSync, globSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { decimal, integer, ToolCommand } from '../support/flags.ts'
import { readSourceUnits, type SourceUnit } from './ast.ts'
import { listMutants, type Mutant, shuffle } from './mutants.ts'
import { createRebuild } from './rebuild.ts'
import { createWorkspace, ROOT, runIn } from './workspace.ts'

const REASONS = 'test/contracts/surviving-mutants.json'
const HOLD_ETH = '/(staking|tokens|producers)/|/(Pools|PoolWithdrawals|Shares|BeaconWithdrawals)\\.sol'

const program = new ToolCommand('mutate')
  .description(
    'Mutation testing: changes one thing at a time in the contracts that hold or move ETH, and expects a test to ' +
      'fail.\n\n' +
      'Each mutant gets a build and a test run of its own, in a copy of the project, so the full run takes hours. ' +
      `Unchanged contracts go the same way first, and must survive. ${REASONS} has a reason for each survivor.`,
  )
  .argument('[files...]', 'test files (default: all contract tests)')
  .option('--size <n>', 'mutants to try, not counting those that fail to compile or change no code', integer(1), 300)
  .option('--seed <text>', 'another seed is another sample', '1')
  .option('--only <regex>', 'the paths of the contracts to change', HOLD_ETH)
  .option('--bar <percent>', 'exit with status 1 if fewer mutants are killed', decimal(0, 100), 95)
  .option('--resume <file>', 'note killed mutants there, and skip them; start a new file after removing tests')
  .parse()
type Flags = { size: number; seed: string; only: string; bar: number; resume?: string }
const { size, seed, only, bar, resume } = program.opts<Flags>()

const TIMEOUT_SECONDS = 3_600
/** Tests of gas would kill nearly every mutant, whatever it does. */
const GAS_TESTS = '\\b[Gg]as\\b'
/** Parts of the paths of quick tests that kill most mutants. They run before the slow ones. */
const LIKELY_KILLERS = ['/staking/', '/tokens/', '/producers/', '/pools/Pool', '/attacks/price', '/attacks/s']

// The syntax trees have to come from one build of these very sources.
const isPartial = globSync('artifacts/build-info/*.output.json', { cwd: ROOT }).length > 1
const built = await runIn(ROOT, ['hardhat', 'build', ...(isPartial ? ['--force'] : [])], TIMEOUT_SECONDS)
if (built.status !== 0) throw new Error(`the contracts do not compile:\n${built.output}`)

const units = readSourceUnits(ROOT).filter(({ path }) => new RegExp(only).test(path))
const control = units[0] ?? program.error(`--only ${only} matches no contract`)
const tests = program.args.length > 0 ? program.args : globSync('test/contracts/**/*.test.ts', { cwd: ROOT }).sort()
const reasons = JSON.parse(readFileSync(join(ROOT, REASONS), 'utf8')) as Readonly<Record<string, string>>

const workspace = createWorkspace()
process.on('exit', () => workspace.remove())
process.on('SIGINT', () => process.exit(130))

const rebuild = createRebuild(workspace.root)
if (rebuild(control.path, `${control.text}// control\n`) !== 'unchanged')
  throw new Error('unchanged contracts compile to other code than `hardhat build` gives')

const controlStart = performance.now()
const controlFailure = await findFailingTest(control, TIMEOUT_SECONDS)
if (controlFailure !== undefined)
  throw new Error(`unchanged contracts fail, so no result would mean anything: ${controlFailure}`)
console.log('control: survived')

// Some mutants send a test into an endless loop that fills the memory. The margin is for a busy machine.
const mutantTimeoutSeconds = 60 + Math.ceil((3 * (performance.now() - controlStart)) / 1_000)

const killedBefore = new Set(resume && existsSync(resume) ? readFileSync(resume, 'utf8').split('\n') : [])
const survivors: Mutant[] = []
let tried = 0

for (const mutant of shuffle(units.flatMap(listMutants), seed)) {
  if (tried === size) break

  const { id, path, line, span, original, replacement } = mutant

  if (killedBefore.has(id)) {
    tried += 1
    continue
  }

  const unit = units.find((candidate) => candidate.path === path) ?? control
  const text = `${unit.text.subarray(0, span.start)}${replacement}${unit.text.subarray(span.end)}`
  if (rebuild(path, text) !== 'changed') continue

  const failure = await findFailingTest(unit, mutantTimeoutSeconds)
  if (failure === undefined) survivors.push(mutant)
  else if (resume) appendFileSync(resume, `${id}\n`)
  tried += 1

  const verdict = failure === undefined ? `SURVIVED, ${id}: ${reasons[id] ?? 'no reason yet'}` : `killed by: ${failure}`
  console.log(
    `${tried}/${size} ${path}:${line}  ${flatten(original)} → ${flatten(replacement) || '(nothing)'}\n    ${verdict}`,
  )
}

const killed = tried - survivors.length
const unexplained = survivors.filter(({ id }) => reasons[id] === undefined)
console.log(`${killed} of ${tried} mutants killed. Survivors without a reason in ${REASONS}: ${unexplained.length}`)
if (tried === 0 || 100 * killed < bar * tried || unexplained.length > 0) process.exitCode = 1

/**
 * Runs the tests up to the first that fails, and returns its title.
 * @throws Error if the runner itself breaks: that is no kill.
 */
async function findFailingTest({ path }: SourceUnit, timeoutSeconds: number): Promise<string | undefined> {
  // The contract's own tests are the likeliest to fail.
  const order = [`/${basename(path, '.sol')}.`, ...LIKELY_KILLERS, '']
  const getRank = (file: string): number => order.findIndex((part) => file.includes(part))
  const files = tests.toSorted((a, b) => getRank(a) - getRank(b))
  const command = ['hardhat', 'test', 'mocha', '--no-compile', '--bail', '--grep-exclude', GAS_TESTS, ...files]
  const { status, output } = await workspace.run(command, timeoutSeconds)
  if (status === 0) return undefined
  if (status === 'timeout') return `no end within ${timeoutSeconds} s`

  const [, title] = /\d+ failing\s+1\) (.*?):\n/s.exec(output) ?? []
  if (title === undefined)
    throw new Error(`the tests ended with status ${status}, but none failed:\n${output.slice(-4_000)}`)
  return flatten(title)
}

function flatten(text: string): string {
  return text.replace(/\s+/g, ' ').slice(0, 160)
}
