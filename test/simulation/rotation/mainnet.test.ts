import assert from 'node:assert/strict'
import { it } from 'node:test'
import '#test/support/simulation/memoized-bls.ts'
import { createMainnetPlan } from '#test/support/simulation/rotation/plan.ts'
import { runRotations } from '#test/support/simulation/rotation/run.ts'

// The command runs more schedules, also with an outage and without finality. Those take longer.
it('a rotation of 16 completes despite five Byzantine members, crashes and a lossy network', async () => {
  const { violations, completed } = await runRotations({ seed: 3, change: createMainnetPlan(3, 'byzantine') })
  assert.deepEqual(violations, [], 'npm run simulate -- --rotation --members 16 --seed 3')
  assert.equal(completed, 1, 'npm run simulate -- --rotation --members 16 --seed 3')
})
