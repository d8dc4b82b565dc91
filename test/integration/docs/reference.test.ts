import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { describe, it } from 'node:test'
import { generateReference } from '#tools/docs/reference.ts'

const generated = await generateReference()

describe('docs/reference', () => {
  for (const [path, text] of Object.entries(generated)) {
    it(`has an up-to-date ${path}`, () => {
      assert.ok(readFileSync(path, 'utf8') === text, `${path} is stale: run "npm run docs"`)
    })
  }

  it('has only generated files', () => {
    assert.deepEqual(globSync('docs/reference/*').sort(), Object.keys(generated).sort())
  })
})
