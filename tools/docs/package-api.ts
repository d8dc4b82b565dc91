import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { installGenerator } from './generators.ts'
import { GENERATED_NOTICE, renderPage } from './markdown.ts'

/**
 * Returns TypeDoc's pages for the published package, by their paths. TypeDoc does not support TypeScript 7, so it runs
 * with the older TypeScript of site/.
 * @throws Error if TypeDoc warns of anything, such as an unknown tag.
 */
export function renderPackageApiFiles(): Readonly<Record<string, string>> {
  const typedoc = installGenerator('typedoc')
  const out = mkdtempSync(join(tmpdir(), 'open-pools-typedoc-'))

  try {
    execFileSync(process.execPath, [typedoc, '--out', out], { cwd: 'site', stdio: 'inherit' })

    const read = (name: string) => renderPage([readFileSync(join(out, name), 'utf8').trim(), GENERATED_NOTICE])
    return Object.fromEntries(readdirSync(out).map((name) => [`docs/reference/package/${name}`, read(name)]))
  } finally {
    rmSync(out, { recursive: true })
  }
}
