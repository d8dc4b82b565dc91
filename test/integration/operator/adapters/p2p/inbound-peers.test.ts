import assert from 'node:assert/strict'
import { once } from 'node:events'
import { describe, it, type TestContext } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { RELAY_V2_HOP_CODEC, RELAY_V2_STOP_CODEC } from '@libp2p/circuit-relay-v2'
import { noise } from '@libp2p/noise'
import { tcp } from '@libp2p/tcp'
import { yamux } from '@libp2p/yamux'
import { multiaddr } from '@multiformats/multiaddr'
import { createLibp2p, type Libp2p } from 'libp2p'
import { toProducerId } from '#common/parse.ts'
import { encodeEnvelopeHeader, getChannelProtocol } from '#operator/adapters/p2p/envelopes.ts'
import { encodeFrameHeader } from '#operator/adapters/p2p/frames.ts'
import { privateKeyFromSeed } from '#operator/adapters/p2p/identity.ts'
import { INBOUND_PEER_LIMITS, RELAY_LIMITS } from '#operator/adapters/p2p/limits.ts'
import { sendHello } from '#operator/adapters/p2p/pending-peers.ts'
import type { Connection, Stream } from '#operator/adapters/p2p/types.ts'
import { getPeerSeed, registeredAt } from '#test/support/adapters/peers.ts'
import { until } from '#test/support/adapters/wait.ts'
import { stopClock } from '#test/support/p2p/mock-clock.ts'
import { assertDelivers, createPeerView, startTestNetwork, type TestPeer } from '#test/support/p2p/test-network.ts'
import { answerPings } from '#test/support/p2p/test-nodes.ts'

const SLOW_MS = 60_000
/** Messages of circuit relay v2, with their lengths: a request for a reservation, and consent. */
const RESERVE = Uint8Array.of(2, 8, 0)
const STOP_OK = Uint8Array.of(4, 8, 1, 32, 100)
const OK = '2864'
const PERMISSION_DENIED = '28ca01'
const NO_RESERVATION = '28cc01'

type InboundPeer = { readonly host: Libp2p; readonly connection: Connection; readonly circuits: Stream[] }
type Answer = { readonly status: string; readonly stream?: Stream }
type PeerOptions = { readonly claimedId?: number; readonly isRegistered?: boolean }

/** Connects a host that runs plain libp2p, without the operator's protocols. It accepts every circuit. */
async function inboundPeer(
  t: TestContext,
  home: TestPeer,
  producer: number,
  options: PeerOptions = {},
): Promise<InboundPeer> {
  const { claimedId = producer, isRegistered = true } = options
  if (isRegistered) home.registrations.push(await registeredAt(producer, ''))

  const host = await createLibp2p({
    privateKey: await privateKeyFromSeed(getPeerSeed(producer)),
    transports: [tcp()],
    connectionEncrypters: [noise()],
    streamMuxers: [yamux()],
    connectionMonitor: { enabled: false },
  })
  t.after(() => host.stop())
  await answerPings(host)

  const circuits: Stream[] = []

  const accept = async (stream: Stream): Promise<void> => {
    await once(stream, 'message')
    stream.addEventListener('message', () => {})
    stream.send(STOP_OK)
    circuits.push(stream)
  }

  await host.handle(RELAY_V2_STOP_CODEC, accept, { maxInboundStreams: 64 })

  const address = multiaddr(home.node.addresses()[0])
  const connection = await host.dial(address)
  if (claimedId > 0) await sendHello(connection, toProducerId(claimedId))
  return { host, connection, circuits }
}

/** Connects an inbound peer, and waits for the node's first ping. */
async function connectAdmitted(
  t: TestContext,
  home: TestPeer,
  producer: number,
  options: PeerOptions = {},
): Promise<InboundPeer> {
  const one = await inboundPeer(t, home, producer, options)
  const hasProbeStream = (): boolean =>
    one.connection.streams.filter(({ protocol }) => protocol.includes('ping')).length === 2
  await until('the ping', () => hasProbeStream() || one.connection.status !== 'open', SLOW_MS)
  // On a slow machine, the hello timeout can expire before the node has read the hello.
  if (!hasProbeStream()) return connectAdmitted(t, home, producer, options)
  // The answer to this shows that the answer to the ping has arrived.
  for (let times = 0; times < 2; times++) await one.connection.newStream('/unknown').catch(() => undefined)
  return one
}

/** Sends a request to the relay. Returns the end of its answer in hex, which is the status. */
async function sendRequest(
  { connection }: InboundPeer,
  request: Uint8Array,
  protocol = RELAY_V2_HOP_CODEC,
): Promise<Answer> {
  const stream = await connection.newStream(protocol).catch(() => undefined)
  if (stream?.writeStatus !== 'writable') return { status: '' }
  stream.send(request)

  const [{ data }] = await Promise.race([once(stream, 'message'), once(stream, 'close')])
  const status = Buffer.from(data?.subarray() ?? [])
    .toString('hex')
    .slice(6)
  if (status !== OK) stream.abort(new Error('refused'))
  return { status, stream }
}

/**
 * Encodes a request for a circuit to an inbound peer. With type 0, it is a relay's announcement of one from that peer.
 */
function circuitTo({ host }: InboundPeer, type = 1): Uint8Array {
  const id = host.peerId.toMultihash().bytes
  return Uint8Array.of(id.length + 6, 8, type, 18, id.length + 2, 10, id.length, ...id)
}

const listRefusals = ({ log }: TestPeer): readonly string[] =>
  log.lines.filter((line) => /temporarily banned|exceeding its limits/.test(line))
/** Has the node read that these producers are in its cluster. */
const seat = (home: TestPeer, ...members: readonly number[]): void =>
  home.node.follow(createPeerView(1, home.registrations, [[1, ...members]]))

/** Sends pieces while the stream is open, up to `maxBytes` bytes. Returns how many bytes it has sent. */
async function flood(stream: Stream, piece: Uint8Array, maxBytes: number): Promise<number> {
  let sent = 0

  for (; stream.status === 'open' && sent < maxBytes; await nextTurn()) {
    if (stream.writableNeedsDrain) continue
    stream.send(piece)
    sent += piece.length
  }

  return sent
}

/** Returns both ends of a new circuit. As in a handshake, each end has already sent a message. */
async function circuit(from: InboundPeer, to: InboundPeer): Promise<readonly [Stream, Stream]> {
  const { stream: local = assert.fail('no circuit') } = await sendRequest(from, circuitTo(to))
  const remote = to.circuits.at(-1) ?? assert.fail('no circuit')
  await Promise.all([once(remote, 'message'), local.send(Uint8Array.of(1))])
  await Promise.all([once(local, 'message'), remote.send(Uint8Array.of(1))])
  return [local, remote]
}

describe('an unknown peer', () => {
  it("is disconnected if it sends no hello, claims another node's producer, or sends too many bytes", async (t) => {
    const [home] = await startTestNetwork(t, ['open'], [])
    const member = await connectAdmitted(t, home, 2)
    home.onMessage('duty', () => assert.fail('a message of an unknown peer'))

    const outsiders = await Promise.all(
      [0, 2, 77, 0].map((claimedId, at) => inboundPeer(t, home, 11 + at, { claimedId, isRegistered: false })),
    )
    const [silent, , , flooder] = outsiders as [InboundPeer, InboundPeer, InboundPeer, InboundPeer]
    const stream = await flooder.connection.newStream(getChannelProtocol('duty')).catch(() => undefined)
    // On a slow machine, its hello timeout may have expired already.
    if (stream?.writeStatus === 'writable') stream.send(Buffer.alloc(100_000))
    await until('the end of the loud one', () => flooder.connection.status !== 'open', SLOW_MS)
    assert.equal((await sendRequest(silent, circuitTo(member, 0), RELAY_V2_STOP_CODEC)).status, '', 'it is no relay')
    assert.equal((await sendRequest(silent, circuitTo(member))).status, '')

    await until('the end of all', () => outsiders.every(({ connection }) => connection.status !== 'open'), SLOW_MS)
    assert.equal(member.connection.status, 'open')
    assert.deepEqual(member.circuits, [])
  })
})

describe('Relay', () => {
  it('connects only peers that are connected to it, and limits the requests of each pair', async (t) => {
    const [home] = await startTestNetwork(t, ['open'], [])
    const [a, b, departed] = (await Promise.all([2, 3, 4].map((id) => connectAdmitted(t, home, id)))) as [
      InboundPeer,
      InboundPeer,
      InboundPeer,
    ]
    await departed.host.stop()
    await until('its end', () => home.node.load().connections === 2)
    stopClock(t)
    assert.equal((await sendRequest(a, RESERVE)).status, PERMISSION_DENIED)
    assert.equal((await sendRequest(a, circuitTo(departed))).status, NO_RESERVATION)

    const statuses: string[] = []
    for (let times = 0; times < 6; times++) statuses.push((await sendRequest(a, circuitTo(b))).status)
    assert.deepEqual(statuses, [OK, OK, OK, OK, PERMISSION_DENIED, PERMISSION_DENIED])
    assert.equal(home.node.load().circuits, RELAY_LIMITS.requestsPerPair.burst)

    await b.host.stop()
    await until('the end of the circuits', () => home.node.load().circuits === 0)
  })

  it('lets inbound peers take only a part of the circuits to one peer', async (t) => {
    const [home] = await startTestNetwork(t, ['open'], [])
    const [victim, ...others] = (await Promise.all([2, 3, 4, 5, 6, 7].map((id) => connectAdmitted(t, home, id)))) as [
      InboundPeer,
      ...InboundPeer[],
    ]
    for (const other of others) for (let times = 0; times < 4; times++) await sendRequest(other, circuitTo(victim))
    assert.equal(victim.circuits.length, (RELAY_LIMITS.circuitsPerPeer * 2) / 3)
  })

  for (const [name, bytes, maxBytes, reads] of [
    ['too many bytes', 200 << 10, RELAY_LIMITS.toPeer.bytes.burst, true],
    ['too many small pieces', 600, RELAY_LIMITS.toPeer.pieces.burst * 600, true],
    ['more than its receiver reads', 200 << 10, RELAY_LIMITS.waiting.perCircuit, false],
  ] as const) {
    it(`aborts a circuit between members that carries ${name}, and bans neither peer`, async (t) => {
      const [home] = await startTestNetwork(t, ['open'], [])
      const [a, b] = await Promise.all([connectAdmitted(t, home, 2), connectAdmitted(t, home, 3)])
      seat(home, 2, 3)

      const [local, remote] = await circuit(a, b)
      stopClock(t)
      if (!reads) remote.pause()

      const sent = await flood(local, Buffer.alloc(bytes), 2 * maxBytes)
      await until('the end of the circuit', () => home.node.load().circuits === 0, SLOW_MS)
      assert.ok(sent > maxBytes / 8, `${sent} bytes`)
      assert.equal(a.connection.status, 'open')
      assert.equal(b.connection.status, 'open')
      assert.deepEqual(listRefusals(home), [])
    })
  }
})

describe('inbound peers', () => {
  const { each, guaranteed, shared } = INBOUND_PEER_LIMITS
  const PIECE = Buffer.alloc(32 << 10)

  it('share one budget for relayed traffic, which affects neither a quiet peer nor members', async (t) => {
    const [home, member] = await startTestNetwork(t, ['open', 'hidden'], [[1, 2]])
    const quiet = await connectAdmitted(t, home, 3)
    await assertDelivers(member, home)
    stopClock(t)

    let relayed = 0
    const LOUD = 5

    for (let at = 0; at < LOUD; at++) {
      const flooder = await connectAdmitted(t, home, 4 + at)
      const [local, remote] = await circuit(flooder, quiet)
      remote.addEventListener('message', ({ data }) => {
        relayed += data.byteLength
      })
      await flood(local, PIECE, 2 * each.bytes.burst)
      await until('the end of the loud one', () => flooder.connection.status !== 'open', SLOW_MS)
    }

    assert.ok(
      relayed > each.bytes.burst / 4 && relayed <= shared.bytes.burst + LOUD * guaranteed.bytes.burst,
      `${relayed} bytes`,
    )
    assert.match(listRefusals(home).join(), /bytes from an inbound peer.*bytes from all inbound peers/)

    await assertDelivers(member, home)
    assert.equal(quiet.connection.status, 'open')
    assert.equal(listRefusals(home).length, LOUD)
  })

  it('are disconnected for too many messages, and readmitted as soon as they are known to be members', async (t) => {
    const [home] = await startTestNetwork(t, ['open'], [])
    const early = await connectAdmitted(t, home, 2)
    stopClock(t)

    let received = 0
    home.onMessage('ceremony', () => received++)

    const frame = Buffer.concat([
      encodeFrameHeader(9),
      encodeEnvelopeHeader({ from: toProducerId(2), to: home.self, bytes: PIECE }),
      Uint8Array.of(1),
    ])
    const messages = Buffer.concat(Array.from({ length: each.pieces.burst + 1 }, () => frame))
    ;(await early.connection.newStream(getChannelProtocol('ceremony'))).send(messages)
    await until('its end', () => early.connection.status !== 'open' && received >= each.pieces.burst, SLOW_MS)

    const dial = () => early.host.dial(multiaddr(home.node.addresses()[0]), { force: true })
    const redialed = await dial().catch(() => undefined)
    await until('the end of the next connection', () => redialed?.status !== 'open', SLOW_MS)
    assert.equal(received, each.pieces.burst)

    seat(home, 2)
    ;(await (await dial()).newStream(getChannelProtocol('ceremony'))).send(messages)
    await until('all messages of the member', () => received === 2 * each.pieces.burst + 1, SLOW_MS)
  })

  it('cannot relay a circuit to this node, unlike a wanted peer', async (t) => {
    const [home] = await startTestNetwork(t, ['open'], [])
    const [relay, member] = await Promise.all([connectAdmitted(t, home, 2), connectAdmitted(t, home, 3)])
    seat(home, 3)
    assert.equal((await sendRequest(relay, circuitTo(member, 0), RELAY_V2_STOP_CODEC)).status, '')

    seat(home, 2, 3)
    assert.notEqual((await sendRequest(relay, circuitTo(member, 0), RELAY_V2_STOP_CODEC)).status, '')
  })
})

describe('a producer that floods', () => {
  const FLOODS: Readonly<Record<string, (connection: Connection) => Promise<unknown>>> = {
    streams: async (connection) =>
      (await connection.newStream(getChannelProtocol('pay'))).abort(new Error('and another')),
    'names of protocols': (connection) =>
      connection.newStream(Array.from({ length: 20 }, (_, at) => `/${at}`.padEnd(100, 'x'))),
    'a frame that is too large': async (connection) =>
      (await connection.newStream(getChannelProtocol('pay'))).send(Buffer.alloc(4, 1)),
  }

  for (const [name, flood] of Object.entries(FLOODS)) {
    it(`with ${name} is banned, even as an inbound peer`, async (t) => {
      const [home] = await startTestNetwork(t, ['open'], [])
      const { connection } = await connectAdmitted(t, home, 2)
      stopClock(t)

      const floods = async (): Promise<void> => {
        for (let times = 0; times < 100 && listRefusals(home).length === 0; times++)
          await flood(connection).catch(() => undefined)
      }

      await Promise.all([floods(), floods(), floods(), floods()])
      await until('the end', () => connection.status !== 'open', SLOW_MS)
      assert.equal(listRefusals(home).length, 1)
    })
  }
})
