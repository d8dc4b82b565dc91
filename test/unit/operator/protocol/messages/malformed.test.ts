import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { DECODERS } from '#test/fuzz/messages.ts'
import { fuzz } from '#test/fuzz/run.ts'

describe('corrupted messages of other producers', () => {
  for (const decoder of DECODERS) {
    it(`${decoder.name}: throws a typed error, or decodes a canonical encoding`, () => {
      const { read, refused, faults } = fuzz(decoder, { from: 0, to: 2_000 })
      assert.deepEqual(faults, [])
      assert.ok(read > 0 && refused > 0, `${read} read, ${refused} refused`)
    })
  }
})
