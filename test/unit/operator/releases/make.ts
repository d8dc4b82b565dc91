import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { createDataDir } from './data-dir.ts'
import { createOperatorFiles } from './operator-files.ts'

// Run this once for each release: node test/unit/operator/releases/make.ts 0.7.7
const [release] = process.argv.slice(2)
if (release === undefined || !/^\d+\.\d+\.\d+$/.test(release))
  throw new Error(`expected a release like 0.7.7, got ${release}`)

const dir = fileURLToPath(new URL(`../../../vectors/releases/${release}`, import.meta.url))
rmSync(dir, { recursive: true, force: true })
await createDataDir(dir)
await createOperatorFiles(join(dir, 'operator'))
