import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { describeFailure } from '../seeds.ts'
import { ExitChain } from './chain.ts'
import { type ExitOutcome, runExits } from './run.ts'

/** Each fate comes once. */
const SEEDS = [1, 2, 3, 4, 5, 7]

describe('Operators beside a pool, on the real contracts, with liars, crashes and nodes that lag behind', () => {
  it('A59 have it exit if nobody serves it or takes its key, and never a pool that is served, on 6 schedules', async () => {
    const start = await ExitChain.repeatable()
    const failures: string[] = []
    const fates = new Set<ExitOutcome['fate']>()
    for (const seed of SEEDS) {
      const { violations, fate } = await runExits(start, { seed })
      fates.add(fate)
      if (violations.length > 0) failures.push(describeFailure({ seed, size: 4, violations }, ' --exits'))
    }
    assert.equal(failures.length, 0, failures.join('\n'))
    assert.equal(fates.size, 6)
  })
})
