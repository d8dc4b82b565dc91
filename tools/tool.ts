import { fileURLToPath } from 'node:url'
import { alignColumns } from '#common/text.ts'
import { ToolCommand } from './support/flags.ts'
import { TOOLS } from './support/tools.ts'

const list = alignColumns(Object.entries(TOOLS).map(([name, [, about]]) => [`  ${name}`, about]))
const program = new ToolCommand('tool')
  .description('Starts a tool for developers. Each has its own --help.')
  .usage('<name> [arguments...]')
  .allowExcessArguments()
  .addHelpText('after', ['\nTools:', ...list].join('\n'))

// A tool parses its own arguments, so these are parsed only if they name none.
const name = process.argv[2] ?? 'nothing'
const [file] =
  new Map(Object.entries(TOOLS)).get(name) ??
  program.parse().error(`expected one of ${Object.keys(TOOLS).join(', ')}, got ${name}`)
const tool = new URL(`../${file}`, import.meta.url)
process.argv.splice(1, 2, fileURLToPath(tool))
await import(tool.href)
