import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { isInterrupted, type Step, start } from './steps.ts'

/**
 * The line from which a test runner lists its failures: node:test, then Mocha and Hardhat's
 * Solidity tests.
 */
const FAILURES = /^.*(✖ failing tests:|\b\d+ failing\b)/m
/** The lines in which node:test or Mocha give their totals. */
const PASSED = /^ℹ pass (\d+)|^ +(\d+) passing/m
const FAILED = /^ℹ fail (\d+)|^ +(\d+) failing/m
const PENDING_IN_MOCHA = /^ +(\d+) pending/m
/** A test or suite that node:test has skipped, with the reason (`reporter.ts`). */
const SKIPPED = /^skipped: .* # (.*)$/gm
/** Lines shown when a part fails without such a list: a compiler's errors, or a crash. */
const LAST_LINES = 200

const terminal = process.stdout.isTTY === true
/** Time between two lines of progress, ms. A terminal has one line, which changes in place. */
const PROGRESS_INTERVAL_MS = terminal ? 1_000 : 60_000

/** A running step. `passed` counts check marks in its output, suites included, until the runner gives its own total. */
type Part = { readonly name: string; readonly begun: number; passed: number }
const running = new Set<Part>()

function describe(part: Part): string {
  const { name, begun, passed } = part
  const count = running.has(part) ? `~${passed}` : passed
  return `${name} (${passed === 0 ? '' : `${count} passed, `}${Math.round((performance.now() - begun) / 1000)} s)`
}

function print(text: string): void {
  process.stdout.write(`${terminal ? '\r\x1b[2K' : ''}${text}\n`)
}

function showProgress(): void {
  const line = `...  ${[...running].map(describe).join(', ')}`
  if (terminal) process.stdout.write(`\r\x1b[2K${line.slice(0, process.stdout.columns - 1)}`)
  else print(line)
}

function readTotal(output: string, line: RegExp): number {
  const [, ofNode, ofMocha] = line.exec(output) ?? []
  return Number(ofNode ?? ofMocha ?? 0)
}

/** Prints how many tests of all parts passed, failed and were skipped, and why. */
function printTotals(outputs: readonly string[]): void {
  const sum = (line: RegExp): number => outputs.reduce((total, output) => total + readTotal(output, line), 0)
  const reasons = outputs.flatMap((output) => [...output.matchAll(SKIPPED)].map(([, reason = '']) => reason))
  for (const [reason, skips] of Map.groupBy(reasons, (reason) => reason))
    print(`skipped ${skips.length} (tests or whole suites): ${reason}`)

  const skipped = reasons.length + sum(PENDING_IN_MOCHA)
  print(`${sum(PASSED)} passed, ${sum(FAILED)} failed, ${skipped} skipped`)
}

const logFileFor = (step: Step, logs: string): string => `${logs}/${step.name.replaceAll(/\W+/g, '-')}.log`

/** Returns the failures in a part's output, without the tests that passed. */
function extractFailures(output: string): string {
  const list = output.search(FAILURES)
  return list === -1 ? output.trimEnd().split('\n').slice(-LAST_LINES).join('\n') : output.slice(list).trimEnd()
}

/** Runs one step with its output in a log file. Prints one line with the result, and the failures if there are any. */
function run(step: Step, logs: string): Promise<number> {
  const log = logFileFor(step, logs)
  writeFileSync(log, '')

  const part: Part = { name: step.name, begun: performance.now(), passed: 0 }
  running.add(part)
  return new Promise((resolve, reject) => {
    const child = start(step, ['ignore', 'pipe', 'pipe'])

    for (const stream of [child.stdout, child.stderr]) {
      stream?.setEncoding('utf8').on('data', (text: string) => {
        appendFileSync(log, text)
        part.passed += text.match(/✔/g)?.length ?? 0
      })
    }

    child.on('error', reject)
    child.on('close', (code, signal) => {
      running.delete(part)

      const output = readFileSync(log, 'utf8')
      part.passed = readTotal(output, PASSED)

      const end = signal === null ? `status ${code}` : `ended by ${signal}`
      if (code === 0) print(`ok   ${describe(part)}`)
      else if (!isInterrupted())
        print(`FAIL ${describe(part)}: ${end}\n\n${extractFailures(output)}\n\nfull output: ${log}\n`)
      resolve(code ?? 1)
    })
  })
}

/**
 * Runs the rows in parallel, and the steps of each row in order up to its first failure. Prints one line for each step
 * and a summary, and sets the exit code. Each step's output goes to a file in the folder `logs`.
 */
export async function runInParallel(logs: string, ...rows: readonly (readonly Step[])[]): Promise<void> {
  const begun = performance.now()
  const statuses = new Map<Step, number>()

  async function runRow(row: readonly Step[]): Promise<void> {
    for (const step of row) {
      const status = await run(step, logs)
      statuses.set(step, status)
      if (status !== 0 || isInterrupted()) return
    }
  }

  mkdirSync(logs, { recursive: true })

  const progress = setInterval(showProgress, PROGRESS_INTERVAL_MS)
  await Promise.all(rows.map(runRow))
  clearInterval(progress)

  const time = `${Math.round((performance.now() - begun) / 1000)} s`
  if (isInterrupted()) return print(`Interrupted after ${time}.`)

  const steps = rows.flat()
  const failed = steps.filter((step) => statuses.get(step))
  printTotals([...statuses.keys()].map((step) => readFileSync(logFileFor(step, logs), 'utf8')))
  if (failed.length === 0) return print(`Passed in ${time}.`)

  const left = steps.filter((step) => !statuses.has(step))
  const listNames = (some: readonly Step[]) => some.map(({ name }) => name).join(', ')
  print(`Failed after ${time}: ${listNames(failed)}.${left.length === 0 ? '' : ` Not run: ${listNames(left)}.`}`)
  process.exitCode = Math.max(...statuses.values())
}
