import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { EMPTY_NETWORK, isClosed, type NetworkState, type Pool, TAKEOVER_DELAY } from '#client/rules/network-state.ts'
import { toEpoch, toProducerId, toRoot, toValidatorIndex } from '#common/parse.ts'
import { isAttemptOver } from '#operator/protocol/state/attempts.ts'
import { inferFinalizedState } from '#operator/protocol/state/finalized-state.ts'
import { findSigningTerm, isCeremonyOver } from '#operator/protocol/state/terms.ts'
import { mockPool, mockProducer } from '#test/support/network-state.ts'

const toNetworkState = (pool: Pool): NetworkState => ({ ...EMPTY_NETWORK, pools: new Map([[pool.id, pool]]) })

/** Infers a pool's finalized state from the head, if all blocks before `finalizedEpoch` are finalized. */
function inferPool(atHead: Pool, { finalizedEpoch, earlier }: { finalizedEpoch: number; earlier?: Pool }) {
  const final = { epoch: toEpoch(finalizedEpoch), timestamp: 0 }
  const earlierState = earlier === undefined ? EMPTY_NETWORK : toNetworkState(earlier)
  return inferFinalizedState(toNetworkState(atHead), final, earlierState).pools.get(atHead.id)
}

const firstTerm = { drawId: 1, from: toEpoch(0) }

describe('inferFinalizedState for a pool whose rotation was recorded in epoch 100', () => {
  const NOT_YET_FINAL = { finalizedEpoch: 100 }
  const FINAL = { finalizedEpoch: 101 }
  const secondTerm = { drawId: 5, from: toEpoch(100 + TAKEOVER_DELAY) }
  const beforeRotation = mockPool({
    stage: 'indexed',
    clusterStage: 'serving',
    validatorIndex: toValidatorIndex(9),
    terms: [firstTerm],
  })
  const rotated = {
    ...beforeRotation,
    terms: [firstTerm, secondTerm],
    publicSharesHash: toRoot(`0x${'55'.repeat(32)}`),
  }

  it('lets no cluster sign after the takeover while that epoch is not finalized', () => {
    const finalized = inferPool(rotated, NOT_YET_FINAL)

    assert.equal(findSigningTerm({ head: rotated, finalized }, secondTerm.from), undefined)
  })

  it('lets the new cluster sign once that epoch is finalized', () => {
    const finalized = inferPool(rotated, FINAL)

    assert.deepEqual(findSigningTerm({ head: rotated, finalized }, secondTerm.from), secondTerm)
  })

  it('leaves out the hash of the new public shares while that epoch is not finalized', () => {
    const finalized = inferPool(rotated, NOT_YET_FINAL) ?? assert.fail()

    assert.equal(finalized.publicSharesHash, undefined)
  })

  it('leaves out the start of the new term while that epoch is not finalized', () => {
    const finalized = inferPool({ ...rotated, termStart: toEpoch(100) }, NOT_YET_FINAL) ?? assert.fail()

    assert.equal(finalized.termStart, undefined)
  })

  it('treats neither the pool nor its rotation as over if only the head shows that the pool has closed', () => {
    const closedAtHead = { ...rotated, stage: 'closed', clusterStage: 'retired' } as const

    const finalized = inferPool(closedAtHead, NOT_YET_FINAL) ?? assert.fail()

    assert.equal(isClosed(finalized), false)
    assert.equal(isCeremonyOver(finalized, secondTerm.drawId), false)
  })

  it('keeps the last known finalized state while that epoch is not finalized', () => {
    const finalized = inferPool(rotated, { ...NOT_YET_FINAL, earlier: beforeRotation })

    assert.equal(finalized, beforeRotation)
  })

  it('adds the new term to the last known finalized state once that epoch is finalized', () => {
    const finalized = inferPool(rotated, { ...FINAL, earlier: beforeRotation })

    assert.deepEqual(finalized?.terms, [firstTerm, secondTerm])
  })
})

describe('inferFinalizedState for a new pool whose first cluster was drawn in epoch 10', () => {
  const generatingKey = mockPool({
    clusterStage: 'ceremony',
    ceremony: { drawId: 1, isRotation: false, members: [], since: toEpoch(10) },
  })

  it('leaves out the pool while that epoch is not finalized', () => {
    assert.equal(inferPool(generatingKey, { finalizedEpoch: 10 }), undefined)
  })

  it('includes the pool’s ceremony once that epoch is finalized', () => {
    assert.deepEqual(inferPool(generatingKey, { finalizedEpoch: 11 })?.ceremony, generatingKey.ceremony)
  })

  // A node that took the attempt for a failed one would start another, and replace the shares of the pool's real key.
  it('does not make the first attempt look expired much later, if the head shows that the ceremony has succeeded', () => {
    const ATTEMPT_EPOCHS = 24
    const succeeded = mockPool({ clusterStage: 'serving', terms: [firstTerm] })

    const pool = inferPool(succeeded, { finalizedEpoch: 500, earlier: generatingKey }) ?? assert.fail()

    assert.equal(isAttemptOver({ pool, epoch: toEpoch(500) }, { drawId: 1, attempt: 1 }, ATTEMPT_EPOCHS), false)
  })
})

it('inferFinalizedState includes the producers that registered up to the finalized block’s timestamp', () => {
  const final = { epoch: toEpoch(1), timestamp: 500 }
  const before = mockProducer({ id: toProducerId(1), registered: 499 })
  const inThatBlock = mockProducer({ id: toProducerId(2), registered: 500 })
  const after = mockProducer({ id: toProducerId(3), registered: 501 })
  const producers = new Map([before, inThatBlock, after].map((producer) => [producer.id, producer]))

  const finalized = inferFinalizedState({ ...EMPTY_NETWORK, producers }, final, EMPTY_NETWORK)

  assert.deepEqual([...finalized.producers.values()], [before, inThatBlock])
})
