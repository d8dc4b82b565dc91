import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { describe, it } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { noise } from '@libp2p/noise'
import { tcp } from '@libp2p/tcp'
import { yamux } from '@libp2p/yamux'
import { multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import { toProducerId } from '#common/parse.ts'
import type { RegisteredPeer } from '#operator/adapters/p2p/address-book.ts'
import { encodeEnvelopeHeader, getChannelProtocol } from '#operator/adapters/p2p/envelopes.ts'
import { encodeFrameHeader } from '#operator/adapters/p2p/frames.ts'
import { privateKeyFromSeed } from '#operator/adapters/p2p/identity.ts'
import { CHANNEL_LIMITS, CONNECTION_LIMITS, STREAM_WINDOW } from '#operator/adapters/p2p/limits.ts'
import type { Peers } from '#operator/ports/peers.ts'
import { getOperatorAddress, getPeerSeed, oneCluster, registeredAt } from '#test/support/adapters/peers.ts'
import { until } from '#test/support/adapters/wait.ts'
import { stopClock } from '#test/support/p2p/mock-clock.ts'
import { answerPings, getListenAddress, useTestNodes } from '#test/support/p2p/test-nodes.ts'

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString()
const bytes = (message: string): Uint8Array => new Uint8Array(Buffer.from(message))

describe('startNetwork', () => {
  const { networks, raw, startNode, start, getAddress, startRawHost, pair } = useTestNodes()

  it('delivers messages between producers of two nodes, and of the same node', async () => {
    const [one, two] = await Promise.all([startNode([1, 2]), startNode([3, 4])])
    const registered = await Promise.all(
      [1, 2, 3, 4].map((id) => registeredAt(id, getListenAddress(id < 3 ? one : two), id < 3 ? 1 : 3)),
    )
    for (const node of [one, two]) node.follow(oneCluster(registered))

    const received: string[] = []
    const of = (id: number): Peers => (id < 3 ? one : two).forProducer(toProducerId(id))
    for (const id of [1, 2, 3, 4])
      of(id).onMessage('duty', (from, message) => received.push(`${from} to ${id}: ${text(message)}`))
    await until('connected', () => [one, two].every((node) => node.status().every(({ connected }) => connected)))
    assert.deepEqual(
      one.status().map(({ producers }) => producers),
      [[3, 4]],
    )

    const wanted = [1, 2, 3, 4].flatMap((from) => [1, 2, 3, 4].filter((to) => to !== from).map((to) => ({ from, to })))
    for (const { from, to } of wanted) of(from).send(toProducerId(to), 'duty', bytes('hello'))
    of(1).send(toProducerId(1), 'duty', bytes('to myself'))
    await until('all messages', () => received.length >= wanted.length)
    assert.deepEqual(
      received.toSorted(),
      wanted.map(({ from, to }) => `${from} to ${to}: hello`),
    )
  })

  it('closes a connection that stops answering pings, and keeps one that is merely idle', async () => {
    const [node, quiet, departed] = await Promise.all([start(1), start(2), startRawHost(3)])
    const registered = [await getAddress(node), await getAddress(quiet), await registeredAt(3)]
    for (const member of [node, quiet]) member.follow(oneCluster(registered))

    const connection = await departed.dial(multiaddr(node.addresses()[0]))
    await until('connected', () => node.status().every(({ connected }) => connected))
    ;(connection as unknown as { readonly maConn: { pause(): void } }).maConn.pause()
    for (const to of [2, 3]) node.send(toProducerId(to), 'duty', bytes('hello'))

    const isEnded = (): boolean => {
      assert.ok(node.status()[0]?.connected)
      return node.status()[1]?.connected === false
    }

    await until('the end of the connection', isEnded, 50_000)
  })

  it('asks a peer only once for a channel that its release lacks, and keeps using the others', async () => {
    const [node, older] = await Promise.all([start(1), startRawHost(2)])
    node.follow(oneCluster([await getAddress(node), await registeredAt(2)]))
    let hasDuty = false
    await older.handle(getChannelProtocol('duty'), (stream) =>
      stream.addEventListener('message', () => {
        hasDuty = true
      }),
    )
    const connection = await older.dial(multiaddr(node.addresses()[0]))
    await until('connected', () => node.status()[0]?.connected === true)
    let streams = 0
    ;(connection as unknown as { readonly muxer: EventTarget }).muxer.addEventListener('stream', () => streams++)

    node.send(toProducerId(2), 'fork', bytes('hello'))
    await until('the message is dropped', () => node.status()[0]?.dropped === 1)
    assert.equal(streams, 1)

    node.send(toProducerId(2), 'duty', bytes('hello'))
    await until('the duty message', () => hasDuty)
  })

  it("switches to a producer's new process while the old one is still connected", async () => {
    const [a, b] = await pair()
    const received: string[] = []
    b.onMessage('duty', (_, message) => received.push(`first ${text(message)}`))
    a.send(b.self, 'duty', bytes('one'))
    await until('the first message', () => received.length === 1)

    // It has the same peer id and listens elsewhere.
    const next = await start(2)
    next.onMessage('duty', (_, message) => received.push(`next ${text(message)}`))
    next.follow(oneCluster(await Promise.all([a, b].map(getAddress))))
    await until('connected', () => next.status().every(({ connected }) => connected))
    await until('the new process hears', () => {
      a.send(b.self, 'duty', bytes('two'))
      return received.includes('next two')
    })
    assert.equal(b.status()[0]?.connected, true)
  })

  it('drops a message whose claimed sender has registered another node', async () => {
    const honest = await start(1)
    const bad = await startRawHost(3)
    honest.follow(oneCluster([await registeredAt(2), await registeredAt(3), await registeredAt(4, undefined, 3)]))

    const received: string[] = []
    honest.onMessage('duty', (from, message) => received.push(`${from} ${text(message)}`))

    const stream = await bad.dialProtocol(multiaddr(honest.addresses()[0] ?? ''), '/open-pools/duty/2')

    const envelope = (from: number, to: number) => {
      const content = Buffer.concat([
        encodeEnvelopeHeader({ from: toProducerId(from), to: toProducerId(to), bytes: bytes('') }),
        bytes('trust me'),
      ])
      return Buffer.concat([encodeFrameHeader(content.byteLength), content])
    }

    // Producer 2 has a node of its own, 1 is the receiver itself, and nobody knows 9.
    for (const from of [2, 1, 9, 4, 3]) stream.send(envelope(from, 1))
    stream.send(envelope(3, 2))
    await until('honest messages', () => received.length === 2)
    await delay(100)
    assert.deepEqual(received, ['4 trust me', '3 trust me'])
    assert.equal(honest.status().find(({ producers }) => producers[0] === 3)?.dropped, 3)

    stream.send(Buffer.concat([encodeFrameHeader(8), Buffer.alloc(8)]))
    await until('dropped for an envelope without a message', () => bad.getConnections().length === 0)
  })

  it('goes on with a peer of a later release, which also offers a channel that it does not know', async () => {
    const [node, later] = await Promise.all([start(1), startRawHost(3)])
    const [known, unknown] = [getChannelProtocol('ceremony'), '/open-pools/ceremony/3']
    node.follow(oneCluster([await registeredAt(3)]))
    node.onMessage('ceremony', (from, message) => node.send(from, 'ceremony', message))

    const echoes: string[] = []
    await later.handle([unknown, known], (stream) =>
      stream.addEventListener('message', () => echoes.push(stream.protocol)),
    )

    const connection = await later.dial(multiaddr(node.addresses()[0]))
    await assert.rejects(connection.newStream(unknown), { name: 'UnsupportedProtocolError' })

    const stream = await connection.newStream([unknown, known])
    const header = encodeEnvelopeHeader({ from: toProducerId(3), to: node.self, bytes: bytes('') })
    stream.send(Buffer.concat([encodeFrameHeader(header.length + 1), header, Buffer.of(7)]))
    await until('the echo', () => echoes.length > 0)
    assert.deepEqual(echoes, [known])
    assert.equal(connection.status, 'open')
    assert.equal(node.status()[0]?.bannedUntil, 0)
  })

  it('names the address, the reason and the flag if it cannot listen', async () => {
    const first = await start(1)
    const usedAddress = String(first.addresses()[0]).replace(/\/p2p\/.*/, '')
    await assert.rejects(start(2, usedAddress), {
      code: 'CANNOT_LISTEN',
      message: `cannot listen for other operators on ${usedAddress}: the port is already in use; choose a different --listen`,
    })
    await assert.rejects(start(2, '/ip4/203.0.113.7/tcp/9000'), {
      code: 'CANNOT_LISTEN',
      message: /: this machine has no such address; choose a different --listen$/,
    })
  })

  it('delivers messages on each channel', async () => {
    const [a, b] = await pair()
    const received: string[] = []
    b.onMessage('duty', (from, message) => received.push(`duty ${from} ${text(message)}`))
    b.onMessage('ceremony', (from, message) => received.push(`ceremony ${from} ${text(message)}`))
    a.send(b.self, 'duty', bytes('one'))
    a.send(b.self, 'ceremony', bytes('two'))
    await until('two messages', () => received.length === 2)
    assert.deepEqual(received.toSorted(), ['ceremony 1 two', 'duty 1 one'])
  })

  it('reuses streams, so round trips are not limited by the rate of new streams', async () => {
    const [a, b] = await pair()
    b.onMessage('duty', (from, message) => b.send(from, 'duty', message))

    let echoes = 0
    const sendRequest = (): void => a.send(b.self, 'duty', new Uint8Array(1024))
    a.onMessage('duty', () => ++echoes < 400 && sendRequest())
    sendRequest()
    await until('all echoes', () => echoes === 400, 60_000)
  })

  it('handles a vote before queued ceremony messages', async () => {
    const node = await startNode([1, 2])
    const from = node.forProducer(toProducerId(1))
    const to = node.forProducer(toProducerId(2))
    const received: string[] = []
    to.onMessage('duty', () => received.push('vote'))
    to.onMessage('ceremony', () => {
      // This takes longer than a turn.
      for (const end = performance.now() + 6; performance.now() < end; );
      received.push('dealing')
    })
    for (const channel of ['ceremony', 'ceremony', 'ceremony', 'duty'] as const)
      from.send(to.self, channel, bytes('hello'))
    await until('all', () => received.length === 4)
    assert.equal(received.at(-1), 'dealing')
  })

  it('accepts only registered peers, and disconnects a peer that is no longer registered', async () => {
    const [a, b] = await pair()
    const outsider = await startRawHost(99)
    const target = multiaddr(a.addresses()[0] ?? '')
    await outsider.dial(target).catch(() => undefined)
    await until('unknown peer gone', () => outsider.getConnections().every(({ status }) => status !== 'open'))
    a.follow(oneCluster([]))
    await until('removed peer gone', () => b.status().every(({ connected }) => !connected))

    const received: string[] = []
    a.onMessage('duty', (_, message) => received.push(text(message)))
    b.send(a.self, 'duty', bytes('still there?'))
    await delay(300)
    assert.deepEqual(received, [])
    assert.deepEqual(a.status(), [])
  })

  it("skips invalid addresses, and lets nobody claim another producer's peer id", async () => {
    const a = await start(1)
    const victim = await registeredAt(5)
    const thief = { ...victim, producer: toProducerId(4), operator: getOperatorAddress(4) }
    const createRegistration = (producer: number, address: string): RegisteredPeer => ({
      producer: toProducerId(producer),
      operator: getOperatorAddress(producer),
      address,
    })
    const proof = victim.address.split('#')[1]
    a.follow(
      oneCluster([
        thief,
        createRegistration(2, 'nonsense'),
        createRegistration(3, '/ip4/127.0.0.1/tcp/1'),
        createRegistration(6, '/ip4/127.0.0.1/tcp/1/p2p/'.padEnd(5000, 'x')),
        createRegistration(7, `/ip4/127.0.0.1/tcp/1/p2p/${a.peerId}#${proof}`),
        victim,
      ]),
    )
    assert.deepEqual(
      a.status().map(({ producers }) => producers),
      [[5]],
    )
  })

  for (const { name, createBytes } of [
    { name: 'garbage', createBytes: () => new Uint8Array(randomBytes(200_000)).fill(0xff, 0, 4) },
    { name: 'an oversize frame', createBytes: () => Uint8Array.from([0x01, 0x00, 0x00, 0x09]) },
    { name: 'an empty frame', createBytes: () => new Uint8Array(4) },
  ]) {
    it(`bans a registered peer that sends ${name}, and still serves the others`, async () => {
      const [a, b] = await pair()
      const bad = await startRawHost(3)
      a.follow(oneCluster([await getAddress(b), await registeredAt(3)]))

      const target = multiaddr(a.addresses()[0] ?? '')
      const stream = await bad.dialProtocol(target, '/open-pools/duty/2')
      stream.send(createBytes())
      await until('dropped', () => bad.getConnections().length === 0)
      assert.ok((a.status().find(({ producers }) => producers[0] === 3)?.bannedUntil ?? 0) > Date.now() + 50_000)

      await bad.dial(target).catch(() => undefined)
      await until('refused again', () => bad.getConnections().every(({ status }) => status !== 'open'))

      const received: string[] = []
      a.onMessage('duty', (from, message) => received.push(`${from} ${text(message)}`))
      b.send(a.self, 'duty', bytes('fine'))
      await until('other peer', () => received.length === 1)
      assert.deepEqual(received, ['2 fine'])
    })
  }

  it('bans a registered peer that floods a channel, and still serves the others', async (test) => {
    const [a, b] = await pair()
    const bad = await startRawHost(3)
    a.follow(oneCluster([await getAddress(b), await registeredAt(3)]))

    let fromBad = 0
    let fromGood = 0
    a.onMessage('duty', (from) => {
      if (from === 3) fromBad++
      else fromGood++
    })

    const frame = Buffer.concat([
      encodeFrameHeader(100),
      encodeEnvelopeHeader({ from: toProducerId(3), to: a.self, bytes: bytes('') }),
      Buffer.alloc(92),
    ])
    const frames = Buffer.concat(Array.from({ length: 2_000 }, () => frame))
    const stream = await bad.dialProtocol(multiaddr(a.addresses()[0] ?? ''), '/open-pools/duty/2')
    stopClock(test)

    for (let sent = 0; stream.status === 'open' && sent < 2 * CONNECTION_LIMITS.bytes.burst; await delay(1)) {
      if (stream.writableNeedsDrain) continue
      stream.send(frames)
      sent += frames.byteLength
      b.send(a.self, 'duty', bytes('good'))
    }

    await until('dropped', () => bad.getConnections().length === 0, 60_000)
    await until('the messages', () => fromGood > 0 && fromBad >= CHANNEL_LIMITS.duty.messages.burst)
    assert.equal(fromBad, CHANNEL_LIMITS.duty.messages.burst)
  })

  it('bans a registered peer that opens too many streams', async () => {
    const [a, b] = await pair()
    const bad = await startRawHost(3)
    a.follow(oneCluster([await getAddress(b), await registeredAt(3)]))

    const connection = await bad.dial(multiaddr(a.addresses()[0] ?? ''))
    let opened = 0

    while (connection.status === 'open' && opened < 1000) {
      const stream = await connection.newStream('/open-pools/duty/2').catch(() => undefined)
      if (stream === undefined) break
      stream.abort(new Error('and another'))
      opened += 1
    }

    assert.ok(opened > 200 && opened < 600, `${opened} streams`)
    assert.ok((a.status().find(({ producers }) => producers[0] === 3)?.bannedUntil ?? 0) > Date.now() + 50_000)
  })

  it('drops the oldest messages to a peer that does not read, and keeps memory bounded', async () => {
    const [a, b] = await pair()
    const seed = getPeerSeed(3)
    const unresponsive = await createLibp2p({
      privateKey: await privateKeyFromSeed(seed),
      addresses: { listen: ['/ip4/127.0.0.1/tcp/0'] },
      transports: [tcp()],
      connectionEncrypters: [noise()],
      streamMuxers: [yamux()],
    })
    raw.add(unresponsive)
    await answerPings(unresponsive)
    await unresponsive.handle('/open-pools/duty/2', (stream) => stream.pause())
    a.follow(
      oneCluster([
        await getAddress(b),
        await registeredAt(3, String(unresponsive.getMultiaddrs()[0]).replace(/\/p2p\/.*/, '')),
      ]),
    )
    await until('connected', () => a.status().every(({ connected }) => connected))

    const { message, bytes: limit } = CHANNEL_LIMITS.duty
    const maxBuffered = (limit.burst + 2 * STREAM_WINDOW) / message
    const largest = new Uint8Array(message)

    for (let i = 0; i < 5 * maxBuffered; i++) {
      a.send(toProducerId(3), 'duty', largest)
      if (i % 200 === 0) await delay(5)
    }

    const status = a.status().find(({ producers }) => producers[0] === 3)
    assert.ok((status?.dropped ?? 0) >= 4 * maxBuffered, `dropped ${status?.dropped}`)
  })

  it('reconnects after a peer has restarted', async () => {
    const [a, b] = await pair()
    const listen = getListenAddress(b)
    await b.close()
    networks.delete(b)
    await until('lost', () => a.status().every(({ connected }) => !connected))
    a.send(b.self, 'duty', bytes('lost'))

    const restarted = await start(2, listen)
    restarted.follow(oneCluster([await getAddress(a)]))

    const received: string[] = []
    restarted.onMessage('duty', (_, message) => received.push(text(message)))
    await until('connected again', () => a.status().every(({ connected }) => connected))
    a.send(b.self, 'duty', bytes('welcome'))
    await until('message', () => received.includes('welcome'))
  })
})
