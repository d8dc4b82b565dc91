import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { DECODERS } from '#test/fuzz/messages.ts'
import { fuzz } from '#test/fuzz/run.ts'

// The fuzzer corrupts valid messages. It reports a fault if a decoder throws an untyped error, or accepts bytes that are
// not the canonical encoding of what it returns.
describe('2,000 corrupted messages from other producers', () => {
  for (const decoder of DECODERS) {
    it(`are each decoded canonically or refused with a typed error (${decoder.name})`, () => {
      const { read, refused, faults } = fuzz(decoder, { from: 0, to: 2_000 })

      assert.deepEqual(faults, [])
      assert.ok(read > 0, 'some inputs are still valid')
      assert.ok(refused > 0, 'some inputs are refused')
    })
  }
})
