import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import '#test/support/simulation/memoized-bls.ts'
import type { ProducerId } from '#common/ids.ts'
import { UNSIGNED_PARTICIPATION } from '#operator/ceremonies/types.ts'
import { QUIET, type RotationPlan } from '#test/support/simulation/rotation/plan.ts'
import { runRotations } from '#test/support/simulation/rotation/run.ts'

/** Few and short: the command runs more and longer ones. */
const SHORT: Partial<RotationPlan> = { epochs: 36 }
const cluster = (...ids: readonly number[]) => ids as readonly ProducerId[]

describe('rotations under simulation', () => {
  it('sign nothing slashable across a handover, despite crashes, Byzantine members, delays, duplicates and reorgs', async () => {
    const total = { completed: 0, crashes: 0, reorganized: 0 }

    for (const seed of [5, 12, 17, 44]) {
      const { violations, completed, crashes, reorganized } = await runRotations({ seed, change: SHORT })
      assert.deepEqual(violations, [], `npm run simulate -- --rotation --seed ${seed}`)

      total.completed += completed
      total.crashes += crashes
      total.reorganized += reorganized
    }

    for (const count of Object.values(total)) assert.ok(count > 0, JSON.stringify(total))
  })

  it('miss no epoch between disjoint clusters without faults, and keep the key', async () => {
    const clusters = [cluster(1, 2, 3, 4), cluster(5, 6, 7, 8), cluster(1, 2, 3, 4), cluster(5, 6, 7, 8)]
    const { violations, completed, failed } = await runRotations({
      seed: 1,
      change: { ...QUIET, clusters, epochs: 50 },
    })
    assert.deepEqual(violations, [])
    assert.equal(completed, 3)
    assert.equal(failed, 0)
  })

  it('keep the key through ten disjoint clusters, and erase the secrets of each finished term', async () => {
    const clusters = Array.from({ length: 11 }, (_, at) => cluster(...[1, 2, 3, 4].map((index) => 4 * at + index)))
    const { violations, completed, failed } = await runRotations({
      seed: 10,
      change: { ...QUIET, producers: 44, clusters, epochs: 130 },
    })
    assert.deepEqual(violations, [])
    assert.equal(completed, 10)
    assert.equal(failed, 0)
  })

  it('A65 endorse nothing while the participation is not signed, report that blocker, and keep attesting', async () => {
    const clusters = [cluster(1, 2, 3, 4), cluster(5, 6, 7, 8)]
    const change = { ...QUIET, clusters, epochs: 34 }
    const late = await runRotations({ seed: 2, change: { ...change, unsignedEpochs: 7 } })
    assert.deepEqual(late.violations, [])
    assert.equal(late.completed, 1)
    assert.equal(late.pledgeEpoch, 3 + 7)

    const never = await runRotations({ seed: 2, change: { ...change, unsignedEpochs: Infinity } })
    assert.deepEqual(never.violations, [])
    assert.equal(never.completed, 0)
    assert.deepEqual(never.pledgeEpoch, Infinity)
    assert.deepEqual(never.blockers, [UNSIGNED_PARTICIPATION])
  })

  it('deal nothing to a cluster that was drawn while most producers were not checked in, and keep attesting', async () => {
    const clusters = [cluster(1, 2, 3, 4), cluster(5, 6, 7, 8)]
    const change = { ...QUIET, producers: 9, clusters, away: cluster(1, 2, 3, 4, 9), epochs: 24 }
    const { violations, completed, pledgeEpoch, warnings } = await runRotations({ seed: 2, change })
    assert.deepEqual(violations, [])
    assert.equal(completed, 0)
    assert.deepEqual(pledgeEpoch, Infinity)
    assert.match(warnings.join(), /1: ceremony failed .*unfair draw: only 4 of 9 producers were checked in/)
  })

  it('keep the shares and pledges of a result from the last epoch of its attempt until it is finalized or reorged for good', async () => {
    const clusters = [cluster(1, 2, 3, 4), cluster(3, 4, 5, 6)]
    // The first attempt ends with epoch 10. Two more begin by the clock while nothing becomes final.
    const periods = { deadline: 40, attemptLength: 8 }
    const change = { ...QUIET, clusters, periods, sendsFrom: 10, late: { from: 10, to: 28, by: Infinity }, epochs: 50 }
    const canonical = await runRotations({ seed: 2, change })
    assert.deepEqual(canonical.violations, [])
    assert.equal(canonical.completed, 1)
    assert.deepEqual(canonical.durationEpochs, [7])

    const script: RotationPlan['script'] = (chain) => chain.epoch === 20 && chain.reorganize()
    const reorged = await runRotations({ seed: 2, change: { ...change, script } })
    assert.deepEqual(reorged.violations, [])
    assert.equal(reorged.completed, 1)
    assert.equal(reorged.reorganized, 1)
    assert.ok(reorged.failed >= 3)
  })

  it('leave the pool with its cluster if it is asked to exit midway, and the drawn members erase everything', async () => {
    const clusters = [cluster(1, 2, 3, 4), cluster(5, 6, 7, 8)]
    const script: RotationPlan['script'] = (chain) => chain.epoch === 9 && chain.retire()
    const { violations, members, pledgeEpoch } = await runRotations({
      seed: 2,
      change: { ...QUIET, clusters, sendsFrom: 30, script, epochs: 24 },
    })
    assert.deepEqual(violations, [])
    assert.deepEqual(members, [1, 2, 3, 4])
    assert.ok(pledgeEpoch < 9)
  })

  // The draw is in epoch 3.
  for (const [when, izarEpoch, change, expected] of [
    ['is only scheduled', 100, {}, { completed: 1, isPledged: true }],
    ['begins before the draw', 2, {}, { completed: 0, isPledged: false }],
    ['begins before the result is signed', 8, { unsignedEpochs: 7 }, { completed: 0, isPledged: false }],
    ['begins before the signed result is sent', 9, { sendsFrom: 10 }, { completed: 0, isPledged: true }],
  ] as const) {
    it(`complete ${expected.completed} of 1 if Izar ${when}`, async () => {
      const clusters = [cluster(1, 2, 3, 4), cluster(5, 6, 7, 8)]
      const script: RotationPlan['script'] = (chain) => {
        chain.izarEpoch = izarEpoch
      }

      const { violations, completed, pledgeEpoch } = await runRotations({
        seed: 2,
        change: { ...QUIET, ...change, clusters, script, epochs: 30 },
      })

      assert.deepEqual(violations, [])
      assert.deepEqual({ completed, isPledged: Number.isFinite(pledgeEpoch) }, expected)
    })
  }

  it('A33 complete if a member copies a join key, joins three times, or encodes one dealing in two ways', async () => {
    const clusters = [cluster(1, 2, 3, 4), cluster(5, 6, 7, 8), cluster(3, 4, 5, 6)]

    for (const fault of ['copied-key', 'three-joins', 'two-forms'] as const) {
      for (const byzantine of cluster(2, 5)) {
        const { violations, completed, failed } = await runRotations({
          seed: 8,
          // A member that shuts itself out is waited for during a tenth of the deadline.
          change: { ...QUIET, faults: new Map([[byzantine, fault]]), clusters, epochs: 44 },
        })
        assert.deepEqual(violations, [], `${fault} by ${byzantine}`)
        assert.equal(completed, 2, `${fault} by ${byzantine}`)
        assert.equal(failed, 0, `${fault} by ${byzantine}`)
      }
    }
  })

  it('A32 wait a tenth of the deadline for a silent drawn member, and then complete without it', async () => {
    const clusters = [cluster(1, 2, 3, 4), cluster(5, 6, 7, 8)]
    const faults = new Map([[5 as ProducerId, 'silent' as const]])
    const periods = { deadline: 200, attemptLength: 16 }
    const { violations, completed, failed, durationEpochs } = await runRotations({
      seed: 4,
      change: { ...QUIET, faults, clusters, periods, epochs: 44 },
    })
    assert.deepEqual(violations, [])
    assert.equal(completed, 1)
    assert.equal(failed, 1)
    assert.ok(
      durationEpochs.every((epochs) => epochs >= 20 && epochs < 28),
      `${durationEpochs}`,
    )
  })

  it('A33 leave out a dealer of a bad share or constant term, log it, and raise a dispute', async () => {
    const clusters = [cluster(1, 2, 3, 4), cluster(5, 6, 7, 8)]

    for (const [fault, method] of [
      ['bad-share', 'disputeDealing'],
      ['wrong-constant', 'disputeConstantTerm'],
    ] as const) {
      const faults = new Map([[2 as ProducerId, fault]])
      const { violations, completed, disputed, accused } = await runRotations({
        seed: 3,
        change: { ...QUIET, faults, clusters, epochs: 30 },
      })
      assert.deepEqual(violations, [])
      assert.equal(completed, 1)
      assert.deepEqual(disputed, [`${method}/2`])
      assert.deepEqual([...accused], [2])
    }
  })

  it('A33 give every member a share if a dealer leaves one out and proposes that, or withholds a bad share from it', async () => {
    // Try each member index, because at one of them it leads the first round.
    for (const index of [0, 1, 2, 3]) {
      const clusters = [cluster(1, 2, 3, 4), cluster(...[5, 6, 7].toSpliced(index, 0, 1))]

      for (const fault of ['shuts-out', 'keeps-back'] as const) {
        const faults = new Map([[1 as ProducerId, fault]])
        const { violations, completed, failed } = await runRotations({
          seed: 7,
          change: { ...QUIET, faults, clusters, epochs: 26 },
        })
        assert.deepEqual(violations, [], `${fault} as member ${index + 1}`)
        assert.equal(completed, 1, `${fault} as member ${index + 1}`)
        assert.equal(failed, 0, `${fault} as member ${index + 1}`)
      }
    }
  })

  it('report a loss of finality, keep attesting meanwhile, and complete when the chain finalizes again', async () => {
    const clusters = [cluster(1, 2, 3, 4), cluster(5, 6, 7, 8)]
    // The members have dealt when finality stops, and could sign the result an epoch later.
    const change = {
      ...QUIET,
      clusters,
      unsignedEpochs: 5,
      late: { from: 7, to: 14, by: 9 },
      signsWhenLate: true,
      epochs: 36,
    }
    const { violations, completed, durationEpochs, blockers } = await runRotations({ seed: 2, change })
    assert.ok(blockers.includes('the chain is not finalizing'), blockers.join())
    assert.deepEqual(violations, [])
    assert.equal(completed, 1)
    assert.ok((durationEpochs[0] ?? 0) >= 11, `${durationEpochs}`)
  })

  it('stop a cluster that cannot see the chain after its endorsement, which would be slashable without the pledge', async () => {
    const clusters = [cluster(1, 2, 3, 4), cluster(5, 6, 7, 8)]
    const change = { ...QUIET, clusters, stuck: 1, epochs: 30 }
    assert.deepEqual((await runRotations({ seed: 2, change })).violations, [])

    const { violations } = await runRotations({ seed: 2, change: { ...change, forgets: true } })
    assert.match(violations[0] ?? 'nothing was caught', /^slashable/)
  })
})
