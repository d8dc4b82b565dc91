import assert from 'node:assert/strict'
import { it } from 'node:test'
import '#test/support/simulation/memoized-bls.ts'
import { runSearch } from '#test/support/simulation/ceremony/run.ts'

const SEEDS = 200

it(`ceremonies of 16 succeed against ${SEEDS} strategies of Byzantine members`, async (t) => {
  let slowest = 0

  for (let seed = 1; seed <= SEEDS; seed++) {
    const { violations, slots, strategy } = await runSearch({ seed })
    assert.deepEqual(violations, [], `npm run simulate -- --ceremony --seed ${seed}`)
    // In an ambush the attackers choose when the attempt ends.
    if (strategy.ambush === undefined) slowest = Math.max(slowest, slots)
  }

  t.diagnostic(`the slowest ceremony took ${Math.round(slowest)} slots`)
})
