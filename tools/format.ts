import { globSync } from 'node:fs'
import { SOLIDITY_FILES } from './lint/steps.ts'
import { ToolCommand } from './support/flags.ts'
import { runAll } from './support/steps.ts'

const { args: paths } = new ToolCommand('format')
  .description('Formats TypeScript and JSON with Biome, and Solidity with Prettier.')
  .argument('[paths...]', 'files or folders (default: all)')
  .parse()
const biome = ['check', '--write', '--linter-enabled=false', '--no-errors-on-unmatched', ...paths]
const solidity = paths.flatMap((path) => (path.endsWith('.sol') ? path : globSync(`${path}/**/*.sol`)))
const prettier = ['--write', '--log-level=warn', '--no-error-on-unmatched-pattern']
await runAll([{ name: 'TypeScript', command: ['biome', ...biome] }])

const files = paths.length > 0 ? solidity : [SOLIDITY_FILES]
if (files.length > 0) await runAll([{ name: 'Solidity', command: ['prettier', ...prettier, ...files] }])
