import { globSync, readFileSync } from 'node:fs'
import { findViolation, listImports, SOURCE_FOLDERS } from './layers.ts'

const sources = globSync(`{${SOURCE_FOLDERS.join(',')}}/**/*.{ts,tsx,mjs}`, { exclude: ['sdk/examples'] })

// Lists every import that breaks the layers of docs/architecture.md, and then fails.
for (const path of sources.sort()) {
  for (const imported of listImports(path, readFileSync(path, 'utf8'))) {
    const fault = findViolation(path, imported)
    if (fault === undefined) continue
    console.error(`${path} imports ${imported}: ${fault} (docs/architecture.md)`)
    process.exitCode = 1
  }
}
