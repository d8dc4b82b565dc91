import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import '../simulation/memoized-bls.ts'
import { runSearch } from '../simulation/ceremony/run.ts'

describe('a ceremony of 16 that four Byzantine members complete at a time of their choice', () => {
  for (const [attack, ceremony] of [
    ['last block', 'key generation'],
    ['last block', 'overlap'],
    ['restart at the end', 'key generation'],
    ['bad share in an outage', 'key generation'],
  ] as const) {
    it(`gives every honest member a share (${attack}, ${ceremony})`, async () => {
      const change = { attack, ceremony, byzantine: 4, leadFirst: true, mutations: 0, restarts: 0, maxDelayMs: 20 }
      const { violations, slots } = await runSearch({ seed: 1, change })
      assert.ok(Number.isFinite(slots), 'the attempt has a result')
      assert.deepEqual(violations, [])
    })
  }
})
