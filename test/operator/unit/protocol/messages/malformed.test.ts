import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { DECODERS } from '../../../fuzz/messages.ts'
import { fuzz } from '../../../fuzz/run.ts'

describe('spoiled messages of other producers', () => {
  for (const decoder of DECODERS) {
    it(`${decoder.name}: are refused with a typed error, or have one form only`, () => {
      const { read, refused, faults } = fuzz(decoder, { from: 0, to: 2_000 })
      assert.deepEqual(faults, [])
      assert.ok(read > 0 && refused > 0, `${read} read, ${refused} refused`)
    })
  }
})
