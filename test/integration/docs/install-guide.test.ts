import assert from 'node:assert/strict'
import { it } from 'node:test'
import { readGuide } from '#test/install/guide.ts'

it('the guides have each command that npm run test:install takes from them', () => {
  assert.doesNotThrow(readGuide)
})
