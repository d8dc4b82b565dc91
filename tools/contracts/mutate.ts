import { appendFileSync, existsSync, globSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { parseFlags, parseNumberFlag, refuse } from '../support/flags.ts'
import { readSourceUnits, type SourceUnit } from './ast.ts'
import { listMutants, type Mutant, shuffle } from './mutants.ts'
import { createRebuild } from './rebuild.ts'
import { createWorkspace, ROOT, runIn } from './workspace.ts'

const REASONS = 'test/contracts/surviving-mutants.json'
const HELP = `Mutation testing: changes one thing at a time in the contracts that hold or move ETH, and expects a test to fail.

  npm run tool -- mutate [--size 300] [--seed 1] [--only REGEX] [--bar 95] [--resume FILE] [TEST FILE ...]

  --size N      mutants to try. Changes that do not compile, or compile to the same code, do not count
  --seed S      another seed is another sample
  --only REGEX  the paths of the contracts to change
  --bar P       ends with status 1 when less than P % are killed
  --resume FILE notes each killed mutant in FILE, and does not try those again. Start a new one when tests were removed

Each mutant gets a build and a test run of its own, in a copy of the project, so the full run takes hours.
Unchanged contracts go the same way first, and must survive. ${REASONS} has a reason for each survivor, by its id.
`
const { values, words } = parseFlags({
  name: 'mutate',
  help: HELP,
  options: {
    size: { type: 'string', default: '300' },
    seed: { type: 'string', default: '1' },
    only: {
      type: 'string',
      default: '/(staking|tokens|producers)/|/(Pools|PoolWithdrawals|Shares|WithdrawalRequests)\\.sol',
    },
    bar: { type: 'string', default: '95' },
    resume: { type: 'string' },
  },
  words: true,
})
const size = parseNumberFlag('mutate', { size: values.size }, { min: 1 })
const bar = parseNumberFlag('mutate', { bar: values.bar }, { min: 0, max: 100, fraction: true })

const TIMEOUT_SECONDS = 3_600
/** Tests of gas would kill nearly every mutant, whatever it does. */
const GAS_TESTS = '\\b[Gg]as\\b'
/** Parts of the paths of quick tests that kill most mutants. They run before the slow ones. */
const LIKELY_KILLERS = ['/staking/', '/tokens/', '/producers/', '/pools/Pool', '/attacks/price', '/attacks/s']

// The syntax trees have to come from one build of these very sources.
const isPartial = globSync('artifacts/build-info/*.output.json', { cwd: ROOT }).length > 1
const built = await runIn(ROOT, ['hardhat', 'build', ...(isPartial ? ['--force'] : [])], TIMEOUT_SECONDS)
if (built.status !== 0) throw new Error(`the contracts do not compile:\n${built.output}`)
const units = readSourceUnits(ROOT).filter(({ path }) => new RegExp(values.only).test(path))
const control = units[0] ?? refuse('mutate', `--only ${values.only} matches no contract`)
const tests = words.length > 0 ? words : globSync('test/contracts/**/*.test.ts', { cwd: ROOT }).sort()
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

const { resume } = values
const killedBefore = new Set(resume && existsSync(resume) ? readFileSync(resume, 'utf8').split('\n') : [])
const survivors: Mutant[] = []
let tried = 0
for (const mutant of shuffle(units.flatMap(listMutants), values.seed)) {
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

/** Runs the tests up to the first that fails, and returns its title. Throws if the runner itself breaks: that is no kill. */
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
