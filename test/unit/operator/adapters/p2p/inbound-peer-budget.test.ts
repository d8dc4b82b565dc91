import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { INBOUND_PEER_LIMITS, MAX_INBOUND_PEERS } from '#operator/adapters/p2p/limits.ts'
import { FloodError, InboundPeerBudget, type Spend } from '#operator/adapters/p2p/peer-budget.ts'
import { stopClock } from '#test/support/p2p/mock-clock.ts'

const { each, guaranteed, shared } = INBOUND_PEER_LIMITS
/** Each cost, its limit, and a piece of it. */
const COSTS = [
  ['bytes', 'bytes', 4_096],
  ['packets', 'pieces', 10],
  ['records', 'pieces', 10],
  ['frames', 'pieces', 10],
  ['messages', 'pieces', 10],
  ['requests', 'requests', 1],
] as const

/** Returns how much an inbound peer can spend now. */
function spendAll(spend: Spend, cost: Parameters<Spend>[0], piece: number): number {
  for (let spent = 0; ; spent += piece) {
    try {
      spend(cost, piece)
    } catch (error) {
      assert.ok(error instanceof FloodError && error.code === 'INBOUND_PEER_LIMIT')
      return spent
    }
  }
}

describe('InboundPeerBudget', () => {
  for (const [cost, limit, piece] of COSTS) {
    it(`limits the ${cost} of each peer and of all together, however many new peers connect`, (t) => {
      stopClock(t)

      const inboundPeers = new InboundPeerBudget()
      let spent = spendAll(inboundPeers.add(), cost, piece)
      assert.equal(spent, each[limit].burst)

      const SECONDS = 8

      for (let second = 0; second <= SECONDS; second++) {
        for (let count = 0; count < 2 * MAX_INBOUND_PEERS; count++) spent += spendAll(inboundPeers.add(), cost, piece)
        t.mock.timers.tick(1_000)
      }

      const getAllowance = ({ burst, perSecond }: typeof shared.bytes): number => burst + SECONDS * perSecond
      const limitTotal = getAllowance(shared[limit]) + MAX_INBOUND_PEERS * getAllowance(guaranteed[limit])
      assert.ok(spent <= limitTotal && spent > 0.9 * limitTotal, `${spent} of ${limitTotal}`)
    })
  }

  it('keeps a guaranteed rate for a quiet peer while all others spend what they can', (t) => {
    stopClock(t)

    const inboundPeers = new InboundPeerBudget()
    const quiet = inboundPeers.add()
    const flooders = Array.from({ length: MAX_INBOUND_PEERS - 1 }, () => inboundPeers.add())

    for (let turns = 0; turns < 8; turns++) {
      for (const [cost, limit, piece] of COSTS) {
        for (const spend of flooders) spendAll(spend, cost, piece)
        quiet(cost, 4 * guaranteed[limit].perSecond)
      }

      t.mock.timers.tick(4_000)
    }
  })

  it('leaves three quarters of a 25 Mbit/s uplink for duties, even if everything received is relayed', () => {
    assert.ok(8 * (shared.bytes.perSecond + MAX_INBOUND_PEERS * guaranteed.bytes.perSecond) < 0.26 * 25e6)
  })
})
