import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { monotonicClock } from '#operator/adapters/clock.ts'
import { Peer } from '#operator/adapters/p2p/peer.ts'
import { FloodError, InboundPeerBudget } from '#operator/adapters/p2p/peer-budget.ts'
import { partialMock } from '#test/support/mock.ts'

const HOUR_MS = 3_600_000

describe('Peer', () => {
  it('refuses an offender for a minute, however the wall clock is set meanwhile', (t) => {
    let elapsedMs = HOUR_MS
    t.mock.method(monotonicClock, 'now', () => elapsedMs)
    t.mock.timers.enable({ apis: ['Date'], now: 10 * HOUR_MS })

    const peer = new Peer(
      { peerId: 'offender', producers: [], endpoints: [] },
      partialMock({ inboundBudget: new InboundPeerBudget(), onOffence() {} }),
    )
    peer.budget.guard({ abort() {} }, () => {
      throw new FloodError('BAD_FRAME', 'garbage')
    })

    t.mock.timers.setTime(11 * HOUR_MS)
    assert.equal(peer.isBanned, true)
    assert.equal(peer.status.bannedUntil, 11 * HOUR_MS + 60_000)

    t.mock.timers.setTime(9 * HOUR_MS)
    elapsedMs += 60_000
    assert.equal(peer.isBanned, false)
  })
})
