import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { it } from 'node:test'

/** Its table has a column with the expected value, beside the column with the actual value. */
const EXEMPT = ['deploy/verify/parameters.ts']

const describesOnlyTheGoodCase = (line: string): boolean =>
  /^(?! *\*).*['"`]expected /.test(line) && !/\bgot\b/.test(line)

it('no message says what was expected without saying what came instead', () => {
  assert.ok(describesOnlyTheGoodCase("throw new Error('expected a dealer')"))

  const files = globSync('{cli,dapp/server,deploy,lib,operator,scripts}/**/*.ts', { exclude: EXEMPT })
  const found = files.flatMap((file) =>
    readFileSync(file, 'utf8')
      .split('\n')
      .filter(describesOnlyTheGoodCase)
      .map((line) => `${file}: ${line.trim()}`),
  )
  assert.deepEqual(found, [])
})
