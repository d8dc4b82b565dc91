import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { it } from 'node:test'
import { findTests, listSuites } from '#tools/support/suites.ts'

const suites = listSuites('quick', 'heavy', 'long')

it('every test file is in the directory of a suite, since nothing would run it elsewhere', () => {
  const inSuites = new Set(findTests(...suites))
  assert.deepEqual(
    globSync('test/**/*.test.ts').filter((file) => !inSuites.has(file)),
    [],
  )
})

it('every suite has tests and an npm script', () => {
  const { scripts } = JSON.parse(readFileSync('package.json', 'utf8'))

  for (const suite of suites) {
    assert.notEqual(findTests(suite).length, 0, suite)
    assert.match(scripts[`test:${suite}`], new RegExp(`--suite ${suite}$`))
  }
})
