import assert from 'node:assert/strict'
import { once } from 'node:events'
import { describe, it, type TestContext } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { quic } from '@chainsafe/libp2p-quic'
import { RELAY_V2_HOP_CODEC, RELAY_V2_STOP_CODEC } from '@libp2p/circuit-relay-v2'
import { noise } from '@libp2p/noise'
import { tcp } from '@libp2p/tcp'
import { yamux } from '@libp2p/yamux'
import { multiaddr } from '@multiformats/multiaddr'
import { createLibp2p, type Libp2p } from 'libp2p'
import { toProducerId } from '../../../../../ethereum/core/parse.ts'
import { protocolOf } from '../../../../../operator/adapters/p2p/envelopes.ts'
import { quicOf } from '../../../../../operator/adapters/p2p/host.ts'
import { privateKeyFromSeed } from '../../../../../operator/adapters/p2p/identity.ts'
import { RELAY_LIMITS } from '../../../../../operator/adapters/p2p/limits.ts'
import { sayHello } from '../../../../../operator/adapters/p2p/lobby.ts'
import type { Connection, Stream } from '../../../../../operator/adapters/p2p/types.ts'
import { registeredAt, seedOf } from '../../../../support/adapters/peers.ts'
import { until } from '../../../../support/adapters/wait.ts'
import { answerPings } from './test-nodes.ts'
import { type Home, town } from './town.ts'

const SLOW_MS = 60_000
/** Messages of circuit relay v2, with their lengths: a request for a reservation, and consent. */
const RESERVE = Uint8Array.of(2, 8, 0)
const STOP_OK = Uint8Array.of(4, 8, 1, 32, 100)
const [OK, PERMISSION_DENIED, NO_RESERVATION] = ['2864', '28ca01', '28cc01']

type Guest = { readonly host: Libp2p; readonly connection: Connection; readonly circuits: Stream[] }
type Answer = { readonly status: string; readonly stream?: Stream }
type Choices = { readonly by?: 'quic' | 'tcp'; readonly says?: number; readonly isRegistered?: boolean }

/** Connects a host that speaks libp2p, and none of the operator's rules. It accepts every circuit. */
async function guest(t: TestContext, home: Home, producer: number, choices: Choices = {}): Promise<Guest> {
  const { by = 'tcp', says = producer, isRegistered = true } = choices
  if (isRegistered) home.cards.push(await registeredAt(producer, ''))
  const host = await createLibp2p({
    ...{ privateKey: await privateKeyFromSeed(seedOf(producer)), transports: by === 'tcp' ? [tcp()] : [quic({ shutdownTimeout: 10 })] },
    ...{ connectionEncrypters: [noise()], streamMuxers: [yamux()], connectionMonitor: { enabled: false } },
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
  const connection = await host.dial(by === 'tcp' ? address : quicOf(address))
  if (says > 0) await sayHello(connection, toProducerId(says))
  return { host, connection, circuits }
}

/** Connects a guest, and waits until the node has asked it for a sign of life. */
async function welcome(t: TestContext, home: Home, producer: number, choices: Choices = {}): Promise<Guest> {
  const one = await guest(t, home, producer, choices)
  await until('the ping', () => one.connection.streams.filter(({ protocol }) => protocol.includes('ping')).length === 2, SLOW_MS)
  // The answer to this shows that the answer to the ping has arrived.
  for (let times = 0; times < 2; times++) await one.connection.newStream('/unknown').catch(() => undefined)
  return one
}

/** Sends a request to the relay. Returns the end of its answer in hex, which is the status. */
async function ask({ connection }: Guest, request: Uint8Array, protocol = RELAY_V2_HOP_CODEC): Promise<Answer> {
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

/** Returns a request for a circuit to a guest. With type 0 a relay announces one from it. */
function circuitTo({ host }: Guest, type = 1): Uint8Array {
  const id = host.peerId.toMultihash().bytes
  return Uint8Array.of(id.length + 6, 8, type, 18, id.length + 2, 10, id.length, ...id)
}

/** No budget grows any more. So the speed of the machine does not matter. */
const stopClock = (t: TestContext): void => t.mock.timers.enable({ apis: ['Date'], now: Date.now() })
const refusalsOf = ({ log }: Home): readonly string[] => log.lines.filter((line) => line.startsWith('peer refused'))

describe('a stranger', { concurrency: true }, () => {
  for (const by of ['tcp', 'quic'] as const) {
    it(`gets nothing by ${by}: not in silence, not in another’s name, and not with many bytes`, async (t) => {
      const [home] = await town(t, ['open'], [])
      const member = await welcome(t, home, 2)
      home.onMessage('duty', () => assert.fail('a message of a stranger'))
      const strangers = await Promise.all([0, 2, 77, 0].map((says, at) => guest(t, home, 11 + at, { by, says, isRegistered: false })))
      const [silent, , , loud] = strangers as [Guest, Guest, Guest, Guest]
      const stream = await loud.connection.newStream(protocolOf('duty'))
      stream.send(Buffer.alloc(100_000))
      await until('the end of the loud one', () => loud.connection.status !== 'open', SLOW_MS)
      assert.equal((await ask(silent, circuitTo(member, 0), RELAY_V2_STOP_CODEC)).status, '', 'it is no relay')
      assert.equal((await ask(silent, circuitTo(member))).status, '')
      await until('the end of all', () => strangers.every(({ connection }) => connection.status !== 'open'), SLOW_MS)
      assert.deepEqual([member.connection.status, member.circuits], ['open', []])
    })
  }
})

describe('a relay', () => {
  it('joins only peers that are connected, and no pair without end', async (t) => {
    const [home] = await town(t, ['open'], [])
    const [a, b, gone] = (await Promise.all([2, 3, 4].map((id) => welcome(t, home, id)))) as [Guest, Guest, Guest]
    await gone.host.stop()
    await until('its end', () => home.node.load().connections === 2)
    stopClock(t)
    assert.equal((await ask(a, RESERVE)).status, PERMISSION_DENIED)
    assert.equal((await ask(a, circuitTo(gone))).status, NO_RESERVATION)
    const statuses: string[] = []
    for (let times = 0; times < 6; times++) statuses.push((await ask(a, circuitTo(b))).status)
    assert.deepEqual(statuses, [OK, OK, OK, OK, PERMISSION_DENIED, PERMISSION_DENIED])
    assert.equal(home.node.load().circuits, RELAY_LIMITS.requestsOfPair.burst)
    await b.host.stop()
    await until('the end of the circuits', () => home.node.load().circuits === 0)
  })

  it('lets guests take only a part of the circuits to one peer', async (t) => {
    const [home] = await town(t, ['open'], [])
    const [victim, ...others] = (await Promise.all([2, 3, 4, 5, 6, 7].map((id) => welcome(t, home, id)))) as [Guest, ...Guest[]]
    for (const other of others) for (let times = 0; times < 4; times++) await ask(other, circuitTo(victim))
    assert.equal(victim.circuits.length, (RELAY_LIMITS.circuitsOfPeer * 2) / 3)
  })

  for (const [name, bytes, most, reads] of [
    ['too many bytes', 200 << 10, RELAY_LIMITS.ofCircuit.bytes.burst, true],
    ['too many small pieces', 600, RELAY_LIMITS.ofCircuit.pieces.burst * RELAY_LIMITS.smallPiece, true],
    ['more than its receiver reads', 200 << 10, RELAY_LIMITS.waitingOfCircuit, false],
  ] as const) {
    it(`ends a circuit that carries ${name}, and keeps both peers`, async (t) => {
      const [home] = await town(t, ['open'], [])
      const [a, b] = await Promise.all([welcome(t, home, 2), welcome(t, home, 3)])
      const { stream = assert.fail('no circuit') } = await ask(a, circuitTo(b))
      const [far = assert.fail('no circuit')] = b.circuits
      stopClock(t)
      // As in a handshake, both ends say a word first.
      for (const [from, to] of [
        [stream, far],
        [far, stream],
      ] as const)
        await Promise.all([once(to, 'message'), from.send(Uint8Array.of(1))])
      if (!reads) far.pause()
      let sent = 0
      for (; stream.status === 'open' && sent < 2 * most; await nextTurn()) {
        if (stream.writableNeedsDrain) continue
        stream.send(Buffer.alloc(bytes))
        sent += bytes
      }
      await until('the end of the circuit', () => home.node.load().circuits === 0, SLOW_MS)
      assert.ok(sent > most / 8, `${sent} bytes`)
      assert.deepEqual([a.connection.status, b.connection.status, refusalsOf(home)], ['open', 'open', []])
    })
  }
})

describe('a producer that floods by QUIC', () => {
  const FLOODS: Readonly<Record<string, (connection: Connection) => Promise<unknown>>> = {
    streams: async (connection) => (await connection.newStream(protocolOf('pay'))).abort(new Error('and another')),
    'names of protocols': (connection) => connection.newStream(Array.from({ length: 20 }, (_, at) => `/${at}`.padEnd(100, 'x'))),
    'a frame that is too large': async (connection) => (await connection.newStream(protocolOf('pay'))).send(Buffer.alloc(4, 1)),
  }
  for (const [name, flood] of Object.entries(FLOODS)) {
    it(`with ${name} is refused, also as a guest`, async (t) => {
      const [home] = await town(t, ['open'], [])
      const { connection } = await welcome(t, home, 2, { by: 'quic' })
      stopClock(t)
      const floods = async (): Promise<void> => {
        for (let times = 0; times < 100 && refusalsOf(home).length === 0; times++) await flood(connection).catch(() => undefined)
      }
      await Promise.all([floods(), floods(), floods(), floods()])
      await until('the end', () => connection.status !== 'open', SLOW_MS)
      assert.equal(refusalsOf(home).length, 1)
    })
  }
})
