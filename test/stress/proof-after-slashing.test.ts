// Crosses the states of a network with cheap and expensive gas, in the model of a balance proof.
import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { SITUATIONS, type Situation, simulateLargeProof } from '#test/support/simulation/large-proof.ts'

const GWEI = 10n ** 9n
const DAY = 86_400
const BLOCKS_PER_HOUR = 300
const CHEAP_GWEI = 3n
/** By this age, a proof is both due and late in every situation. */
const LATE_AGE = 4 * DAY + 600
const LOW_LIMITS = { maxGasPrice: GWEI / 10n, dailyGasBudget: 10n ** 14n }

const CELLS = (Object.keys(SITUATIONS) as Situation[]).flatMap((situation) =>
  [3, 10, 30, 100, 300].flatMap((pools) => [CHEAP_GWEI, 15n, 50n].map((gwei) => ({ situation, pools, gwei }))),
)

for (const { situation, pools, gwei } of CELLS) {
  describe(`A balance proof for ${situation}, with ${pools} pools at ${gwei} gwei,`, () => {
    const cell = { situation, pools, seed: pools, gasPrice: gwei * GWEI }

    it('comes at most an hour after two days of that price have ended', async () => {
      const priceChange = { afterBlocks: 48 * BLOCKS_PER_HOUR, gasPrice: CHEAP_GWEI * GWEI }
      const age = (SITUATIONS[situation].isPaused ? 3.5 : 2) * DAY

      const { minutes } = await simulateLargeProof({ ...cell, age, priceChange, maxBlocks: 49 * BLOCKS_PER_HOUR })

      assert.notEqual(minutes, undefined, 'the proof did not complete')
    })

    it('comes within an hour if one of the default keys follows the advice', async () => {
      const options = { ...cell, age: LATE_AGE, followsAdvice: true, maxBlocks: BLOCKS_PER_HOUR }

      const { minutes } = await simulateLargeProof(options)

      assert.notEqual(minutes, undefined, 'the proof did not complete')
    })

    it('comes from a single operator that has exactly the advised balance and limits', async () => {
      const options = { ...cell, age: LATE_AGE, followsAdvice: true, maxBlocks: 8 }

      const { minutes, advice } = await simulateLargeProof({ ...options, wallet: 0n, limits: LOW_LIMITS, down: 1 })

      assert.deepEqual(Object.keys(advice ?? {}).toSorted(), ['balance', 'dailyGasBudget', 'maxGasPrice'])
      assert.notEqual(minutes, undefined, 'the proof did not complete')
    })
  })
}
