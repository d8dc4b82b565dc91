import assert from 'node:assert/strict'
import { connect } from 'node:net'
import { describe, it, type TestContext } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { noise } from '@libp2p/noise'
import { tcp } from '@libp2p/tcp'
import { yamux } from '@libp2p/yamux'
import { multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import { toProducerId } from '#common/parse.ts'
import { encodeEnvelopeHeader, getChannelProtocol } from '#operator/adapters/p2p/envelopes.ts'
import { encodeFrameHeader } from '#operator/adapters/p2p/frames.ts'
import { createHost } from '#operator/adapters/p2p/host.ts'
import { privateKeyFromSeed } from '#operator/adapters/p2p/identity.ts'
import { STREAM_WINDOW } from '#operator/adapters/p2p/limits.ts'
import { startNetwork } from '#operator/adapters/p2p/network.ts'
import { createMeteredNoise, type MessageStream } from '#operator/adapters/p2p/patches/noise.ts'
import { createBoundedYamux } from '#operator/adapters/p2p/patches/yamux.ts'
import { PeerBudget } from '#operator/adapters/p2p/peer-budget.ts'
import { getPeerSeed, oneCluster, registeredAt } from '#test/support/adapters/peers.ts'
import { until } from '#test/support/adapters/wait.ts'
import { recordingLog } from '#test/support/operator/duties.ts'
import { stopClock } from '#test/support/p2p/mock-clock.ts'
import { answerPings } from '#test/support/p2p/test-nodes.ts'

const DATA = 0
const WINDOW_UPDATE = 1
const PING = 2
const SYN = 1
const FIN = 4
const RST = 8
const ONE = toProducerId(1)
const TWO = toProducerId(2)

function header(type: number, flags: number, stream: number, length: number): Buffer {
  const bytes = Buffer.alloc(12)
  bytes.writeUInt8(type, 1)
  bytes.writeUInt16BE(flags, 2)
  bytes.writeUInt32BE(stream, 4)
  bytes.writeUInt32BE(length, 8)
  return bytes
}

const times = (count: number, createBytes: (at: number) => Uint8Array): Buffer =>
  Buffer.concat(Array.from({ length: count }, (_, at) => createBytes(at)))
/** A line of multistream-select. */
const line = (text: string): Buffer => Buffer.from(`${String.fromCharCode(text.length + 1)}${text}\n`)

async function startNode(test: TestContext, self: number) {
  const { log, lines } = recordingLog()
  const node = await startNetwork({
    ownProducerIds: [toProducerId(self)],
    seed: getPeerSeed(self),
    listen: ['/ip4/127.0.0.1/tcp/0'],
    log,
  })
  test.after(() => node.close())

  const refusals = (): readonly string[] =>
    lines.filter(({ message }) => message === 'peer temporarily banned').map(({ data }) => String(data.reason))
  return { node, refusals, address: multiaddr(node.addresses()[0]) }
}

/** A node, and a registered producer that writes what it likes below libp2p's streams. */
async function setUp(test: TestContext, { namesMuxer = true } = {}) {
  const victim = await startNode(test, 1)
  victim.node.follow(oneCluster([await registeredAt(2)]))

  const layers = {} as { socket: MessageStream; decrypted: MessageStream }

  const tapped: ReturnType<typeof noise> = (components) => {
    const inner = noise()(components)

    const secureOutbound: typeof inner.secureOutbound = async (socket, options) => {
      const result = await inner.secureOutbound(socket, { ...options, skipStreamMuxerNegotiation: !namesMuxer })
      Object.assign(layers, { socket, decrypted: result.connection })
      return result
    }

    return { protocol: inner.protocol, secureOutbound, secureInbound: secureOutbound }
  }

  const attacker = await createLibp2p({
    privateKey: await privateKeyFromSeed(getPeerSeed(2)),
    transports: [tcp()],
    connectionEncrypters: [tapped],
    streamMuxers: [yamux({ enableKeepAlive: false })],
  })
  test.after(() => attacker.stop())

  async function dial(address = victim.address) {
    const connection = await attacker.dial(address, { force: true })
    // The answer to this shows that the other side has ended its handshake too.
    await connection.newStream('/unknown').catch(() => undefined)
    return { connection, ...layers }
  }

  return { ...victim, attacker, dial }
}

type Link = Awaited<ReturnType<Awaited<ReturnType<typeof setUp>>['dial']>>

const FLOODS: readonly (readonly [string, RegExp, (link: Link) => unknown])[] = [
  ['pings', /streams and pings/, ({ decrypted }) => decrypted.send(times(5_000, () => header(PING, SYN, 0, 7)))],
  ['a frame of 4 GiB', /a yamux frame of at most/, ({ decrypted }) => decrypted.send(header(DATA, 0, 1, 2 ** 32 - 1))],
  ['a frame of no type', /a yamux frame/, ({ decrypted }) => decrypted.send(header(9, 0, 1, 0))],
  [
    'window updates',
    /yamux frames/,
    ({ decrypted }) => decrypted.send(times(5_000, () => header(WINDOW_UPDATE, 0, 99, 1))),
  ],
  ['empty data frames', /yamux frames/, ({ decrypted }) => decrypted.send(times(5_000, () => header(DATA, 0, 99, 0)))],
  [
    'streams that it resets at once',
    /streams and pings/,
    ({ decrypted }) => decrypted.send(times(500, (at) => header(WINDOW_UPDATE, SYN | RST, 2 * at + 1, 0))),
  ],
  [
    'data for no stream',
    /\d bytes at once/,
    ({ decrypted }) =>
      decrypted.send(times(8, () => Buffer.concat([header(DATA, 0, 99, STREAM_WINDOW), Buffer.alloc(STREAM_WINDOW)]))),
  ],
  [
    'lines of multistream-select',
    /no channel/,
    ({ decrypted }) => decrypted.send(Buffer.concat([header(DATA, SYN, 1, 40_000), times(10_000, () => line('ls'))])),
  ],
  [
    'a message of Noise for each byte',
    /encrypted messages/,
    ({ decrypted }) =>
      times(1_001, () => header(DATA, 0, 99, 0)).forEach((byte) => void decrypted.send(Uint8Array.of(byte))),
  ],
]

describe('transport-level limits', () => {
  for (const [name, reason, flood] of FLOODS) {
    it(`ban a registered peer that sends ${name}, with one line in the log`, async (test) => {
      const { dial, refusals, node } = await setUp(test)
      const link = await dial()
      stopClock(test)

      for (let sent = 0; sent < 40 && link.connection.status === 'open'; sent++) {
        flood(link)
        do await nextTurn()
        while (link.decrypted.writableNeedsDrain && link.connection.status === 'open')
      }

      await until('refused', () => refusals().length > 0 && link.connection.status !== 'open')
      assert.equal(refusals().length, 1)
      assert.match(refusals()[0] ?? '', reason)
      assert.equal(node.status()[0]?.connected, false)
    })
  }

  it('do not ban a peer for empty Noise messages, which any relay can inject', async (test) => {
    const { dial, refusals } = await setUp(test)
    const { socket, connection } = await dial()
    socket.send(Buffer.alloc(60_000))
    await until('the end of the connection', () => connection.status !== 'open')
    assert.deepEqual(refusals(), [])
  })

  it('keep no record of unknown peers that use a new peer id each time', async (test) => {
    const { node, listen } = await createHost({})
    test.after(() => node.stop())
    await listen(multiaddr('/ip4/127.0.0.1/tcp/0'))

    const served = Promise.withResolvers<unknown>()
    await node.handle('/hello', served.resolve)

    const { dial, attacker } = await setUp(test)
    await (await dial(node.getMultiaddrs()[0])).connection.newStream('/hello')
    await served.promise
    assert.equal(await node.peerStore.has(attacker.peerId), false)
  })

  it('ban a peer that sends data on a stream that this node has opened', async (test) => {
    const { dial, refusals, node, attacker } = await setUp(test)
    await attacker.handle(getChannelProtocol('duty'), (stream) => void stream.send(Buffer.alloc(100_000)))
    await answerPings(attacker)
    await dial()
    await until('connected', () => node.status()[0]?.connected === true)
    node.forProducer(ONE).send(TWO, 'duty', Uint8Array.of(1))
    await until('refused', () => refusals().some((reason) => /no channel/.test(reason)))
  })

  it('abort a connection whose peer keeps sending and never reads', async (test) => {
    const offences: string[] = []
    const budget = new PeerBudget(({ message }) => offences.push(message))
    const host = await createLibp2p({
      addresses: { listen: ['/ip4/127.0.0.1/tcp/0'] },
      transports: [tcp()],
      connectionEncrypters: [createMeteredNoise(() => budget)],
      streamMuxers: [createBoundedYamux()],
    })
    test.after(() => host.stop())

    const { socket, decrypted } = await (await setUp(test)).dial(host.getMultiaddrs()[0])
    socket.pause()

    const { muxer } = host.getConnections()[0] as unknown as { readonly muxer: { send(bytes: Uint8Array): boolean } }
    while (muxer.send(Buffer.alloc(1 << 20)));
    muxer.send(Buffer.alloc(48 << 20))
    decrypted.send(header(PING, SYN, 0, 7))
    await until('the offence', () => offences.some((reason) => /bytes unread/.test(reason)))
    socket.abort(new Error('over'))
  })

  it('are not reset by a new connection', async (test) => {
    const { dial, refusals } = await setUp(test)
    stopClock(test)

    for (let dials = 0; dials < 3 && refusals().length === 0; dials++) {
      const { connection, decrypted } = await dial()
      decrypted.send(times(120, () => header(PING, SYN, 0, 7)))
      // The answer to this shows that the pings were read.
      await connection.newStream('/unknown').catch(() => undefined)
      connection.abort(new Error('and again'))
    }

    assert.match(refusals().join(), /streams and pings/)
  })

  it('abort an endless protocol negotiation, before or after the handshake', async (test) => {
    const { address, dial } = await setUp(test, { namesMuxer: false })
    await assert.rejects(dial())

    const socket = connect(Number(address.getComponents()[1]?.value), '127.0.0.1').on('error', () => undefined)
    let answered = 0
    socket.on('data', (bytes) => {
      answered += bytes.length
    })
    socket.write(times(10_000, () => line('ls')))
    await new Promise((resolve) => socket.on('close', resolve))
    assert.ok(answered < 5_000, `${answered} bytes`)
  })

  it('do not respond to "ls" with the list of protocols, which would amplify it a hundredfold', async (test) => {
    const { dial } = await setUp(test)
    const { connection, decrypted } = await dial()
    let answered = 0
    decrypted.addEventListener('message', ({ data }) => {
      answered += data.byteLength
    })
    decrypted.send(Buffer.concat([header(DATA, SYN, 101, 512), times(128, () => line('ls'))]))
    // The answer to this shows that the lines were read.
    await connection.newStream('/unknown').catch(() => undefined)
    assert.ok(answered < 512, `${answered} bytes`)
  })

  it('buffer no incomplete frame, and close a stream only after the last piece of its frame', async (test) => {
    const { dial, node, refusals } = await setUp(test)
    const received: number[] = []
    node.forProducer(ONE).onMessage('duty', (_, bytes) => received.push(...bytes))

    const { connection, decrypted } = await dial()
    const stream = await connection.newStream(getChannelProtocol('duty'))
    const envelope = (byte: number) =>
      Buffer.concat([
        encodeFrameHeader(9),
        encodeEnvelopeHeader({ from: TWO, to: ONE, bytes: new Uint8Array() }),
        Uint8Array.of(byte),
      ])
    for (const byte of Buffer.concat([header(DATA, FIN, Number(stream.id), 26), envelope(1)]))
      decrypted.send(Uint8Array.of(byte))
    await until('the first message', () => received.length === 1)
    decrypted.send(envelope(2))
    await until('the second message', () => received.length === 2)
    assert.deepEqual(received, [1, 2])
    assert.deepEqual(refusals(), [])
  })
})
