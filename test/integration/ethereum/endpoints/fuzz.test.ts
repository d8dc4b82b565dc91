import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { fuzzTarget } from '#test/fuzz/target.ts'
import { TARGETS } from '#test/fuzz/targets.ts'

/** Inputs that must reach each decoder. */
const INPUTS = 40

describe('decoders survive mutated inputs, and read a valid one afterwards', () => {
  for (const target of TARGETS) {
    it(target.name, { skip: target.skip ?? false }, async () => {
      const { read, refused, faults } = await fuzzTarget(
        target,
        0,
        (tally) => tally.read + tally.refused >= INPUTS || tally.lost > 10 * INPUTS,
      )
      assert.deepEqual(faults, [])
      assert.ok(read + refused >= INPUTS && refused > 0, `${read} read, ${refused} refused`)
    })
  }
})
