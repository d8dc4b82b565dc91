import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { describe, it, type TestContext } from 'node:test'
import { noise } from '@libp2p/noise'
import { tcp } from '@libp2p/tcp'
import { yamux } from '@libp2p/yamux'
import { multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import type { Slot } from '#common/ids.ts'
import { toProducerId } from '#common/parse.ts'
import { getChannelProtocol } from '#operator/adapters/p2p/envelopes.ts'
import { CHALLENGE, HEARTBEAT, Heartbeats } from '#operator/adapters/p2p/heartbeats.ts'
import { privateKeyFromSeed } from '#operator/adapters/p2p/identity.ts'
import { type P2pNetwork, startNetwork } from '#operator/adapters/p2p/network.ts'
import type { Connection } from '#operator/adapters/p2p/types.ts'
import { recordingLog } from '#test/support/adapters/log.ts'
import { getPeerSeed, oneCluster, registeredAt } from '#test/support/adapters/peers.ts'
import { until } from '#test/support/adapters/wait.ts'
import { answerPings } from '#test/support/p2p/test-nodes.ts'

const ONE = toProducerId(1)
const TWO = toProducerId(2)
const NOBODY = { answers: 1, slot: -1, doppelgangerSince: undefined }
const createTimeout = (): AbortSignal => AbortSignal.timeout(20_000)
const getEndpoint = (address: unknown): string => String(address).replace(/\/p2p\/.*/, '')
const createHeartbeats = async (producer: number, owner: Partial<Heartbeats['owner']> = {}) =>
  new Heartbeats({ key: await privateKeyFromSeed(getPeerSeed(producer)), network: 'test', since: 0, ...owner })

async function start(t: TestContext, producer: number, owner: Partial<Heartbeats['owner']> = {}): Promise<P2pNetwork> {
  const options = {
    ownProducerIds: [toProducerId(producer)],
    seed: getPeerSeed(producer),
    listen: ['/ip4/127.0.0.1/tcp/0'],
    log: recordingLog(),
  }
  const node = await startNetwork({ ...options, heartbeats: await createHeartbeats(producer, owner) })
  t.after(() => node.close())
  return node
}

/** Starts a host with a producer's key and none of the operator's code. */
async function startRawHost(t: TestContext, producer: number) {
  const host = await createLibp2p({
    privateKey: await privateKeyFromSeed(getPeerSeed(producer)),
    addresses: { listen: ['/ip4/127.0.0.1/tcp/0'] },
    transports: [tcp()],
    connectionEncrypters: [noise()],
    streamMuxers: [yamux()],
  })
  t.after(() => host.stop())
  return host
}

/** Connects nodes of producer 1 to producer 2, one after the other. */
async function connect(nodes: readonly P2pNetwork[], address: unknown): Promise<void> {
  for (const node of nodes) {
    node.follow(oneCluster([await registeredAt(2, getEndpoint(address))]))
    await until('connected', () => node.status()[0]?.connected === true)
  }
}

async function honestPeer(t: TestContext): Promise<P2pNetwork> {
  const peer = await start(t, 2)
  peer.follow(oneCluster([await registeredAt(1)]))
  return peer
}

describe('Heartbeats', { concurrency: true }, () => {
  it('reports the highest stored slot, and the start time of a doppelganger', async (t) => {
    const [peer, first, second] = await Promise.all([
      honestPeer(t),
      start(t, 1, { since: 111 }),
      start(t, 1, { since: 222 }),
    ])
    await connect([first], peer.addresses()[0])
    assert.deepEqual(await first.sendHeartbeat(300 as Slot, createTimeout()), NOBODY)

    await connect([second], peer.addresses()[0])
    assert.deepEqual(await second.sendHeartbeat(255 as Slot, createTimeout()), {
      answers: 1,
      slot: 300,
      doppelgangerSince: 111,
    })
    assert.deepEqual(await first.sendHeartbeat(301 as Slot, createTimeout()), {
      answers: 1,
      slot: 300,
      doppelgangerSince: 222,
    })
  })

  it('ignores the same key on another network', async (t) => {
    const [peer, otherNetwork, node] = await Promise.all([
      honestPeer(t),
      start(t, 1, { network: 'another' }),
      start(t, 1),
    ])
    await connect([otherNetwork, node], peer.addresses()[0])
    await otherNetwork.sendHeartbeat(9_000_000 as Slot, createTimeout())
    assert.deepEqual(await node.sendHeartbeat(1 as Slot, createTimeout()), NOBODY)
  })

  it('reports no doppelganger for a process that has lost its lease to this one', async (t) => {
    const assertWorking = (): never => assert.fail('fenced')
    const [peer, before, node] = await Promise.all([honestPeer(t), start(t, 1, { assertWorking }), start(t, 1)])
    await connect([before, node], peer.addresses()[0])
    assert.deepEqual(await node.sendHeartbeat(1 as Slot, createTimeout()), NOBODY)
  })

  it('rejects forged responses: reflected, replayed, swapped or random', async (t) => {
    const [byzantine, node] = await Promise.all([startRawHost(t, 2), start(t, 1, { since: 111 })])

    const getProof = async (connection: Connection, challenge: Uint8Array): Promise<Buffer> => {
      const stream = await connection.newStream(CHALLENGE)
      stream.send(challenge)

      const [{ data }] = await Promise.race([once(stream, 'message'), once(stream, 'close')])
      stream.abort(new Error('read'))
      return Buffer.from(data?.subarray() ?? new Uint8Array(72))
    }

    type Forgery = (challenge: Buffer, connection: Connection) => Promise<Buffer | undefined>
    let forge: Forgery
    await answerPings(byzantine)

    let before: Buffer = Buffer.alloc(0)
    await byzantine.handle(HEARTBEAT, async (stream, connection) => {
      for await (const data of stream) {
        const challenge = Buffer.from(data.subarray())
        const answer = await forge(challenge, connection)
        before = challenge.subarray(0, 32)
        if (answer !== undefined) stream.send(answer)
      }
    })
    await connect([node], byzantine.getMultiaddrs()[0])

    const twice = (bytes: Buffer): Buffer => Buffer.concat([bytes, bytes])
    const forgeries: Record<string, Forgery> = {
      'its own challenge': async (challenge, connection) =>
        twice(await getProof(connection, challenge.subarray(0, 32))),
      'its challenge of before': async (_, connection) => {
        const proof = await getProof(connection, before)
        assert.equal(proof.readBigUInt64BE(), 111n)
        return twice(proof)
      },
      'its heartbeat as a proof': async (challenge) => Buffer.concat([Buffer.alloc(72), challenge.subarray(32)]),
      'its heartbeat with another slot': async (challenge) => twice(challenge.subarray(32).fill(1, 4, 5)),
      noise: async () => randomBytes(144),
      'the highest numbers': async () => Buffer.alloc(144, 0xff),
    }

    for (const [name, forgery] of Object.entries(forgeries)) {
      forge = forgery
      assert.deepEqual(await node.sendHeartbeat(5 as Slot, createTimeout()), NOBODY, name)
    }

    for (const answer of [undefined, randomBytes(143), randomBytes(100_000)]) {
      forge = async () => answer
      assert.deepEqual(await node.sendHeartbeat(5 as Slot, AbortSignal.timeout(200)), { ...NOBODY, answers: 0 })
    }
  })

  it('aborts streams that are silent or too long, and bans a flood', async (t) => {
    const [peer, requester] = await Promise.all([honestPeer(t), startRawHost(t, 1)])
    await answerPings(requester)

    const connection = await requester.dial(multiaddr(peer.addresses()[0]))

    const sendRequest = async (protocol: string, length: number): Promise<void> => {
      const stream = await connection.newStream(protocol)
      if (length > 0) stream.send(randomBytes(length))
      await until('the end of the stream', () => stream.status !== 'open')
    }

    await Promise.all(
      [HEARTBEAT, CHALLENGE].flatMap((protocol) =>
        [0, 1, 32, 105, 1 << 20].map((length) => sendRequest(protocol, length)),
      ),
    )
    assert.equal(peer.status()[0]?.bannedUntil, 0)
    for (let attempt = 0; attempt < 1_000 && connection.status === 'open'; attempt++)
      await sendRequest(HEARTBEAT, 105).catch(() => undefined)
    assert.ok((peer.status()[0]?.bannedUntil ?? 0) > Date.now())
  })

  it('sends all heartbeats over one stream, and opens another after that has failed', async (t) => {
    const [peer, requester, heartbeats] = await Promise.all([honestPeer(t), startRawHost(t, 1), createHeartbeats(1)])
    await answerPings(requester)

    const connection = await requester.dial(multiaddr(peer.addresses()[0]))
    const listStreams = () => connection.streams.filter(({ protocol }) => protocol === HEARTBEAT)
    const send = async (slot: number) => (await heartbeats.query([connection], createTimeout(), slot as Slot)).slot
    assert.equal(await send(1), -1)

    const [first] = listStreams()
    assert.equal(await send(2), 1)
    assert.equal(await send(3), 2)
    assert.deepEqual(
      listStreams().map(({ id }) => id),
      [first?.id],
    )

    first?.abort(new Error('lost'))
    assert.equal(await send(4), 3)
  })

  it('stays connected through many heartbeats between two operators', async (t) => {
    const [peer, node] = await Promise.all([honestPeer(t), start(t, 1)])
    await connect([node], peer.addresses()[0])
    for (let slot = 0; slot < 20; slot++)
      assert.deepEqual(await node.sendHeartbeat(slot as Slot, createTimeout()), { ...NOBODY, slot: slot - 1 })
  })

  it('bans a flood of requests on one stream', async (t) => {
    const [peer, requester, heartbeats] = await Promise.all([honestPeer(t), startRawHost(t, 1), createHeartbeats(1)])
    await answerPings(requester)

    const connection = await requester.dial(multiaddr(peer.addresses()[0]))
    for (let attempt = 0; attempt < 5_000 && connection.status === 'open'; attempt++)
      await heartbeats.query([connection], createTimeout())
    assert.ok((peer.status()[0]?.bannedUntil ?? 0) > Date.now())
  })

  it('chooses the same peers for the same key, and others for another key', async () => {
    const peers = Array.from({ length: 100 }, (_, at) => [`peer ${at}`, at] as const)
    const [first, doppelganger, other] = await Promise.all([
      createHeartbeats(1),
      createHeartbeats(1, { since: 5 }),
      createHeartbeats(2),
    ])
    assert.deepEqual(doppelganger.choose(new Map(peers.toReversed()), 24).slice(0, 8), first.choose(new Map(peers), 8))
    assert.notDeepEqual(other.choose(new Map(peers), 8), first.choose(new Map(peers), 8))
  })
})

describe('a connection that only queries heartbeats', { concurrency: true }, () => {
  const recordHeartbeats = (node: P2pNetwork): number[] => {
    const received: number[] = []
    node.forProducer(ONE).onMessage('duty', (_, [first = 0]) => void received.push(first))
    return received
  }

  const sendRequest = async (t: TestContext, peer: P2pNetwork): Promise<void> => {
    const requester = await startRawHost(t, 1)
    assert.equal(
      (await (await createHeartbeats(1)).query([requester.dial(multiaddr(peer.addresses()[0]))], createTimeout()))
        .answers,
      1,
    )
  }

  it('does not divert messages from the running node', async (t) => {
    const [peer, node] = await Promise.all([honestPeer(t), start(t, 1)])
    const received = recordHeartbeats(node)
    await connect([node], peer.addresses()[0])
    await sendRequest(t, peer)
    peer.forProducer(TWO).send(ONE, 'duty', Uint8Array.of(7))
    await until('the message', () => received.includes(7))
  })

  it('does not leave messages stuck with a paused process when its successor connects', async (t) => {
    const [peer, paused, next] = await Promise.all([honestPeer(t), startRawHost(t, 1), start(t, 1)])
    const received = recordHeartbeats(next)
    await answerPings(paused)

    const connection = await paused.dial(multiaddr(peer.addresses()[0]))
    await until('connected', () => peer.status()[0]?.connected === true)
    await paused.handle(getChannelProtocol('duty'), () => {})
    // From now on it reads nothing.
    ;(connection as unknown as { readonly maConn: { pause(): void } }).maConn.pause()
    await sendRequest(t, peer)
    peer.forProducer(TWO).send(ONE, 'duty', Uint8Array.of(1))
    await connect([next], peer.addresses()[0])
    peer.forProducer(TWO).send(ONE, 'duty', Uint8Array.of(7))
    await until('the message', () => received.includes(7))
  })
})
