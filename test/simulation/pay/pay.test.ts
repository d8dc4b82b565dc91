import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { runPay } from '#test/support/simulation/pay/run.ts'
import { describeFailure } from '#test/support/simulation/seeds.ts'

describe('the participation of a term, with Byzantine members, crashes, lost records, late members and lossy networks', () => {
  for (const [size, schedules] of [
    [4, 15],
    [7, 8],
    [16, 3],
  ] as const) {
    it(`A78 is signed, reaches both clusters, and gives each of ${size} members at least what honest members saw`, async () => {
      const failures: string[] = []

      for (let seed = 1; seed <= schedules; seed++) {
        const { violations } = await runPay({ seed, size })
        if (violations.length > 0) failures.push(describeFailure({ seed, size, violations }, ' --pay'))
      }

      assert.equal(failures.length, 0, failures.join('\n'))
    })
  }
})
