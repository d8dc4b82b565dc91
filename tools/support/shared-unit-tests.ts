// Runs all unit test files that can share a process. Most of them take longer to load their libraries than to run.
import { before } from 'node:test'
import { pathToFileURL } from 'node:url'
import { findSharedUnitTests } from './isolation.ts'

// No test may start before all files have loaded, because a file could otherwise load under another file's mocks.
const loaded = Promise.withResolvers<void>()
before(() => loaded.promise)

for (const file of findSharedUnitTests()) await import(pathToFileURL(file).href)
loaded.resolve()
