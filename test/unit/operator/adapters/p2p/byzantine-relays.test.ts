import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { toProducerId } from '#common/parse.ts'
import { DialScheduler } from '#operator/adapters/p2p/dial-scheduler.ts'
import { CONNECTION_LIMITS, COPY_LIMITS } from '#operator/adapters/p2p/limits.ts'
import { TICK_MS } from '#operator/adapters/p2p/link.ts'
import { Peer } from '#operator/adapters/p2p/peer.ts'
import { InboundPeerBudget } from '#operator/adapters/p2p/peer-budget.ts'
import type { Connection } from '#operator/adapters/p2p/types.ts'
import { CHANNELS } from '#operator/ports/peers.ts'
import { partialMock } from '#test/support/mock.ts'
import { stopClock } from '#test/support/p2p/mock-clock.ts'

const BYZANTINE_RELAYS = ['byzantine 1', 'byzantine 2', 'byzantine 3', 'byzantine 4', 'byzantine 5']
/** Makes a direct connection instead of a circuit. */
const NO_RELAY = 'none'
const VOTE = { from: toProducerId(1), to: toProducerId(2), bytes: Uint8Array.of(1) }

/** Returns a member without an open port, as another one sees it. Time passes only by `pass`. */
function hiddenMember(t: TestContext) {
  stopClock(t, { timers: ['setTimeout'] })
  t.mock.method(performance, 'now', () => Date.now())

  const peer = new Peer(
    { peerId: 'b', producers: [], endpoints: [] },
    partialMock({
      inboundBudget: new InboundPeerBudget(),
    }),
  )
  Object.assign(peer, { isMember: true, isWanted: true })

  /** The relay of each stream that was opened for messages, and of each write on such a stream. */
  const opened: string[] = []
  const written: string[] = []

  function openStream(relay: string) {
    opened.push(relay)

    const send = (): boolean => written.push(relay) > 0
    return { writeStatus: 'writable', send, addEventListener() {}, async close() {} } as const
  }

  /** Adds a circuit. `getDelay` returns the milliseconds until a ping is answered. */
  function circuit(relay: string, direction: 'inbound' | 'outbound', getDelay = (): number => 100): void {
    const answers = new EventTarget()

    const send = (): boolean => {
      setTimeout(() => answers.dispatchEvent(new MessageEvent('message', { data: Uint8Array.of(1) })), getDelay())
      return true
    }

    const connection = partialMock<Connection>({
      direction,
      direct: relay === NO_RELAY,
      status: 'open',
      remoteAddr: { getComponents: () => [{ name: 'p2p', value: relay }] },
      newStream: (protocol: string) =>
        protocol.includes('ping')
          ? Promise.resolve({ writeStatus: 'writable', writeBufferLength: 0, send })
          : Promise.resolve(openStream(relay)),
      abort: () => peer.removeConnection(connection),
    })
    peer.addConnection(connection)
    peer.receiveFrom(connection, partialMock(answers))
  }

  async function pass(seconds: number, onTick: () => unknown): Promise<void> {
    for (let ms = 0; ms < 1_000 * seconds; ms += TICK_MS) {
      t.mock.timers.tick(TICK_MS)
      peer.tick()
      onTick()
      await nextTurn()
    }
  }

  return { peer, circuit, pass, opened, written }
}

const createRelay = (peerId: string) => partialMock<Peer>({ node: { peerId }, direct: { id: peerId } })

/** Returns what asks relays for circuits to a peer in each tick. */
function createRelayDriver(peer: Peer, relays: readonly Peer[], onRequest: (relay: Peer) => unknown): () => void {
  const dialViaRelay = async (relay: Peer) => onRequest(relay)
  const paths = new DialScheduler(peer, {
    peerId: 'a',
    hasEndpoint: () => false,
    dial: () => assert.fail('it has no address'),
    dialViaRelay,
  })
  return () => paths.advance(Date.now(), () => relays)
}

describe('five Byzantine members as relays', () => {
  it('cannot starve the honest relay by reconnecting constantly', async (t) => {
    const { peer, circuit, pass } = hiddenMember(t)
    let isBack = false
    const advance = createRelayDriver(peer, [...BYZANTINE_RELAYS, 'honest'].map(createRelay), (relay) => {
      if (relay.node.peerId !== 'honest') Object.assign(relay, { direct: { id: String(Date.now()) } })
      else if (isBack) circuit('honest', 'outbound')
    })
    await pass(5, advance)
    isBack = true
    await pass(10, advance)
    assert.equal(peer.status.connected, true)
    assert.deepEqual(peer.relays, ['honest'])
  })

  it('cannot make a node build so many circuits that its peer bans it', async (t) => {
    const { peer, pass } = hiddenMember(t)
    let circuits = 0
    // Each lets the circuit be made, ends it, and connects again.
    const advance = createRelayDriver(peer, BYZANTINE_RELAYS.map(createRelay), (relay) =>
      Object.assign(relay, { direct: { id: String(circuits++) } }),
    )
    const SECONDS = 120
    await pass(SECONDS, advance)
    // The peer counts the connection, the ping of yamux, and the streams of pings and channels.
    assert.ok(
      circuits * (3 + CHANNELS.length) < SECONDS * CONNECTION_LIMITS.requests.perSecond,
      `${circuits} circuits were made`,
    )
  })

  it('cannot hold both circuits while delaying each vote', async (t) => {
    const { peer, circuit, pass } = hiddenMember(t)
    const relays = BYZANTINE_RELAYS.map(createRelay)
    let vote = { at: 0, through: peer.relays[0] }
    // A relay recognizes a vote by its size. Everything behind it on the circuit is delayed too.
    const delayAt = (relay: string): number => Math.max(100, relay === vote.through ? vote.at + 4_000 - Date.now() : 0)
    let circuits = 0
    const advance = createRelayDriver(peer, relays, ({ node: { peerId } }) => {
      circuits++
      circuit(peerId, 'outbound', peerId === 'honest' ? undefined : () => delayAt(peerId))
    })
    await pass(5, advance)
    relays.push(createRelay('honest'))

    const MINUTES = 6

    for (let slot = 0; slot < 5 * MINUTES; slot++) {
      vote = { at: Date.now(), through: peer.relays[0] }
      peer.send('duty', VOTE)
      await pass(12, advance)
    }

    assert.equal(peer.relays[0], 'honest')
    assert.ok(circuits <= 2 + MINUTES, `${circuits} circuits were made`)
  })

  it('cannot make urgent messages wait for a new stream by forcing a change of circuits', async (t) => {
    const { peer, circuit, pass, opened, written } = hiddenMember(t)
    let delayMs = 100
    circuit('byzantine', 'outbound', () => delayMs)
    await pass(1, () => {})
    circuit('honest', 'outbound')
    await pass(1, () => {})
    assert.deepEqual(opened, ['honest'], 'the spare circuit has its stream before it is needed')

    delayMs = 4_000
    peer.send('duty', VOTE, { isUrgent: true })
    await pass(3, () => {})
    assert.equal(peer.relays[0], 'honest')

    peer.send('duty', VOTE, { isUrgent: true })
    await pass(1, () => {})
    peer.send('duty', VOTE)
    await pass(1, () => {})
    assert.deepEqual(opened, ['honest', 'byzantine'])
    assert.deepEqual(written.toSorted(), ['byzantine', 'byzantine', 'honest', 'honest', 'honest'])
  })

  it('cannot get both copies of an urgent message by carrying a circuit in each direction', async (t) => {
    const { peer, circuit, pass, written } = hiddenMember(t)
    circuit('byzantine', 'outbound')
    circuit('byzantine', 'inbound')
    await pass(1, () => {})
    circuit('honest', 'outbound')
    await pass(60, () => {})
    peer.send('duty', VOTE, { isUrgent: true })
    await pass(1, () => {})
    assert.deepEqual(written.toSorted(), ['byzantine', 'honest'])
  })

  it('can hold only one circuit each through an honest relay', (t) => {
    const { peer, circuit } = hiddenMember(t)
    circuit('honest', 'outbound')
    circuit('another', 'inbound')
    for (let times = 0; times < 4; times++) circuit('honest', 'inbound')
    assert.deepEqual(
      peer.connections.map(({ direction }) => direction),
      ['inbound', 'inbound', 'outbound'],
    )
  })
})

describe('Peer.send of a signed copy', () => {
  for (const [limit, size, allowed] of [
    ['messages', 1, COPY_LIMITS.messages.burst],
    ['bytes', 4_096, COPY_LIMITS.bytes.burst / 4_096],
  ] as const) {
    it(`drops only the copies beyond their limit of ${limit}`, async (t) => {
      const { peer, circuit, pass } = hiddenMember(t)
      circuit(NO_RELAY, 'outbound')
      await pass(1, () => {})

      for (let count = 0; count < allowed + 10; count++)
        peer.send('duty', { ...VOTE, bytes: new Uint8Array(size) }, { isCopy: true })
      peer.send('duty', VOTE)
      await pass(1, () => {})

      assert.equal(peer.status.sent, allowed + 1)
      assert.equal(peer.status.dropped, 10)
    })
  }

  it('takes no circuit', async (t) => {
    const { peer, circuit, pass, written } = hiddenMember(t)
    circuit('honest', 'outbound')
    await pass(1, () => {})

    peer.send('duty', VOTE, { isCopy: true })
    await pass(1, () => {})

    assert.deepEqual(written, [])
  })
})
