import type { Step } from '../support/steps.ts'

export const SOLIDITY_FILES = '{contracts,sdk,test}/**/*.sol'

/** The checks of `npm run lint`. `npm run test:all` runs them too. */
export const LINT_STEPS: readonly Step[] = [
  { name: 'types', command: ['tsc', '--noEmit'] },
  { name: 'types of the page', command: ['tsc', '--noEmit', '--project', 'dapp'] },
  {
    name: 'layers',
    command: [process.execPath, '--disable-warning=ExperimentalWarning', 'tools/lint/check-layers.ts'],
  },
  { name: 'format and lint', command: ['biome', 'check', '--error-on-warnings'] },
  {
    name: 'format of Solidity',
    command: ['prettier', '--check', '--log-level', 'warn', SOLIDITY_FILES],
  },
  { name: 'floating promises', command: ['oxlint', '--type-aware', '--deny-warnings'] },
  { name: 'unused code and packages', command: ['knip', '--no-progress'] },
]
