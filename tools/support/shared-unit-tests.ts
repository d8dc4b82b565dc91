// Runs all unit test files that can share a process. Most of them take longer to load their libraries than to run.
import assert from 'node:assert/strict'
import { before, it } from 'node:test'
import { pathToFileURL } from 'node:url'
import { findSharedUnitTests } from './isolation.ts'

// Without this check, a stray `process.exit(0)` would skip all later files and still pass.
let hasFinished = false
process.on('exit', () => {
  if (hasFinished) return
  console.error('The process exited before all unit tests had run. Look for a test that reaches process.exit().')
  process.exitCode = 1
})

// No test may start before all files have loaded, because a file could otherwise load under another file's mocks.
const loaded = Promise.withResolvers<void>()
before(() => loaded.promise)

for (const file of findSharedUnitTests()) {
  try {
    await import(pathToFileURL(file).href)
  } catch (error) {
    it(`${file} loads`, () => assert.ifError(error))
  }
}

it('the shared process reaches its last test', () => {
  hasFinished = true
})
loaded.resolve()
