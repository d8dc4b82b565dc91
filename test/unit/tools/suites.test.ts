import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { it } from 'node:test'
import { findTests, findTestsInTiers, listSuites, SLOW_FILES } from '#tools/support/suites.ts'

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

it('the quick and the heavy tier together run each file of the quick suites once', () => {
  for (const suite of listSuites('quick')) {
    const files = [...findTestsInTiers(suite, ['quick']), ...findTestsInTiers(suite, ['heavy'])]

    assert.deepEqual(files.sort(), findTests(suite))
  }
})

it('every file that is listed as slow exists in a quick suite', () => {
  const quickFiles = findTests(...listSuites('quick'))

  assert.deepEqual(
    SLOW_FILES.filter((file) => !quickFiles.includes(file)),
    [],
  )
})
