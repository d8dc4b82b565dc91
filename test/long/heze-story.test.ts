import assert from 'node:assert/strict'
import { it } from 'node:test'
import { LOCAL_SLOTS_PER_EPOCH } from '#devnet/scenario/slot-time.ts'
import { runFullStory } from '../support/processes/scenario.ts'

/**
 * The pools must be active before it, and their first terms must end after it. With slots of 4 s, that was in epochs 27
 * and 46. A slower machine delays both, but the story then also chooses longer slots.
 */
const HEZE_EPOCH = 40

it('npm start -- --full across the fork Heze', { timeout: 3_600_000 }, async (t) => {
  // The story itself fails on missed duties, and on a balance proof that differs from the Beacon API.
  const outcome = await runFullStory(['--heze-epoch', String(HEZE_EPOCH)], t.signal)
  const { activeEpoch, takeoverEpoch = 0, hezeSlot = assert.fail('the chain has not forked') } = outcome
  const forkEpoch = Math.floor(hezeSlot / LOCAL_SLOTS_PER_EPOCH)
  t.diagnostic(`active in epoch ${activeEpoch}, Heze in ${forkEpoch}, first takeover in ${takeoverEpoch}`)

  await t.test('has active pools before the fork', () => {
    assert.ok(activeEpoch < HEZE_EPOCH, `the pools were active in epoch ${activeEpoch}`)
  })

  await t.test('hands a pool to a new cluster after the fork', () => {
    assert.ok(takeoverEpoch > forkEpoch, `the first takeover was in epoch ${takeoverEpoch}`)
  })

  // The withdrawals and the rescue follow the takeover, and each needs a new balance proof.
  await t.test('then pays stakers from a partial withdrawal and an exit', () => {
    assert.notEqual(outcome.withdrawals.partial, 0, 'partial withdrawals')
    assert.notEqual(outcome.withdrawals.exits, 0, 'exits')
    assert.ok(BigInt(outcome.claimed) > 0n, 'stakers claimed nothing')
  })

  await t.test('then pays a staker’s rescue while no operator runs', () => {
    assert.ok(BigInt(outcome.rescued ?? 0) > 0n, 'the rescue paid nothing')
  })
})
