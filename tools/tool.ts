import { fileURLToPath } from 'node:url'
import { alignColumns } from '#common/text.ts'
import { parseFlags, refuse } from './support/flags.ts'
import { TOOLS } from './support/tools.ts'

const [, [file] = []] = Object.entries(TOOLS).find(([name]) => name === process.argv[2]) ?? []
if (file === undefined) {
  const list = alignColumns(Object.entries(TOOLS).map(([name, [, about]]) => [`  ${name}`, about]))
  const help = ['npm run tool -- NAME: starts a tool for developers. Each has its own --help.', '', ...list].join('\n')
  parseFlags({ name: 'tool', help, options: {}, words: true })
  refuse('tool', `expected one of ${Object.keys(TOOLS).join(', ')}, got ${process.argv[2] ?? 'nothing'}`)
}
const tool = new URL(`../${file}`, import.meta.url)
process.argv.splice(1, 2, fileURLToPath(tool))
await import(tool.href)
