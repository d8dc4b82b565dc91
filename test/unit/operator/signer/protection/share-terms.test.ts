import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Pool } from '#client/rules/network-state.ts'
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
/** The first epoch that a rotation which is not finalized yet could give to the next cluster. */
const UNCERTAIN_EPOCH = FINALIZED_EPOCH + 4
const ROTATION_START_SLOT = 32 * 90
const TAKEOVER_EPOCH = 105
const OLD_DRAW = 1
const NEW_DRAW = 2

// One pool before, during and after its rotation.
const serving = mockPool({ clusterStage: 'serving', terms: [{ drawId: OLD_DRAW, from: 0 as Epoch }] })
const rotating: Pool = {
  ...serving,
  clusterStage: 'ceremony',
  ceremony: { drawId: NEW_DRAW, isRotation: true, members: [], since: (ROTATION_START_SLOT / 32) as Epoch },
}
const rotated: Pool = { ...serving, terms: [...serving.terms, { drawId: NEW_DRAW, from: TAKEOVER_EPOCH as Epoch }] }
/** A member pledges when it signs a rotation's result, which anyone may then submit. */
const pledge = { poolId: serving.id as number, drawId: NEW_DRAW }

/** Returns "allowed", or the rule that forbids a share to sign. By default the old share signs an uncertain epoch. */
function judge({
  chain,
  pledges = [],
  restoredInSlot = -1,
  shareOf = OLD_DRAW,
  epoch = UNCERTAIN_EPOCH,
}: {
  readonly chain: { readonly head: Pool; readonly finalized: Pool } | 'unread'
  readonly pledges?: readonly (typeof pledge)[]
  readonly restoredInSlot?: number
  readonly shareOf?: number
  readonly epoch?: number
}): string {
  const terms = createShareTerms(
    partialMock<Parameters<typeof createShareTerms>[0]>({
      shares: { list: () => [] },
      listPledges: () => pledges,
      restoredIn: restoredInSlot,
    }),
  )

  if (chain !== 'unread') {
    terms.updateTerms(
      partialMock<KnownTerms>({
        head: new Map([[serving.id, chain.head]]),
        finalized: new Map([[serving.id, chain.finalized]]),
        headSlot: HEAD_SLOT,
        finalizedEpoch: FINALIZED_EPOCH,
        slotsPerEpoch: 32,
      }),
    )
  }

  const share = partialMock<Share>({
    info: { poolId: serving.id, drawId: shareOf },
    origin: shareOf === OLD_DRAW ? 'generated' : 'rotated',
  })
  return terms.findRefusal(share, epoch as Epoch)?.rule ?? 'allowed'
}

describe('ShareTerms.findRefusal', () => {
  const duringRotation = { head: rotating, finalized: rotating }
  const afterRotation = { head: rotated, finalized: rotated }

  describe('with a pledge', () => {
    it('refuses an epoch that the pledged rotation could still give to the next cluster', () => {
      assert.equal(judge({ chain: duringRotation, pledges: [pledge], epoch: UNCERTAIN_EPOCH }), 'FINALITY_BEHIND')
    })

    it('allows the last epoch that the pledged rotation cannot reach', () => {
      assert.equal(judge({ chain: duringRotation, pledges: [pledge], epoch: UNCERTAIN_EPOCH - 1 }), 'allowed')
    })

    it('refuses until the signer has read the chain', () => {
      assert.equal(judge({ chain: 'unread', pledges: [pledge] }), 'FINALITY_BEHIND')
    })

    it('ignores a pledge once its rotation is finalized', () => {
      assert.equal(judge({ chain: afterRotation, pledges: [pledge] }), 'allowed')
    })

    it('ignores a pledge about a different pool', () => {
      assert.equal(judge({ chain: duringRotation, pledges: [{ ...pledge, poolId: 99 }] }), 'allowed')
    })

    it('ignores a pledge from the ceremony that created the share itself', () => {
      assert.equal(judge({ chain: 'unread', pledges: [{ ...pledge, drawId: OLD_DRAW }], shareOf: OLD_DRAW }), 'allowed')
    })
  })

  describe('after a restore from backup, which may have lost a pledge', () => {
    it('refuses until the signer has read the chain', () => {
      assert.equal(judge({ chain: 'unread', restoredInSlot: 0 }), 'FINALITY_BEHIND')
    })

    it('refuses if the running rotation had begun by the restore', () => {
      assert.equal(judge({ chain: duringRotation, restoredInSlot: ROTATION_START_SLOT }), 'FINALITY_BEHIND')
    })

    it('allows signing if the running rotation began after the restore', () => {
      assert.equal(judge({ chain: duringRotation, restoredInSlot: ROTATION_START_SLOT - 1 }), 'allowed')
    })

    for (const [what, head] of Object.entries({ 'a running': rotating, 'a completed': rotated })) {
      it(`refuses if finality has not passed the restore and the head shows ${what} rotation`, () => {
        const chain = { head, finalized: serving }

        assert.equal(judge({ chain, restoredInSlot: FINALIZED_SLOT }), 'FINALITY_BEHIND')
      })
    }

    it('allows signing once a finalized block after the restore shows no rotation, whatever the head shows', () => {
      const chain = { head: rotating, finalized: serving }

      assert.equal(judge({ chain, restoredInSlot: FINALIZED_SLOT - 1 }), 'allowed')
    })

    for (const clusterStage of ['serving', 'drawing'] as const) {
      it(`allows signing without finality if a head after the restore shows the pool still ${clusterStage}`, () => {
        const chain = { head: { ...serving, clusterStage }, finalized: serving }

        assert.equal(judge({ chain, restoredInSlot: FINALIZED_SLOT }), 'allowed')
      })
    }

    it('refuses if the head shows no rotation but is no newer than the restore', () => {
      const chain = { head: serving, finalized: serving }

      assert.equal(judge({ chain, restoredInSlot: HEAD_SLOT }), 'FINALITY_BEHIND')
    })
  })

  describe('for the takeover epoch', () => {
    for (const [age, shareOf] of Object.entries({ old: OLD_DRAW, new: NEW_DRAW })) {
      it(`refuses the ${age} share while the rotation’s result is not finalized`, () => {
        const chain = { head: rotated, finalized: rotating }

        assert.equal(judge({ chain, shareOf, epoch: TAKEOVER_EPOCH }), 'OTHER_TERM')
      })
    }

    it('allows only the new share once the rotation is finalized', () => {
      assert.equal(judge({ chain: afterRotation, shareOf: OLD_DRAW, epoch: TAKEOVER_EPOCH }), 'OTHER_TERM')
      assert.equal(judge({ chain: afterRotation, shareOf: NEW_DRAW, epoch: TAKEOVER_EPOCH }), 'allowed')
    })
  })

  describe('before the signer has read the chain', () => {
    it('allows a pool’s first share, which has no predecessor', () => {
      assert.equal(judge({ chain: 'unread', shareOf: OLD_DRAW }), 'allowed')
    })

    it('refuses a share that comes from a rotation', () => {
      assert.equal(judge({ chain: 'unread', shareOf: NEW_DRAW }), 'OTHER_TERM')
    })
  })
})

describe('checkAcrossClusters', () => {
  const vote = (sourceEpoch: number, targetEpoch: number) => partialMock<Vote>({ sourceEpoch, targetEpoch })

  it('refuses a source more than two epochs before the takeover', () => {
    const takeover = 10

    assert.equal(checkAcrossClusters(vote(takeover - 3, takeover), takeover)?.rule, 'SOURCE_TOO_OLD')
  })

  it('allows a source two epochs before the takeover', () => {
    const takeover = 10

    assert.equal(checkAcrossClusters(vote(takeover - 2, takeover), takeover), undefined)
  })

  it('refuses a vote whose source equals its target', () => {
    assert.equal(checkAcrossClusters(vote(1, 1), undefined)?.rule, 'SOURCE_AFTER_TARGET')
  })

  it('allows source and target to be equal at genesis', () => {
    assert.equal(checkAcrossClusters(vote(0, 0), undefined), undefined)
  })
})
