import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { mainnetPlan, TRIALS } from './plan.ts'
import { runRotations } from './run.ts'

const WHEN = {
  liars: 'in good time',
  outage: 'after a week’s outage of all operators',
  'no finality': 'after three weeks without finality',
}

describe('clusters of 16, with five liars, crashes and a lossy network', () => {
  for (const [seed, trial] of TRIALS.entries()) {
    it(`end their term ${WHEN[trial]}`, async () => {
      const { violations, completed } = await runRotations({ seed: seed + 3, change: mainnetPlan(seed + 3, trial) })
      assert.deepEqual([violations, completed], [[], 1], `npm run simulate -- --rotation --members 16 --seed ${seed + 3}`)
    })
  }
})
