import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { it } from 'node:test'
import { findTests, findTestsInTiers, HEAVIEST_FILES, listSuites, SLOW_FILES } from '#tools/support/suites.ts'

const suites = listSuites('quick', 'heavy', 'heaviest', 'long')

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

it('the tiers of test:all together run each file of its suites once', () => {
  const tiers = ['quick', 'heavy', 'heaviest'] as const

  for (const suite of listSuites(...tiers)) {
    const files = tiers.flatMap((tier) => findTestsInTiers(suite, [tier]))

    assert.deepEqual(files.sort(), findTests(suite))
  }
})

it('every file that is listed as heaviest exists', () => {
  assert.deepEqual(
    HEAVIEST_FILES.filter((file) => !findTests(...suites).includes(file)),
    [],
  )
})

it('every file that is listed as slow exists in a quick suite', () => {
  const quickFiles = findTests(...listSuites('quick'))

  assert.deepEqual(
    SLOW_FILES.filter((file) => !quickFiles.includes(file)),
    [],
  )
})
