import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import '#test/support/simulation/memoized-bls.ts'
import { createRealCrypto } from '#test/support/simulation/crypto.ts'
import { runPay } from '#test/support/simulation/pay/run.ts'
import { describeFailure, runSeeds, type SeedsOptions } from '#test/support/simulation/seeds.ts'

async function assertDuties(options: SeedsOptions, flags = ''): Promise<void> {
  assert.deepEqual(
    (await runSeeds(options)).map((failure) => describeFailure(failure, flags)),
    [],
  )
}

describe('simulations on more schedules than `npm test` has time for', () => {
  it('of duties', () => assertDuties({ from: 1, to: 60 }))

  it('of the duties of 16 members', () => assertDuties({ from: 1, to: 20, size: 16 }))

  it('of duties after storms over many slots', () => assertDuties({ from: 1, to: 6, storm: 'long' }, ' --storm'))

  it('of duties with real signatures', async () => {
    const crypto = await createRealCrypto()
    await assertDuties({ from: 10_001, to: 10_008, crypto: () => crypto }, ' --bls')
  })

  for (const { size, to } of [
    { size: 4, to: 60 },
    { size: 7, to: 30 },
    { size: 16, to: 12 },
  ]) {
    it(`of the participation of ${size} members`, async () => {
      for (let seed = 1; seed <= to; seed++) {
        const { violations } = await runPay({ seed, size })
        assert.deepEqual(violations, [], describeFailure({ seed, size, violations }, ' --pay'))
      }
    })
  }
})
