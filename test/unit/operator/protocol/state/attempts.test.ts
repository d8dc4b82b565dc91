import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { toAddress, toEpoch, toProducerId, toPublicKey, toRoot } from '#common/parse.ts'
import { getCeremonyContext } from '#operator/protocol/state/attempts.ts'
import { mockPool } from '#test/support/network-state.ts'

const ATTEMPT = { chainId: 1n, contract: toAddress(`0x${'5a'.repeat(20)}`), attempt: 1 }

// The new cluster has the member indices 1 to 4, and the current cluster continues with 5 to 8.
describe('getCeremonyContext in a rotation from producers 11 to 14 to producers 14 to 17', () => {
  const pool = mockPool({
    members: [11, 12, 13, 14].map(toProducerId),
    ceremony: { drawId: 2, isRotation: true, members: [14, 15, 16, 17].map(toProducerId), since: toEpoch(100) },
    terms: [{ drawId: 1, from: toEpoch(0) }],
    groupKey: toPublicKey(`0x${'aa'.repeat(48)}`),
    publicSharesHash: toRoot(`0x${'55'.repeat(32)}`),
  })

  for (const { who, producer, role } of [
    { who: 'a leaving member only deal', producer: 11, role: { self: 5, dealer: 5, receiver: undefined } },
    { who: 'a new member only receive', producer: 15, role: { self: 2, dealer: undefined, receiver: 2 } },
    { who: 'a member of both clusters deal and receive', producer: 14, role: { self: 1, dealer: 8, receiver: 1 } },
  ]) {
    it(`lets ${who}`, () => {
      const { self, dealer, receiver } = getCeremonyContext(pool, ATTEMPT, toProducerId(producer)) ?? assert.fail()

      assert.deepEqual({ self, dealer, receiver }, role)
    })
  }

  it('returns undefined for a producer in neither cluster', () => {
    assert.equal(getCeremonyContext(pool, ATTEMPT, toProducerId(99)), undefined)
  })
})
