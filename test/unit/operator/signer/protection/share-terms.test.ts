import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Pool } from '#client/network-state.ts'
import type { Epoch } from '#common/ids.ts'
import type { KnownTerms } from '#operator/ports/signer.ts'
import type { Share } from '#operator/signer/keys/share-store.ts'
import { createShareTerms } from '#operator/signer/protection/share-terms.ts'
import { checkAcrossClusters, type Vote } from '#operator/signer/protection/slashing-rule.ts'
import { partialMock } from '#test/support/mock.ts'
import { mockPool } from '#test/support/network-state.ts'

const FINALIZED_EPOCH = 100
const FINALIZED_SLOT = 32 * FINALIZED_EPOCH
const HEAD_SLOT = FINALIZED_SLOT + 64
/** The first epoch that a rotation which is not final yet could give to the next cluster. */
const UNCERTAIN = FINALIZED_EPOCH + 4

const serving = mockPool({ clusterStage: 'serving', terms: [{ drawId: 1, from: 0 as Epoch }] })
const rotating: Pool = {
  ...serving,
  clusterStage: 'ceremony',
  ceremony: { drawId: 2, isRotation: true, members: [], since: 90 as Epoch },
}
const rotated: Pool = { ...serving, terms: [...serving.terms, { drawId: 2, from: 105 as Epoch }] }
const pledge = { poolId: serving.id as number, drawId: 2 }

const DEFAULTS = {
  head: rotating,
  finalized: rotating,
  pledges: [] as (typeof pledge)[],
  restoredIn: -1,
  drawId: 1,
  epoch: UNCERTAIN,
  hasReadChain: true,
}

/** Returns the rule by which a share is refused. Undefined if it may sign. */
function findRule(change: Partial<typeof DEFAULTS>): string | undefined {
  const { head, finalized, pledges, restoredIn, drawId, epoch, hasReadChain } = { ...DEFAULTS, ...change }
  const sources = partialMock<Parameters<typeof createShareTerms>[0]>({
    shares: { list: () => [] },
    listPledges: () => pledges,
    restoredIn,
  })
  const terms = createShareTerms(sources)
  const view = partialMock<KnownTerms>({
    head: new Map([[head.id, head]]),
    finalized: new Map([[finalized.id, finalized]]),
    headSlot: HEAD_SLOT,
    finalizedEpoch: FINALIZED_EPOCH,
    slotsPerEpoch: 32,
  })
  if (hasReadChain) terms.updateTerms(view)

  const share = partialMock<Share>({
    info: { poolId: serving.id, drawId },
    origin: drawId === 1 ? 'generated' : 'rotated',
  })
  return terms.findRefusal(share, epoch as Epoch)?.rule
}

describe('ShareTerms.findRefusal', () => {
  it('refuses an uncertain epoch while a pledge about this share is open', () => {
    assert.equal(findRule({ pledges: [pledge] }), 'FINALITY_BEHIND')
    assert.equal(findRule({ pledges: [pledge], hasReadChain: false }), 'FINALITY_BEHIND')
    assert.equal(findRule({ pledges: [pledge], epoch: UNCERTAIN - 1 }), undefined)
    assert.equal(findRule({ pledges: [{ ...pledge, poolId: 99 }] }), undefined)
    assert.equal(findRule({ pledges: [pledge], head: rotated, finalized: rotated }), undefined)
    assert.equal(findRule({ hasReadChain: false }), undefined)
    assert.equal(findRule({ pledges: [{ ...pledge, drawId: 1 }], hasReadChain: false }), undefined)
  })

  it('assumes a pledge after a restore, until the chain shows that no rotation was open then', () => {
    assert.equal(findRule({ restoredIn: 0, hasReadChain: false }), 'FINALITY_BEHIND')
    assert.equal(findRule({ restoredIn: 90 * 32 }), 'FINALITY_BEHIND')
    assert.equal(findRule({ restoredIn: 90 * 32 - 1 }), undefined)

    const recent = { restoredIn: FINALIZED_SLOT, finalized: serving }
    assert.equal(findRule(recent), 'FINALITY_BEHIND')
    assert.equal(findRule({ ...recent, head: rotated }), 'FINALITY_BEHIND')
    assert.equal(findRule({ ...recent, head: serving, restoredIn: HEAD_SLOT }), 'FINALITY_BEHIND')
    assert.equal(findRule({ ...recent, head: serving }), undefined)
    assert.equal(findRule({ ...recent, head: { ...serving, clusterStage: 'drawing' } }), undefined)
    assert.equal(findRule({ ...recent, restoredIn: FINALIZED_SLOT - 1 }), undefined)
  })

  it('lets a share sign only in its own term, and a rotated one only once that is final', () => {
    const takeover = { head: rotated, epoch: 105 }
    assert.equal(findRule(takeover), 'OTHER_TERM')
    assert.equal(findRule({ ...takeover, drawId: 2 }), 'OTHER_TERM')
    assert.equal(findRule({ ...takeover, finalized: rotated }), 'OTHER_TERM')
    assert.equal(findRule({ drawId: 2, hasReadChain: false }), 'OTHER_TERM')
    assert.equal(findRule({ ...takeover, finalized: rotated, drawId: 2 }), undefined)
  })
})

it('checkAcrossClusters refuses a source from before the takeover, and one that equals its target after genesis', () => {
  const check = (sourceEpoch: number, targetEpoch: number, takeover?: number) =>
    checkAcrossClusters(partialMock<Vote>({ sourceEpoch, targetEpoch }), takeover)?.rule
  assert.deepEqual([check(7, 10, 10), check(8, 10, 10)], ['SOURCE_TOO_OLD', undefined])
  assert.deepEqual([check(1, 1), check(0, 0)], ['SOURCE_AFTER_TARGET', undefined])
})
