import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { describeFailure } from '../seeds.ts'
import { runPay } from './run.ts'

describe('pay sheets of clusters of 4 and 7, with liars, crashes and bad networks', () => {
  it('A78 are agreed on, and pay every member at least what honest members saw it earn, on 200 schedules', async () => {
    const failures: string[] = []
    for (let seed = 1; seed <= 200; seed++) {
      const size = seed % 2 === 0 ? 4 : 7
      const { violations } = await runPay({ seed, size })
      if (violations.length > 0) failures.push(describeFailure({ seed, size, violations }, ' --pay'))
    }
    assert.equal(failures.length, 0, failures.join('\n'))
  })
})
