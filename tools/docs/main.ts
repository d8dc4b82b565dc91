import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { ToolCommand } from '../support/flags.ts'
import { generateReference } from './reference.ts'

new ToolCommand('docs').description('Generates the reference pages and plots in docs/reference from the code.').parse()

for (const [path, text] of Object.entries(await generateReference())) {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text)
}
