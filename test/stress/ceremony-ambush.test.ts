import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Tamper } from '#test/support/simulation/machine.ts'
import '#test/support/simulation/memoized-bls.ts'
import { runSearch } from '#test/support/simulation/ceremony/run.ts'

const FOUR_ATTACKERS = { byzantine: 4, leadFirst: true, mutations: 0, restarts: 0, maxDelayMs: 20 }
const AT_THE_END = ['last block', 'restart at the end']

describe('a ceremony of 16 that four Byzantine members complete at a time of their choice', () => {
  for (const [attack, ceremony] of [
    ['last block', 'key generation'],
    ['last block', 'overlap'],
    ['restart at the end', 'key generation'],
    ['outage from the agreement', 'key generation'],
    ['outage from the agreement', 'disjoint'],
    ['bad share in an outage', 'key generation'],
  ] as const) {
    it(`gives every honest member a share (${attack}, ${ceremony})`, async () => {
      const change = { ...FOUR_ATTACKERS, attack, ceremony }
      const { violations, slotsLeft } = await runSearch({ seed: 1, change })
      assert.ok(slotsLeft > 0, 'the attempt has a result')
      if (AT_THE_END.includes(attack)) assert.ok(slotsLeft < 5, `the result came ${slotsLeft} slots before the end`)
      assert.deepEqual(violations, [])
    })
  }

  it('gives a share to the victims of the last block, although their signers fail once', async () => {
    const failOnceAfterResult: Tamper = ({ secrets, chain }) => {
      let hasFailed = false

      const commit: typeof secrets.commit = async (attempt, ...rest) => {
        const hasResult = chain.view().head.pools.get(attempt.poolId)?.groupKey !== undefined
        if (hasFailed || !hasResult) return secrets.commit(attempt, ...rest)
        hasFailed = true
        throw new Error('the signer restarts')
      }

      return { secrets: { ...secrets, commit } }
    }

    const change = { ...FOUR_ATTACKERS, attack: 'last block', ceremony: 'key generation' } as const
    const { violations } = await runSearch({ seed: 1, change, tamper: failOnceAfterResult })
    assert.equal(violations.length, 3)
    for (const violation of violations) assert.match(violation, /the signer restarts/)
  })
})
