// Runs the handlers of the peer network on hosts without its rate limits. Those would keep most inputs from the decoders.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect } from 'node:net'
import { noise as encryption } from '@libp2p/noise'
import { tcp } from '@libp2p/tcp'
import { yamux } from '@libp2p/yamux'
import { multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import { toSlot } from '#common/parse.ts'
import { DIAL_BACK, DialBack } from '#operator/adapters/p2p/dial-back.ts'
import { CHALLENGE, HEARTBEAT, Heartbeats, serveHeartbeats } from '#operator/adapters/p2p/heartbeats.ts'
import { parsePeerAddress, privateKeyFromSeed } from '#operator/adapters/p2p/identity.ts'
import type { Encrypter } from '#operator/adapters/p2p/patches/noise.ts'
import { PeerBudget } from '#operator/adapters/p2p/peer-budget.ts'
import { PORT_CHECK, requestDial, servePortChecks } from '#operator/adapters/p2p/port-check.ts'
import type { Connection, Stream } from '#operator/adapters/p2p/types.ts'
import { derivePeerId, getPeerSeed, registeredAt } from '../support/adapters/peers.ts'
import { listen, waitForClose } from './resources.ts'
import { type After, type Noise, type Target, toVerdict } from './target.ts'

const HOST = '127.0.0.1'
const at = (port: number) => multiaddr(`/ip4/${HOST}/tcp/${port}`)
/** What both sides of a port check say first (multistream-select). */
const GREETING = Buffer.from(
  ['/multistream/1.0.0', PORT_CHECK].map((line) => `${String.fromCharCode(line.length + 1)}${line}\n`).join(''),
)
const SLOT = toSlot(300)
const SINCE = 111

async function startHost(after: After, encrypter?: () => Encrypter) {
  const host = await createLibp2p({
    addresses: { listen: [String(at(0))] },
    transports: [tcp()],
    streamMuxers: [yamux()],
    connectionEncrypters: [encrypter ?? encryption()],
    connectionManager: { inboundConnectionThreshold: 2 ** 20, maxIncomingPendingConnections: 2 ** 20 },
  })
  after(() => host.stop())
  return host
}

/** Mutates one of the four messages between a node, its peer and its doppelganger. */
const heartbeats = (name: string, protocol: string, sender: Stream['direction']): Target => ({
  name,
  async open(after) {
    const local = await startHost(after)
    const remote = await startHost(after)
    const owner = { key: await privateKeyFromSeed(getPeerSeed(1)), network: 'test' }
    const node = new Heartbeats({ ...owner, since: 0 })
    const doppelganger = new Heartbeats({ ...owner, since: SINCE })
    let present: { readonly noise: Noise; hasArrived: boolean }
    let captured: Buffer | undefined

    const tap = (stream: Stream): Stream => {
      const attempt = present
      if (stream.protocol !== protocol) return stream

      if (stream.direction !== sender) {
        stream.addEventListener('message', () => (attempt.hasArrived = true))
        return stream
      }

      const send = stream.send.bind(stream)

      stream.send = (honest) => {
        const bytes = attempt.noise.bytes(honest.subarray())
        // The receiver would wait for the rest until its time is over.
        if (bytes.length < honest.byteLength) setTimeout(() => stream.abort(new Error('no more bytes')), 2)
        return send(bytes)
      }

      return stream
    }

    const tapped = (connection: Connection) =>
      ({ newStream: (...args) => connection.newStream(...args).then(tap) }) as Connection
    await local.handle(CHALLENGE, (stream) =>
      doppelganger.prove(tap(stream)).catch((error: Error) => stream.abort(error)),
    )
    await remote.handle(HEARTBEAT, (stream, from) => {
      // A peer keeps a false heartbeat too. So each attempt begins with the honest one.
      const peer = { heartbeat: captured, connections: [tapped(from)], budget: new PeerBudget(undefined, () => {}) }
      stream.addEventListener('close', () => (captured ??= peer.heartbeat))
      return serveHeartbeats(tap(stream), from, peer).catch((error: Error) => stream.abort(error))
    })

    const connection = await local.dial(remote.getMultiaddrs())

    return async (noise) => {
      present = { noise, hasArrived: false }

      const { slot, doppelgangerSince } = await node.query([tapped(connection)], AbortSignal.timeout(10_000), SLOT)
      // Each attempt has a stream of its own, because `tap` belongs to one attempt.
      for (const stream of connection.streams)
        if (stream.protocol === HEARTBEAT) stream.abort(new Error('the attempt is over'))
      assert.ok(
        [-1, SLOT].includes(slot) && [undefined, SINCE].includes(doppelgangerSince),
        `a forgery counts: ${slot}, ${doppelgangerSince}`,
      )
      if (!present.hasArrived) return 'lost'
      return slot === SLOT && doppelgangerSince === SINCE ? 'read' : 'refused'
    }
  },
})

const dialBackRequests: Target = {
  name: 'dial-back: requests',
  async open(after) {
    const local = await startHost(after)
    const remote = await startHost(after)
    const requester = { peerId: String(local.peerId), producers: [], endpoints: local.getMultiaddrs() }
    let answered = Promise.withResolvers<unknown>()
    await remote.handle(DIAL_BACK, (stream) => {
      answered.resolve(
        new DialBack().serve(stream, requester, requester.endpoints).catch((error: Error) => stream.abort(error)),
      )
    })

    const connection = await local.dial(remote.getMultiaddrs())

    return async (noise) => {
      answered = Promise.withResolvers()

      const stream = await connection.newStream(DIAL_BACK)
      // An honest request has no bytes. An attacker sends an address, hoping that the node dials it.
      if (noise.random !== undefined) stream.send(noise.bytes(at(9).bytes))

      const [{ data }] = await Promise.race([once(stream, 'message'), once(stream, 'close')])
      const answer: readonly number[] = [...(data?.subarray() ?? [])]
      stream.abort(new Error('answered'))
      await answered.promise
      assert.match(answer.join(), /^[01]?$/)
      return answer[0] === 1 ? 'read' : 'refused'
    }
  },
}

const dialBackAnswers: Target = {
  name: 'dial-back: answers',
  async open(after) {
    const local = await startHost(after)
    const remote = await startHost(after)
    let answer: Buffer
    await remote.handle(DIAL_BACK, (stream) => void stream.send(answer))

    const connection = await local.dial(remote.getMultiaddrs())

    return async (noise) => {
      answer = noise.bytes(Uint8Array.of(1))

      const dialBack = new DialBack()
      for (const now of [0, 60_000]) await dialBack.poll([{ direct: connection }], now)
      if (dialBack.reached([]) === undefined) return 'lost'
      assert.deepEqual(dialBack.reached([]), { by: answer[0] === 1 ? 1 : 0, of: 1 })
      return answer[0] === 1 ? 'read' : 'refused'
    }
  },
}

const portCheckRequests: Target = {
  name: 'port check: requests',
  async open(after) {
    const listener = await listen(after, (socket) => socket.destroy())
    let mayDial = false
    let hasArrived = false
    // Each request gets a new encrypter, because one makes few dials.
    const fresh = () => servePortChecks(() => (mayDial ? [at(0)] : []))()
    const node = await startHost(after, () => ({
      ...fresh(),
      secureInbound(stream, options) {
        stream.addEventListener('message', () => (hasArrived = true))
        return fresh().secureInbound(stream, options)
      },
    }))

    return async (noise) => {
      const request = noise.bytes(Uint8Array.of(listener >> 8, listener))
      // Other ports of this machine may belong to other tests. The node has no address of their kind then.
      mayDial = request.length >= 2 && [0, listener].includes(request.readUInt16BE())
      hasArrived = false

      let received = ''
      const socket = connect(Number(node.getMultiaddrs()[0]?.getComponents()[1]?.value), HOST).setEncoding('latin1')
      socket.write(GREETING)
      socket.on('data', (text: string) => {
        received += text
        if (received.length === GREETING.length) socket.write(request)
        else if (received.length > GREETING.length) socket.end(request)
      })
      await waitForClose(socket)

      const answer = received.slice(GREETING.length)
      assert.ok(answer === '' || (mayDial && answer === HOST), `the node answers ${answer}`)
      if (!hasArrived) return 'lost'
      return answer === HOST ? 'read' : 'refused'
    }
  },
}

const portCheckAnswers: Target = {
  name: 'port check: answers',
  async open(after) {
    let answer = Buffer.alloc(0) as Buffer
    let isAsked = false
    const port = await listen(after, (socket) => {
      socket.once('data', () => socket.once('data', () => (isAsked = socket.write(answer))).write(GREETING))
    })

    return async (noise) => {
      answer = noise.bytes(Buffer.from(noise.random?.pick([HOST, '2001:db8::7', 'fe80::1%eth0']) ?? HOST))
      isAsked = false

      const seen = await requestDial(at(port), at(9))
      if (seen === undefined) return isAsked ? 'refused' : 'lost'
      // The doctor prints this text.
      assert.match(seen, /^[\da-f:.]{2,45}$/i)
      return 'read'
    }
  },
}

const addresses: Target = {
  name: 'registered addresses',
  async open() {
    const endpoints = ['/ip4/203.0.113.7/tcp/9000', '/ip6/2001:db8::7/tcp/9000', '/dns4/node.example/tcp/9000']
    const own = await registeredAt(1)
    const other = await registeredAt(2)
    const samples = [...(await Promise.all(endpoints.map((endpoint) => registeredAt(1, endpoint)))), other]
    const peerId = await derivePeerId(getPeerSeed(1))

    return async (noise) => {
      const text = String(noise.bytes(Buffer.from((noise.random?.pick(samples) ?? own).address)))

      try {
        assert.equal(parsePeerAddress(text, own.operator).peerId, peerId)
        return 'read'
      } catch (error) {
        return toVerdict(error)
      }
    }
  },
}

export const PEERS: readonly Target[] = [
  heartbeats('heartbeats: requests', HEARTBEAT, 'outbound'),
  heartbeats('heartbeats: answers', HEARTBEAT, 'inbound'),
  heartbeats('challenges: requests', CHALLENGE, 'outbound'),
  heartbeats('challenges: answers', CHALLENGE, 'inbound'),
  dialBackRequests,
  dialBackAnswers,
  portCheckRequests,
  portCheckAnswers,
  addresses,
]
