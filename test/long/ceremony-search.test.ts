import assert from 'node:assert/strict'
import { it } from 'node:test'
import '../simulation/memoized-bls.ts'
import { runSearch } from '../simulation/ceremony/run.ts'

const SEEDS = 200

it(`ceremonies of 16 succeed against ${SEEDS} strategies of Byzantine members`, async () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { violations } = await runSearch({ seed })
    assert.deepEqual(violations, [], `npm run simulate -- --ceremony --seed ${seed}`)
  }
})
