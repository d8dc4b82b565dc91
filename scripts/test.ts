import { globSync, rmSync } from 'node:fs'
import { LINT_STEPS } from './lint/steps.ts'
import { readFlags } from './support/flags.ts'
import { runSideBySide } from './support/parts.ts'
import type { Step } from './support/steps.ts'

readFlags({
  name: 'test',
  help: `npm test: everything that must hold before a change lands, from types to end to end. It takes up to ten minutes.

It shows one line for each part, and the errors of tests that fail. The full output is in cache/test.`,
  options: {},
})

/** Returns the tests of some folders in `test`, in this order. */
const testsIn = (...folders: string[]): readonly string[] => folders.flatMap((folder) => globSync(`test/${folder}/**/*.test.ts`).sort())

/** Returns the step that runs some files of tests. */
function nodeTests(name: string, files: readonly string[]): Step {
  const flags = ['--disable-warning=ExperimentalWarning', '--import=./test/support/untracked.ts']
  return { name, command: [process.execPath, ...flags, 'scripts/support/run-tests.ts', ...files] }
}
const waiting = testsIn(
  'e2e',
  'dapp',
  'client',
  'deploy',
  'cli/staker',
  'scripts',
  'devnet',
  'docs',
  'ethereum',
  'upkeep',
  'operator/unit/adapters',
)
const apart = new Set([...waiting, ...testsIn('contracts', 'e2e-long')])
const computing = testsIn('*').filter((file) => !apart.has(file))

// The operator's tests use the committed bindings. Meanwhile new ones are built in another folder,
// to compare them. The folder is emptied first, because a build keeps the bindings of contracts
// that are gone.
const bindings = 'cache/bindings'
rmSync(bindings, { recursive: true, force: true })
process.env.BINDINGS_FOLDER = bindings

// Tests on real chains and sockets mostly wait. Beside them run the ones that compute.
await runSideBySide(
  'cache/test',
  [...LINT_STEPS, nodeTests('real chains, programs and docs', waiting)],
  [
    { name: 'contracts compile', command: ['hardhat', 'build'] },
    { name: 'bindings are fresh', command: [process.execPath, 'scripts/check-bindings.ts', bindings] },
    { name: 'contracts', command: ['hardhat', 'test', 'mocha', '--no-compile', ...testsIn('contracts')] },
    nodeTests('operator', computing),
  ],
)
