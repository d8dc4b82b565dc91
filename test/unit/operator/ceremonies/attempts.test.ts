import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { computeThreshold } from '#client/cluster.ts'
import type { Pool } from '#client/network-state.ts'
import type { Epoch } from '#common/ids.ts'
import devnet from '#deploy/parameters/devnet.json' with { type: 'json' }
import mainnet from '#deploy/parameters/mainnet.json' with { type: 'json' }
import { getRequiredMemberCount, getSpan, getWaits } from '#operator/ceremonies/attempts.ts'
import { isAttemptOver } from '#operator/protocol/state/attempts.ts'
import { mockPool } from '#test/support/network-state.ts'

const { deadline, attemptLength } = mainnet.epochs
const epoch = (value: number): Epoch => value as Epoch
const ceremony = { drawId: 7, isRotation: true, members: [], since: epoch(1_000) }

describe('getRequiredMemberCount', () => {
  it('requires all 16 at first, one fewer after each tenth of the deadline, and never fewer than t', () => {
    const span = getSpan(mockPool(), ceremony, { deadline })
    const needed = [0, 157, 158, 314, 315, 787, 788, deadline, 10 * deadline].map((after) =>
      getRequiredMemberCount(16, span, 1_000 + after),
    )
    assert.deepEqual(needed, [16, 16, 15, 15, 14, 12, 11, 11, 11])
  })

  it('requires t once half of the time is over, for any cluster size and however late a new pool was drawn', () => {
    for (const requested of [990, 0, 1_002 - deadline]) {
      const span = getSpan({ requested: epoch(requested) }, { ...ceremony, isRotation: false }, { deadline })
      assert.equal(span.deadline, requested + deadline)

      for (let size = 4; size <= 32; size++) {
        assert.equal(getRequiredMemberCount(size, span, 1_000), size)
        assert.equal(getRequiredMemberCount(size, span, Math.ceil((1_000 + span.deadline) / 2)), computeThreshold(size))
      }
    }
  })
})

describe('getWaits', () => {
  it('returns about 20 minutes for early joins and an hour for complaints on mainnet', () => {
    assert.deepEqual(getWaits(mainnet.epochs, 32), { early: 96, join: 288, complaint: 288 })
  })

  it('returns a few slots on the local network', () => {
    assert.deepEqual(getWaits(devnet.epochs, 4), { early: 2, join: 6, complaint: 1 })
  })

  it('keeps the join wait at three early waits, and all waits within half an attempt of any length', () => {
    for (let epochs = 2; epochs <= 200; epochs++) {
      const { early, join, complaint } = getWaits({ attemptLength: epochs }, 32)
      assert.equal(join, 3 * early)
      assert.ok(early + join + complaint <= (epochs * 32) / 2)
    }
  })
})

describe('isAttemptOver', () => {
  const isOver = (changes: Partial<Pool>, final: number, attempt = 1): boolean =>
    isAttemptOver({ pool: mockPool(changes), epoch: epoch(final) }, { drawId: 7, attempt }, attemptLength)
  const end = 1_000 + attemptLength

  it('is true if a finalized block of a later attempt shows no result', () => {
    const open = { clusterStage: 'ceremony', ceremony } as const
    assert.deepEqual([isOver(open, end - 1), isOver(open, end), isOver(open, end, 2)], [false, true, false])
  })

  it('is true once the result, or the end of the pool, is finalized', () => {
    assert.ok(isOver({ clusterStage: 'serving', terms: [{ drawId: 7, from: epoch(1_010) }] }, 1_007))
    assert.ok(isOver({ clusterStage: 'retired' }, 1_001))
  })

  it('is false for a state that does not know the ceremony, however late its epoch', () => {
    assert.equal(isOver({ clusterStage: 'serving', terms: [{ drawId: 3, from: epoch(0) }] }, 10 * end), false)
    assert.equal(isOver({ clusterStage: 'ceremony', ceremony: { ...ceremony, drawId: 3 } }, 10 * end), false)
  })
})
