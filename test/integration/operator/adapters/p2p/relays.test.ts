import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { describe, it, type TestContext } from 'node:test'
import { reserveFreePorts } from '#ethereum/endpoints/free-ports.ts'
import { HEADER_BYTES } from '#operator/adapters/p2p/envelopes.ts'
import { CHANNEL_LIMITS } from '#operator/adapters/p2p/limits.ts'
import { CHANNELS } from '#operator/ports/peers.ts'
import { registeredAt } from '#test/support/adapters/peers.ts'
import { until } from '#test/support/adapters/wait.ts'
import { stopClock } from '#test/support/p2p/mock-clock.ts'
import {
  assertDelivers,
  createPeerView,
  getPeerStatus,
  startTestNetwork,
  type TestPeer,
} from '#test/support/p2p/test-network.ts'
import { getListenAddress } from '#test/support/p2p/test-nodes.ts'

const SLOW_MS = 60_000
const waitForCircuits = (a: TestPeer, b: TestPeer, circuits = 1): Promise<void> =>
  until(
    'circuits',
    () =>
      [getPeerStatus(a, b), getPeerStatus(b, a)].every(
        (status) => status?.by === 'relay' && status.relays.length >= circuits,
      ),
    SLOW_MS,
  )

/** Returns an address in front of a node. All that happens on its sockets goes to `pass`, which may delay or drop it. */
async function line(t: TestContext, endpoint: string, pass: (forward: () => void) => unknown): Promise<string> {
  const server = createServer((inbound) => {
    const upstream = connect(Number(endpoint.split('/')[4]), '127.0.0.1')

    for (const [from, to] of [
      [inbound, upstream],
      [upstream, inbound],
    ] as const) {
      from.on('data', (bytes) => pass(() => to.write(bytes))).on('error', () => undefined)
      from.on('close', () => pass(() => to.destroy()))
      t.after(() => from.destroy())
    }
  }).listen(0, '127.0.0.1')
  t.after(() => server.close())
  await once(server, 'listening')
  return `/ip4/127.0.0.1/tcp/${(server.address() as AddressInfo).port}`
}

describe('nodes without an open port', { concurrency: true }, () => {
  it('are told apart from those with one, by themselves and by their peers', async (t) => {
    const [hidden, open] = await startTestNetwork(t, ['hidden', 'open'], [[1, 2]])

    await until('a connection', () => hidden.isDirect(open.self) && open.isDirect(hidden.self), SLOW_MS)

    for (const peer of [hidden, open]) {
      assert.equal(peer.hasOpenPort(hidden.self), false)
      assert.equal(peer.hasOpenPort(open.self), true)
    }
  })

  it('connect through two members that have one', async (t) => {
    const [a, b, ...open] = await startTestNetwork(t, ['hidden', 'hidden', 'open', 'open', 'open'], [[1, 2, 3, 4, 5]])
    assert.deepEqual(a.node.addresses(), [])
    assert.equal(a.node.hasEndpoint(), false)
    assert.equal(open[0]?.node.hasEndpoint(), true)

    await waitForCircuits(a, b, 2)
    await until('all members', () => open.every((other) => getPeerStatus(a, other)?.by === 'tcp'))
    await assertDelivers(a, b)
    await assertDelivers(b, a)
    assert.ok(open.reduce((sum, { node }) => sum + node.load().circuits, 0) >= 2)
  })

  it('connect through spare relays if no member has an open port', async (t) => {
    const [a, b, ...open] = await startTestNetwork(t, ['hidden', 'hidden', 'open', 'open'], [[1, 2]])
    await waitForCircuits(a, b, 2)
    await assertDelivers(a, b)
    assert.deepEqual(getPeerStatus(a, b)?.relays.toSorted(), open.map(({ node }) => node.peerId).toSorted())
    assert.ok(a.node.hasRelay())
  })

  it('stay connected when one relay dies and the next silently drops everything', async (t) => {
    const cut = new Set<string>()
    const homes: readonly TestPeer[] = await startTestNetwork(
      t,
      ['hidden', 'hidden', 'open', 'open', 'open'],
      [[1, 2, 3, 4, 5]],
      (endpoint, self) => line(t, endpoint, (forward) => cut.has(homes?.[self - 1]?.node.peerId ?? '') || forward()),
    )
    const [a, b] = homes as [TestPeer, TestPeer]
    await waitForCircuits(a, b, 2)

    const usedRelay = (): TestPeer =>
      homes.find(({ node }) => node.peerId === getPeerStatus(a, b)?.relays[0]) ?? assert.fail('no relay')
    const first = usedRelay()
    assert.equal(getPeerStatus(a, first)?.by, 'tcp')

    await first.node.close()
    await until(
      'two other relays',
      () => getPeerStatus(a, b)?.relays.filter((id) => id !== first.node.peerId).length === 2,
      SLOW_MS,
    )
    await assertDelivers(a, b)

    const second = usedRelay()
    cut.add(second.node.peerId)
    await Promise.all([assertDelivers(a, b), assertDelivers(b, a)])
    assert.notEqual(usedRelay(), second)

    await until('the end of the dead connection', () => getPeerStatus(a, second)?.connected === false, SLOW_MS)
  })

  it('get an urgent message while the relay in use holds it back, and its copy afterwards', async (t) => {
    let slowRelay: number | undefined
    const held: (() => void)[] = []
    const [a, b, ...relays] = await startTestNetwork(
      t,
      ['hidden', 'hidden', 'open', 'open'],
      [[1, 2, 3, 4]],
      (endpoint, self) => line(t, endpoint, (forward) => (self === slowRelay ? held.push(forward) : forward())),
    )
    await waitForCircuits(a, b, 2)

    const received: string[] = []
    b.onMessage('duty', (_, bytes) => received.push(Buffer.from(bytes).toString()))

    const countOf = (text: string): number => received.filter((other) => other === text).length
    let probes = 0
    await until('a stream on both circuits', () => {
      a.send(b.self, 'duty', Buffer.from(`probe ${probes++}`), { isUrgent: true })
      return new Set(received).size < received.length
    })

    slowRelay = relays.find(({ node }) => node.peerId === getPeerStatus(a, b)?.relays[0])?.self
    a.send(b.self, 'duty', Buffer.from('usual'))
    a.send(b.self, 'duty', Buffer.from('urgent'), { isUrgent: true })
    await until('the urgent message', () => countOf('urgent') === 1)
    assert.equal(countOf('usual'), 0)

    slowRelay = undefined
    for (const forward of held) forward()
    await until('what the relay has held', () => countOf('usual') === 1 && countOf('urgent') === 2)
    assert.equal(getPeerStatus(b, a)?.bannedUntil, 0)
  })

  it('include a node with an outdated address, which is relayed until the chain has the new one', async (t) => {
    const [hidden, moved, relay] = await startTestNetwork(t, ['hidden', 'closed', 'open'], [[1, 2, 3]])
    await waitForCircuits(hidden, moved)
    await assertDelivers(hidden, moved)
    assert.equal(getPeerStatus(relay, moved)?.by, 'tcp')

    const registrations = hidden.registrations.with(1, await registeredAt(2, getListenAddress(moved.node)))
    hidden.node.follow(createPeerView(1, registrations, [[1, 2, 3]]))
    await until('a direct connection', () => getPeerStatus(hidden, moved)?.by === 'tcp', SLOW_MS)
    await assertDelivers(moved, hidden)
  })

  it('reach a member that has not seen the draw yet', async (t) => {
    const [early, late] = await startTestNetwork(t, ['hidden', 'open'], [])
    early.node.follow(createPeerView(1, early.registrations, [[1, 2]]))
    await assertDelivers(early, late)
  })

  it('report that there is no relay, and listen once they have registered a port and it is free', async (t) => {
    const [a, b] = await startTestNetwork(t, ['hidden', 'hidden'], [[1, 2]])
    assert.equal(a.node.hasRelay(), false)
    assert.equal(getPeerStatus(a, b)?.connected, false)

    const [port] = await reserveFreePorts({ host: '127.0.0.1', count: 1 })
    const other = createServer().listen(port, '0.0.0.0')
    await once(other, 'listening')

    const registrations = a.registrations.with(1, await registeredAt(2, `/dns/localhost/tcp/${port}`))
    b.node.follow(createPeerView(2, registrations, [[1, 2]]))
    await until(
      'the error',
      () => b.log.lines.some((text) => text.includes('the port is already in use')),
      SLOW_MS,
    ).finally(() => other.close())
    a.node.follow(createPeerView(1, registrations, [[1, 2]]))
    await assertDelivers(a, b)
    assert.ok(a.node.hasRelay())
  })
})

describe('a full burst on each channel is delivered', () => {
  const CASES = [
    ['tcp', ['hidden', 'open']],
    ['relay', ['hidden', 'hidden', 'open']],
  ] as const

  for (const [by, kinds] of CASES) {
    it(`by ${by}`, async (t) => {
      const homes: readonly TestPeer[] = await startTestNetwork(
        t,
        kinds,
        kinds.slice(1).map((_, at) => [at + 1, kinds.length]),
      )
      const [a, b] = homes as [TestPeer, TestPeer]
      const open = homes.at(-1) as TestPeer
      const isThere = (home: TestPeer): boolean =>
        home === open ||
        [getPeerStatus(home, open), getPeerStatus(open, home)].every((peerStatus) => peerStatus?.connected)
      await until('the direct connections', () => homes.every(isThere), SLOW_MS)
      // Now only one of two nodes asks for a circuit. A change to a second one could lose messages.
      stopClock(t)
      for (const { node, self } of homes.toReversed())
        node.follow(createPeerView(self, a.registrations, [homes.map((home) => home.self)]))
      await until(
        'the connection',
        () => [getPeerStatus(a, b), getPeerStatus(b, a)].every((peerStatus) => peerStatus?.connected),
        SLOW_MS,
      )
      assert.equal(getPeerStatus(a, b)?.by === 'relay', by === 'relay')

      let missing = 0

      for (const channel of CHANNELS) {
        // Most messages are small. The largest ones take the bytes that are left.
        const { message, messages, bytes } = CHANNEL_LIMITS[channel]
        const large = Math.floor((bytes.burst - 200 * messages.burst) / (message + HEADER_BYTES))
        b.onMessage(channel, () => missing--)
        for (let at = 0; at < messages.burst; at++)
          a.send(b.self, channel, new Uint8Array(at < large ? message : Math.min(message, 200 - HEADER_BYTES)))
        missing += messages.burst
      }

      await until('all messages', () => missing === 0, 3 * SLOW_MS)
      assert.deepEqual(
        homes.flatMap(({ log }) => log.lines.filter((text) => /temporarily banned|exceeding its limits/.test(text))),
        [],
      )
    })
  }
})
