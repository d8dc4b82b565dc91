import { globSync } from 'node:fs'
import { SOLIDITY_FILES } from './lint/steps.ts'
import { parseFlags } from './support/flags.ts'
import { runAll } from './support/steps.ts'

const { words } = parseFlags({
  name: 'format',
  help: 'npm run format [-- PATH…]: formats TypeScript and JSON with Biome, and Solidity with Prettier.',
  options: {},
  words: true,
})
const biome = ['check', '--write', '--linter-enabled=false', '--no-errors-on-unmatched', ...words]
const solidity = words.flatMap((path) => (path.endsWith('.sol') ? path : globSync(`${path}/**/*.sol`)))
const prettier = ['--write', '--log-level=warn', '--no-error-on-unmatched-pattern']
await runAll([{ name: 'TypeScript', command: ['biome', ...biome] }])
const files = words.length > 0 ? solidity : [SOLIDITY_FILES]
if (files.length > 0) await runAll([{ name: 'Solidity', command: ['prettier', ...prettier, ...files] }])
