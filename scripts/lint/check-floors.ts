import { globSync, readFileSync } from 'node:fs'
import { faultOf, importsOf, SOURCE_FOLDERS } from './floors.ts'

// Lists every import that breaks the floors of docs/architecture.md, and then fails.
for (const path of globSync(`{${SOURCE_FOLDERS.join(',')}}/**/*.{ts,tsx,mjs}`).sort()) {
  for (const imported of importsOf(path, readFileSync(path, 'utf8'))) {
    const fault = faultOf(path, imported)
    if (fault === undefined) continue
    console.error(`${path} imports ${imported}: ${fault} (docs/architecture.md)`)
    process.exitCode = 1
  }
}
