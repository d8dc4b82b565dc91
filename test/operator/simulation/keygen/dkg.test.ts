import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import '../shared-arithmetic.ts'
import { faultsOf } from '../../../../client/cluster.ts'
import { LIE_NAMES } from './attacks.ts'
import { type Fate, firstLeaderOf, runCeremonySeed } from './run.ts'
import { type CeremonySeeds, describeCeremonyFailure, deviation, runCeremonySeeds } from './seeds.ts'

const rushed = { keys: 0, ones: 0 }

/** Runs some schedules, and counts their rushed keys. `npm run simulate` runs thousands. */
async function assertSound(seeds: CeremonySeeds): Promise<void> {
  const { failures, rushed: bits } = await runCeremonySeeds(seeds)
  rushed.keys += bits.keys
  rushed.ones += bits.ones
  assert.deepEqual(failures.map(describeCeremonyFailure), [])
}

describe('key generations with up to f malicious members under simulation', () => {
  for (const { size, from, to } of [
    { size: 4, from: 1, to: 9 },
    { size: 7, from: 1, to: 3 },
    // A schedule of few rounds: others take minutes.
    { size: 16, from: 4, to: 4 },
  ]) {
    it(`of ${size} members end with one key of the same dealers, that honest shares sign with, and blame nobody honest, on ${to - from + 1} schedules`, async () => {
      await assertSound({ size, from, to })
    })
  }

  it('A32 an attempt to bias the key’s last bit stays within chance', async () => {
    // Every third schedule has a member that rushes.
    for (let seed = 12; seed <= 150 && rushed.keys < 35; seed += 3) await assertSound({ size: 4, from: seed, to: seed })
    assert.ok(rushed.keys >= 35, `${rushed.keys} keys that somebody rushed to bias`)
    assert.ok(deviation(rushed) < 4, `${rushed.ones} of ${rushed.keys} end in a 1`)
  })

  it('each way to lie alone, with a full number of liars', async () => {
    for (const [at, name] of LIE_NAMES.entries()) {
      const size = at % 5 === 0 ? 7 : 4
      const fates = new Map<number, Fate>(Array.from({ length: faultsOf(size) }, (_, each) => [1 + ((at + 2 * each) % size), name]))
      const { violations } = await runCeremonySeed({ seed: 1_000 + at, size, fates })
      assert.deepEqual(violations, [], `${name}: ${JSON.stringify([...fates])}`)
    }
  })

  it('a leader that proposes another agreement is not followed: the next one proposes the true one', async () => {
    for (const seed of [1, 2, 3, 4, 5]) {
      const fates = new Map<number, Fate>([[firstLeaderOf(4), 'false proposal as a leader']])
      const { violations, qualified } = await runCeremonySeed({ seed, size: 4, fates })
      assert.deepEqual(violations, [], `seed ${seed}`)
      assert.deepEqual(qualified, [1, 2, 3, 4])
    }
  })

  it('a member that signs a join for each other member does not keep them from agreeing on who takes part', async () => {
    const fates = new Map<number, Fate>([
      [3, 'a join key for each, then silence'],
      [7, 'join key that is no point'],
    ])
    for (const seed of [1, 136]) assert.deepEqual((await runCeremonySeed({ seed, size: 7, fates })).violations, [], `seed ${seed}`)
  })

  it('more liars than f are caught by the invariants', async () => {
    const fates = new Map<number, Fate>([1, 2, 3].map((member) => [member, 'withheld reveal']))
    const { violations } = await runCeremonySeed({ seed: 7, size: 4, fates })
    assert.match(violations.join(), /liveness/)
  })

  it('replay exactly from their seed', async () => {
    assert.deepEqual(await runCeremonySeed({ seed: 33, size: 4 }), await runCeremonySeed({ seed: 33, size: 4 }))
  })
})
