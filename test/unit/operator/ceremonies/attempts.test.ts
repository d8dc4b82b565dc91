import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { computeThreshold } from '#client/rules/cluster.ts'
import type { Pool } from '#client/rules/network-state.ts'
import type { Epoch } from '#common/ids.ts'
import devnet from '#deploy/parameters/devnet.json' with { type: 'json' }
import mainnet from '#deploy/parameters/mainnet.json' with { type: 'json' }
import { getRequiredMemberCount, getSpan, getWaits } from '#operator/ceremonies/attempts.ts'
import { isAttemptOver } from '#operator/protocol/state/attempts.ts'
import { mockPool } from '#test/support/network-state.ts'

const { deadline, attemptLength } = mainnet.epochs
const epoch = (value: number): Epoch => value as Epoch
const DRAWN_IN = 1_000
const ceremony = { drawId: 7, isRotation: true, members: [], since: epoch(DRAWN_IN) }

describe('getRequiredMemberCount', () => {
  // One member fewer is required after each tenth of the deadline (157.5 epochs), down to the threshold of 11.
  for (const { elapsed, required } of [
    { elapsed: 0, required: 16 },
    { elapsed: 157, required: 16 },
    { elapsed: 158, required: 15 },
    { elapsed: 314, required: 15 },
    { elapsed: 315, required: 14 },
    { elapsed: 787, required: 12 },
    { elapsed: 788, required: 11 },
    { elapsed: deadline, required: 11 },
    { elapsed: 10 * deadline, required: 11 },
  ]) {
    it(`requires ${required} of 16 members ${elapsed} epochs into a rotation`, () => {
      const span = getSpan(mockPool(), ceremony, { deadline })

      assert.equal(getRequiredMemberCount(16, span, DRAWN_IN + elapsed), required)
    })
  }

  for (const [when, requested] of Object.entries({
    'soon after its request': DRAWN_IN - 10,
    'long after its request': 0,
    'two epochs before its deadline': DRAWN_IN + 2 - deadline,
  })) {
    describe(`for a new pool that was drawn ${when}`, () => {
      const span = getSpan({ requested: epoch(requested) }, { ...ceremony, isRotation: false }, { deadline })
      const clusterSizes = Array.from({ length: 29 }, (_, at) => at + 4)

      it('counts the deadline from the request', () => {
        assert.equal(span.deadline, requested + deadline)
      })

      it('requires all members at first, for any cluster size', () => {
        const required = clusterSizes.map((size) => getRequiredMemberCount(size, span, DRAWN_IN))

        assert.deepEqual(required, clusterSizes)
      })

      it('requires only the threshold halfway to the deadline, for any cluster size', () => {
        const halfway = Math.ceil((DRAWN_IN + span.deadline) / 2)

        const required = clusterSizes.map((size) => getRequiredMemberCount(size, span, halfway))

        assert.deepEqual(required, clusterSizes.map(computeThreshold))
      })
    })
  }
})

describe('getWaits', () => {
  const attemptLengths = Array.from({ length: 199 }, (_, at) => at + 2)

  it('returns about 20 minutes for early joins and an hour for complaints on mainnet', () => {
    assert.deepEqual(getWaits(mainnet.epochs, 32), { early: 96, join: 288, complaint: 288 })
  })

  it('returns a few slots on the local network', () => {
    assert.deepEqual(getWaits(devnet.epochs, 4), { early: 2, join: 6, complaint: 1 })
  })

  it('waits three times as long for all joins as for early ones, in attempts of 2 to 200 epochs', () => {
    const exceptions = attemptLengths.filter((epochs) => {
      const { early, join } = getWaits({ attemptLength: epochs }, 32)
      return join !== 3 * early
    })

    assert.deepEqual(exceptions, [])
  })

  it('fits all waits into half of the attempt, in attempts of 2 to 200 epochs', () => {
    const exceptions = attemptLengths.filter((epochs) => {
      const { early, join, complaint } = getWaits({ attemptLength: epochs }, 32)
      const fits = early + join + complaint <= (epochs * 32) / 2
      return !fits
    })

    assert.deepEqual(exceptions, [])
  })
})

describe('isAttemptOver', () => {
  const firstAttempt = { drawId: 7, attempt: 1 }
  const secondAttempt = { drawId: 7, attempt: 2 }
  const SECOND_ATTEMPT_START = DRAWN_IN + attemptLength
  const inCeremony = { clusterStage: 'ceremony', ceremony } as const
  const finalizedIn = (finalizedEpoch: number, pool: Partial<Pool>) => ({
    pool: mockPool(pool),
    epoch: epoch(finalizedEpoch),
  })

  it('is false while the finalized block is in the attempt’s last epoch', () => {
    const finalized = finalizedIn(SECOND_ATTEMPT_START - 1, inCeremony)

    assert.equal(isAttemptOver(finalized, firstAttempt, attemptLength), false)
  })

  it('is true once a finalized block of the next attempt shows no result', () => {
    const finalized = finalizedIn(SECOND_ATTEMPT_START, inCeremony)

    assert.equal(isAttemptOver(finalized, firstAttempt, attemptLength), true)
  })

  it('is false for an attempt that has just begun', () => {
    const finalized = finalizedIn(SECOND_ATTEMPT_START, inCeremony)

    assert.equal(isAttemptOver(finalized, secondAttempt, attemptLength), false)
  })

  it('is true once the ceremony’s result is finalized', () => {
    const newTerm = { drawId: firstAttempt.drawId, from: epoch(DRAWN_IN + 10) }
    const finalized = finalizedIn(DRAWN_IN + 7, { clusterStage: 'serving', terms: [newTerm] })

    assert.equal(isAttemptOver(finalized, firstAttempt, attemptLength), true)
  })

  it('is true once the pool’s retirement is finalized', () => {
    const finalized = finalizedIn(DRAWN_IN + 1, { clusterStage: 'retired' })

    assert.equal(isAttemptOver(finalized, firstAttempt, attemptLength), true)
  })

  for (const [what, pool] of [
    ['term', { clusterStage: 'serving', terms: [{ drawId: 3, from: epoch(0) }] }],
    ['ceremony', { clusterStage: 'ceremony', ceremony: { ...ceremony, drawId: 3 } }],
  ] as const) {
    it(`is false while the finalized block only shows the ${what} of an earlier draw, however late it is`, () => {
      const finalized = finalizedIn(10 * SECOND_ATTEMPT_START, pool)

      assert.equal(isAttemptOver(finalized, firstAttempt, attemptLength), false)
    })
  }
})
