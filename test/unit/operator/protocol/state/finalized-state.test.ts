import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { EMPTY_NETWORK, isClosed, type NetworkState, type Pool } from '#client/network-state.ts'
import { toEpoch, toProducerId, toRoot, toValidatorIndex } from '#common/parse.ts'
import { isAttemptOver } from '#operator/protocol/state/attempts.ts'
import { inferFinalizedState } from '#operator/protocol/state/finalized-state.ts'
import { findSigningTerm, isCeremonyOver } from '#operator/protocol/state/terms.ts'
import { mockPool, mockProducer } from '#test/support/network-state.ts'

const first = { drawId: 1, from: toEpoch(0) }
const serving = mockPool({
  stage: 'indexed',
  clusterStage: 'serving',
  validatorIndex: toValidatorIndex(9),
  terms: [first],
})
const rotated = {
  ...serving,
  terms: [first, { drawId: 5, from: toEpoch(104) }],
  publicSharesHash: toRoot(`0x${'55'.repeat(32)}`),
}
const generating = mockPool({
  clusterStage: 'ceremony',
  ceremony: { drawId: 1, isRotation: false, members: [], since: toEpoch(10) },
})
const toNetworkState = (pool: Pool): NetworkState => ({ ...EMPTY_NETWORK, pools: new Map([[pool.id, pool]]) })
const finalAt = (epoch: number, pool: Pool, earlier = EMPTY_NETWORK) =>
  inferFinalizedState(toNetworkState(pool), { epoch: toEpoch(epoch), timestamp: 0 }, earlier).pools.get(pool.id)

describe('inferFinalizedState', () => {
  it('includes a takeover only if the epoch of its result is finalized', () => {
    const signing = (epoch: number) =>
      findSigningTerm({ head: rotated, finalized: finalAt(epoch, rotated) }, toEpoch(110))?.drawId
    assert.equal(signing(100), undefined)
    assert.equal(signing(101), 5)
    assert.equal(finalAt(100, rotated)?.publicSharesHash, undefined)
  })

  it('ends no ceremony and no pool that has only ended at the head', () => {
    const pool = finalAt(100, { ...rotated, stage: 'closed', clusterStage: 'retired' }) ?? assert.fail()
    assert.equal(isCeremonyOver(pool, 5), false)
    assert.equal(isClosed(pool), false)
  })

  it('includes a pool without a validator only if the draw of its ceremony is finalized', () => {
    assert.equal(finalAt(10, generating), undefined)
    assert.deepEqual(finalAt(11, generating)?.ceremony, generating.ceremony)
  })

  it('closes a ceremony of the earlier state, whose result may be finalized by now', () => {
    const pool =
      finalAt(500, mockPool({ clusterStage: 'serving', terms: [first] }), toNetworkState(generating)) ?? assert.fail()
    assert.equal(isAttemptOver({ pool, epoch: toEpoch(500) }, { drawId: 1, attempt: 1 }, 24), false)
  })

  it('includes the producers registered up to the finalized block, and no term that began later', () => {
    const producers = [499, 500, 501].map((registered, at) => mockProducer({ id: toProducerId(at + 1), registered }))
    const head = { ...EMPTY_NETWORK, producers: new Map(producers.map((producer) => [producer.id, producer])) }
    assert.deepEqual(
      [...inferFinalizedState(head, { epoch: toEpoch(1), timestamp: 500 }, EMPTY_NETWORK).producers.keys()],
      [1, 2],
    )
    assert.equal(finalAt(100, { ...rotated, termStart: toEpoch(100) })?.termStart, undefined)
  })

  it('keeps the earlier state unless the head shows more', () => {
    assert.equal(finalAt(100, rotated, toNetworkState(serving)), serving)
    assert.deepEqual(finalAt(101, rotated, toNetworkState(serving))?.terms, rotated.terms)
  })
})
