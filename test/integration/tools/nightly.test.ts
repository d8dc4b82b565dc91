import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { it } from 'node:test'
import { findTests } from '#tools/support/suites.ts'

/** Runs steps of `.ci/run` with an `npm` that only prints its arguments, and installs nothing. */
const DRY_RUN = 'npm() { printf "%s\\n" "$@"; }; apt-get() { :; }; source "$0"'

it('the jobs of the nightly workflow run each long test exactly once', () => {
  const workflow = readFileSync('.github/workflows/nightly.yml', 'utf8')
  const steps = /step: \[(.+)\]/.exec(workflow)?.[1]?.split(', ') ?? assert.fail('expected a list of steps')

  const output = execFileSync('bash', ['-c', DRY_RUN, '.ci/run', ...steps], { encoding: 'utf8' })

  const files = output.split('\n').filter((argument) => argument.endsWith('.test.ts'))
  assert.deepEqual(files.toSorted(), findTests('long'))
})
