import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { CONNECTION_LIMITS, COPY_LIMITS, RELAY_LIMITS } from '#operator/adapters/p2p/limits.ts'
import { hasRoomForCircuit, limitSending, Relay, type RelayedPeer } from '#operator/adapters/p2p/patches/relay.ts'
import { partialMock } from '#test/support/mock.ts'
import { stopClock } from '#test/support/p2p/mock-clock.ts'

const { circuitsPerPeer, requestsPerPair, toPeer, guaranteedPerCircuit } = RELAY_LIMITS
/** A larger piece is cut into several messages of Noise. */
const NOISE_BYTES = 65_000
const createPeer = (isMember: boolean): RelayedPeer => ({ direct: undefined, isMember, isWanted: isMember })

/** Returns one end of a circuit, which counts the pieces that leave. */
function endAt(peer: RelayedPeer) {
  const end = {
    sent: 0,
    isEnded: false,
    send: (_: Uint8Array) => ++end.sent > 0,
    abort: () => Object.assign(end, { isEnded: true }),
  }
  limitSending(partialMock(end), peer)
  return end
}

describe('limitSending', () => {
  it("keeps Byzantine members' circuits from getting the node banned or ending an honest circuit", async (t) => {
    stopClock(t)

    const peer = createPeer(true)
    const [honest, ...byzantineEnds] = [
      endAt(peer),
      ...Array.from({ length: circuitsPerPeer - 1 }, () => endAt(peer)),
    ] as const
    for (const byzantine of byzantineEnds)
      for (let pieces = 0; pieces < toPeer.pieces.burst; pieces++) byzantine.send(Buffer.alloc(30))
    for (let votes = 0; votes < 20; votes++) honest.send(Buffer.alloc(300))
    await nextTurn()
    assert.equal(honest.sent, 20)
    assert.equal(honest.isEnded, false)
    assert.equal(byzantineEnds.at(-1)?.isEnded, true)
    assert.ok(
      byzantineEnds.reduce((sum, { sent }) => sum + sent, 0) <=
        toPeer.pieces.burst + byzantineEnds.length * guaranteedPerCircuit.pieces.burst,
    )
  })

  it("keeps circuits and copies below the connection's limits, even if circuits are recreated constantly", () => {
    const guaranteed = guaranteedPerCircuit.pieces
    const { requests, pieces, bytes } = toPeer
    // Other members decide when a relay forwards a copy, so each copy can be a piece of its own.
    const copies = COPY_LIMITS.messages
    const atOnce = copies.burst + pieces.burst + bytes.burst / NOISE_BYTES + requests.burst * guaranteed.burst
    const steady =
      copies.perSecond +
      pieces.perSecond +
      bytes.perSecond / NOISE_BYTES +
      circuitsPerPeer * guaranteed.perSecond +
      requests.perSecond * guaranteed.burst
    assert.ok(
      atOnce < CONNECTION_LIMITS.pieces.burst && steady < CONNECTION_LIMITS.pieces.perSecond,
      `${atOnce}, ${steady}`,
    )
  })
})

describe('hasRoomForCircuit', () => {
  const [member, other] = [createPeer(true), createPeer(false)]
  const { circuits, circuitsForOthers } = RELAY_LIMITS

  for (const [name, from, to, counted, limit] of [
    ['two members', member, member, 'circuits', circuits],
    ['a member and another peer', member, other, 'circuits', circuitsForOthers],
    ['another peer and a member', other, member, 'circuits', circuitsForOthers],
    ['two members', member, member, 'from', circuitsPerPeer],
    ['two members', member, member, 'to', circuitsPerPeer],
    ['another peer and a member', other, member, 'to', (circuitsPerPeer * 2) / 3],
  ] as const) {
    it(`admits ${name} until the count "${counted}" reaches ${limit}`, () => {
      const hasRoomAt = (count: number) =>
        hasRoomForCircuit({ circuits: 0, from: 0, to: 0, [counted]: count }, from, to)

      assert.equal(hasRoomAt(limit - 1), true)
      assert.equal(hasRoomAt(limit), false)
    })
  }
})

it('Relay.tryAdmit reserves requests for members, whatever 128 inbound peers and five Byzantine members request', (t) => {
  stopClock(t)

  const relay = new Relay(
    () => undefined,
    () => {},
  )
  const hidden = createPeer(true)
  const honest = createPeer(true)
  const others = Array.from({ length: 128 + 5 }, (_, at) => createPeer(at >= 128))

  for (let seconds = 1; seconds <= 120; seconds++) {
    t.mock.timers.tick(1_000)
    for (const other of others)
      for (let times = 0; times < requestsPerPair.burst; times++) relay.tryAdmit(other, hidden)
    if (seconds % 30 === 1) assert.ok(relay.tryAdmit(honest, hidden), `after ${seconds} s`)
  }
})
