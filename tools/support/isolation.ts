import { existsSync, readFileSync } from 'node:fs'
import { listImports } from '../lint/layers.ts'
import { findTestsInTiers } from './suites.ts'

/** Code that would affect the other test files in its process. */
const PROCESS_WIDE_EFFECTS: readonly RegExp[] = [
  // Lodestar's preset can be set only once, before its first import.
  /\bsetActivePreset\(/,
  // This call follows a patch of Node's own modules, such as its timers or its file system.
  /\bsyncBuiltinESMExports\(/,
  // A patch of a library's class stays in place.
  /\.prototype\.\w+ = /,
  // A hook outside any `describe` applies to every test in the process.
  /^(before|after)(Each)?\(/m,
]

type Source = { readonly hasEffect: boolean; readonly imports: readonly string[] }
const sources = new Map<string, Source>()

function readSource(path: string): Source {
  const known = sources.get(path)
  if (known !== undefined) return known

  // Node skips imports of types. A path can be missing if a test quotes an import in a string.
  const text = existsSync(path) ? readFileSync(path, 'utf8').replaceAll(/^import type [^']*'.*$/gm, '') : ''
  const source = {
    hasEffect: PROCESS_WIDE_EFFECTS.some((effect) => effect.test(text)),
    imports: listImports(path, text).filter((imported) => imported.startsWith('./')),
  }
  sources.set(path, source)
  return source
}

/**
 * Returns whether a test file, or any of our modules that it imports, changes the state of its whole process.
 * @param file a path from the repository's root
 */
export function needsOwnProcess(file: string): boolean {
  const reached = new Set([file])

  for (const path of reached) {
    const { hasEffect, imports } = readSource(path)
    if (hasEffect) return true
    for (const imported of imports) reached.add(imported)
  }

  return false
}

/** Returns the unit test files that `npm test` runs together in one process. */
export const findSharedUnitTests = (): readonly string[] =>
  findTestsInTiers('unit', ['quick']).filter((file) => !needsOwnProcess(file))

/** Replaces the shared unit tests among `files` with the one file that runs them all. It takes longest, so it is first. */
export function groupSharedUnitTests(files: readonly string[]): readonly string[] {
  const shared = new Set(findSharedUnitTests())
  const separate = files.filter((file) => !shared.has(file))
  return separate.length === files.length ? files : ['tools/support/shared-unit-tests.ts', ...separate]
}
