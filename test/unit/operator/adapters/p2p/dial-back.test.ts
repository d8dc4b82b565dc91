import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import { noise } from '@libp2p/noise'
import { tcp } from '@libp2p/tcp'
import { yamux } from '@libp2p/yamux'
import { multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import { toProducerId } from '#common/parse.ts'
import { DIAL_BACK, DialBack } from '#operator/adapters/p2p/dial-back.ts'
import { privateKeyFromSeed } from '#operator/adapters/p2p/identity.ts'
import { type P2pNetwork, startNetwork } from '#operator/adapters/p2p/network.ts'
import type { Peer } from '#operator/adapters/p2p/peer.ts'
import { recordingLog } from '#test/support/adapters/log.ts'
import { getPeerSeed, oneCluster, registeredAt } from '#test/support/adapters/peers.ts'
import { until } from '#test/support/adapters/wait.ts'
import { partialMock } from '#test/support/mock.ts'
import { answerPings } from '#test/support/p2p/test-nodes.ts'

const getEndpoint = (address: unknown): string => String(address).replace(/\/p2p\/.*/, '')

async function start(t: TestContext, producer: number): Promise<P2pNetwork> {
  const listen = ['/ip4/127.0.0.1/tcp/0']
  const network = await startNetwork({
    ownProducerIds: [toProducerId(producer)],
    seed: getPeerSeed(producer),
    listen,
    log: recordingLog(),
  })
  t.after(() => network.close())
  return network
}

describe('DialBack', () => {
  it('reports whether peers can dial the node, even if it can dial them', async (t) => {
    const [open, other, closed] = await Promise.all([start(t, 1), start(t, 2), start(t, 3)])
    const registered = await Promise.all([
      registeredAt(1, getEndpoint(open.addresses()[0])),
      registeredAt(2, getEndpoint(other.addresses()[0])),
      // Nobody listens there, as behind a firewall.
      registeredAt(3),
    ])
    for (const node of [open, other, closed]) node.follow(oneCluster(registered))
    await until('answers', () => open.reached()?.of === 2 && closed.reached() !== undefined, 20_000)

    const openResult = open.reached()
    const closedResult = closed.reached()
    assert.ok(
      openResult !== undefined && openResult.of > 0 && openResult.by === openResult.of,
      JSON.stringify(openResult),
    )
    assert.ok(closedResult !== undefined && closedResult.of > 0 && closedResult.by === 0, JSON.stringify(closedResult))
  })

  it('dials back once for repeated requests, and bans a peer that floods', async (t) => {
    const node = await start(t, 1)
    let dials = 0
    const peer = await createLibp2p({
      privateKey: await privateKeyFromSeed(getPeerSeed(2)),
      addresses: { listen: ['/ip4/127.0.0.1/tcp/0'] },
      transports: [tcp()],
      connectionEncrypters: [noise()],
      streamMuxers: [yamux()],
      connectionGater: { denyInboundConnection: () => ++dials < 0 },
    })
    t.after(() => peer.stop())
    await answerPings(peer)
    node.follow(oneCluster([await registeredAt(2, getEndpoint(peer.getMultiaddrs()[0]))]))
    await until('connected', () => peer.getConnections().length === 1)

    const [connection] = peer.getConnections()
    assert.ok(connection !== undefined)

    const before = dials

    const requestDialBack = async (): Promise<readonly number[]> => {
      const stream = await connection.newStream(DIAL_BACK)
      const answer: number[] = []

      try {
        for await (const bytes of stream) answer.push(...bytes.subarray())
      } catch {
        // The node has refused.
      }

      return answer
    }

    assert.deepEqual(await requestDialBack(), [1])
    for (let attempt = 0; attempt < 5; attempt++) assert.deepEqual(await requestDialBack(), [])
    assert.equal(dials - before, 1)
    for (let attempt = 0; attempt < 1_000 && connection.status === 'open'; attempt++)
      await requestDialBack().catch(() => undefined)
    assert.ok((node.status()[0]?.bannedUntil ?? 0) > Date.now())
    assert.equal(dials - before, 1)
  })

  for (const isForwarded of [true, false]) {
    it(`counts a peer that has dialed this node ${isForwarded ? 'as open after a probe of its port' : 'as closed if its port does not answer'}`, async (t) => {
      const network = await start(t, 2)
      const endpoint = multiaddr(isForwarded ? network.addresses()[0] : `/ip4/127.0.0.1/tcp/1/p2p/${network.peerId}`)
      const node = { peerId: network.peerId, producers: [], endpoints: [endpoint] }
      const peer = Object.assign(partialMock<Peer>({ isWanted: true, direct: { direction: 'inbound' } }), { node })
      const dialBack = new DialBack()
      assert.equal(dialBack.hasReached(peer), false, 'before the probe')

      await dialBack.probeNext([peer], [endpoint], 0)

      assert.equal(dialBack.hasReached(peer), isForwarded)
    })
  }

  for (const direction of ['inbound', 'outbound'] as const) {
    it(`notices after three minutes that the port of a peer with an ${direction} connection has closed`, async (t) => {
      const network = await start(t, 2)
      const endpoint = multiaddr(network.addresses()[0])
      const node = { peerId: network.peerId, producers: [], endpoints: [endpoint] }
      const peer = Object.assign(partialMock<Peer>({ isWanted: true, direct: { direction } }), { node })
      const dialBack = new DialBack()
      await dialBack.probeNext([peer], [endpoint], 0)
      await network.close()

      await dialBack.probeNext([peer], [endpoint], 179_000)
      assert.equal(dialBack.hasReached(peer), true, 'before the next probe is due')

      await dialBack.probeNext([peer], [endpoint], 180_000)
      assert.equal(dialBack.hasReached(peer), false)
    })
  }

  it('limits the dial-backs of all peers together', () => {
    const dialBack = new DialBack()
    const admitted = (now: number) =>
      Array.from({ length: 100 }, (_, peer) => dialBack.tryAdmit(`${peer}`, now)).filter(Boolean).length
    assert.equal(admitted(0), 20)
    assert.equal(admitted(60_000), 0)
    assert.equal(admitted(120_000), 20)
  })
})
