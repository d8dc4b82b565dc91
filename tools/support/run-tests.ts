// Runs files of node:test with our reporter, and stops their processes when it is interrupted.
import { run } from 'node:test'
import { parseArgs } from 'node:util'
import report from './reporter.ts'

/** A file that hangs is stopped and named. */
const FILE_TIMEOUT_MS = 1_500_000

/** The code that ships in a release, without the generated bindings. */
const COVERED = ['operator/**', 'lib/**', 'cli/**', 'deploy/**']

/** Stops the running tests and their processes. */
const interrupt = new AbortController()
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => interrupt.abort())

const { values, positionals: files } = parseArgs({
  options: {
    concurrency: { type: 'string', default: '2' },
    grep: { type: 'string' },
    coverage: { type: 'boolean' },
    'no-timeout': { type: 'boolean' },
  },
  allowPositionals: true,
})

run({
  files,
  concurrency: Number(values.concurrency),
  timeout: values['no-timeout'] ? Number.POSITIVE_INFINITY : FILE_TIMEOUT_MS,
  signal: interrupt.signal,
  testNamePatterns: values.grep,
  coverage: values.coverage,
  coverageIncludeGlobs: COVERED,
})
  .on('test:summary', ({ success }) => {
    if (!success) process.exitCode = 1
  })
  .compose(report)
  .pipe(process.stdout)
