import { addAbortListener } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { quic } from '@chainsafe/libp2p-quic'
import { SMALL_PACKET, STREAM_WINDOW } from './limits.ts'
import { MAX_STREAMS, negotiatingAtOnce, StreamAnswers } from './muxer.ts'
import { PeerBudget } from './peer-budget.ts'
import { SLICE_BYTES } from './read-turns.ts'
import { beforeData, type Components, type PeerId, type Stream, withMembers } from './types.ts'

/** Bytes that may be on their way on a connection. A node keeps no more. */
const CONNECTION_WINDOW = 4 * STREAM_WINDOW
/**
 * Handshakes at a time, and milliseconds of rest after each. They run outside of the event loop.
 */
const HANDSHAKES = 16
const REST_MS = 200
/** Milliseconds in which a peer must end its side of a stream that this node has ended. */
export const ENDING_MS = 20_000

type Transport = ReturnType<ReturnType<typeof quic>>
type Upgrader = Components['upgrader']
type Socket = Parameters<Upgrader['upgradeInbound']>[0]
type Upgrade = Parameters<Upgrader['upgradeInbound']>[1] & { readonly remotePeer: PeerId }
type Muxers = NonNullable<Upgrade['muxerFactory']>
type Muxer = ReturnType<Muxers['createStreamMuxer']>
type Listening = {
  awaitInboundConnections(): Promise<void>
  readonly state: { readonly listener: { inboundConnection(): Promise<unknown> } }
}

/**
 * Returns libp2p's QUIC, which reads only what the peer's budget allows. `find` returns that of a
 * known peer.
 */
export function boundedQuic(find?: (peerId: string) => PeerBudget | undefined): (components: Components) => Transport {
  const make = quic({
    ...{ maxConcurrentStreamLimit: MAX_STREAMS, maxStreamData: STREAM_WINDOW, maxConnectionData: CONNECTION_WINDOW },
    ...{ maxIdleTimeout: 20_000, keepAliveInterval: 12_000, shutdownTimeout: 100 },
  })
  const metered = (upgrader: Upgrader): Upgrader => {
    const meteredBy = (socket: Socket, options: Upgrade) => {
      const muxers = options.muxerFactory as Muxers
      const create: Muxers['createStreamMuxer'] = (connection) => {
        const budget = find?.(options.remotePeer.toString()) ?? new PeerBudget()
        changeNativeStreams(muxers, (stream) => endingInTime(readingInTurns(stream, budget), socket))
        return meteredMuxer(muxers.createStreamMuxer(connection), socket, budget)
      }
      return { ...options, muxerFactory: { protocol: muxers.protocol, createStreamMuxer: create } }
    }
    return withMembers(upgrader, {
      upgradeInbound: (socket: Socket, options: Upgrade) => upgrader.upgradeInbound(socket, meteredBy(socket, options)),
      upgradeOutbound: (socket: Socket, options: Upgrade) => upgrader.upgradeOutbound(socket, meteredBy(socket, options)),
    })
  }
  return (components) => {
    const transport = make(components)
    const [dial, createListener] = [transport.dial.bind(transport), transport.createListener.bind(transport)]
    transport.dial = (address, options) => dial(address, { ...options, upgrader: metered(options.upgrader) })
    transport.createListener = (options) => acceptingSeveral(createListener({ ...options, upgrader: metered(options.upgrader) }))
    return transport
  }
}

/** Lets a listener accept several handshakes at a time. Otherwise a silent one holds up all. */
function acceptingSeveral<L extends object>(listener: L): L {
  const listening = listener as Listening
  const accept = listening.awaitInboundConnections.bind(listener)
  listening.awaitInboundConnections = async () => {
    const server = listening.state.listener
    const next = server.inboundConnection.bind(server)
    let first = HANDSHAKES
    server.inboundConnection = () => (first-- > 0 ? next() : sleep(REST_MS, undefined, { ref: false }).then(next))
    await Promise.all(Array.from({ length: HANDSHAKES }, accept))
  }
  return listener
}

/** A stream of the library's native code. */
type Native = { read(bytes: number): Promise<Uint8Array | null> } & Record<'resetWrite' | 'stopRead', () => Promise<void>>
type Opening = Record<'inboundStream' | 'outboundStream', () => Promise<Native>>

/** Has `change` see each native stream of a connection before the library uses it. */
function changeNativeStreams(muxers: Muxers, change: (stream: Native) => Native): void {
  const { connection } = (muxers as Muxers & { readonly init: { readonly connection: Opening } }).init
  for (const name of ['inboundStream', 'outboundStream'] as const) {
    const open = connection[name].bind(connection)
    connection[name] = async () => change(await open())
  }
}

/**
 * Fetches a burst of messages in large pieces, and hands it over in the peer's turns. The library
 * asks its thread for 4 KiB at a time, and on a busy machine each answer takes milliseconds.
 */
function readingInTurns(stream: Native, budget: PeerBudget): Native {
  const read = stream.read.bind(stream)
  let last = 0
  let rest: Uint8Array | null = null
  stream.read = async (bytes) => {
    if (rest === null) {
      rest = await read(Math.min(STREAM_WINDOW, Math.max(bytes, 4 * last)))
      if (rest === null) return null
      last = rest.byteLength
    }
    await new Promise<void>((resolve) => budget.inTurn(resolve))
    const slice = rest.subarray(0, SLICE_BYTES)
    rest = rest.byteLength > SLICE_BYTES ? rest.subarray(SLICE_BYTES) : null
    return slice
  }
  return stream
}

/**
 * Ends the connection if a stream does not end. The library ends a stream only after its last read
 * and write. So a peer that sends and reads nothing could keep each stream in memory for ever.
 */
function endingInTime(stream: Native, socket: Socket): Native {
  for (const name of ['resetWrite', 'stopRead'] as const) {
    const end = stream[name].bind(stream)
    stream[name] = () => {
      const late = setTimeout(() => socket.abort(new Error('the peer does not end a stream')), ENDING_MS).unref()
      return end().finally(() => clearTimeout(late))
    }
  }
  return stream
}

/**
 * Lets the wait for a new stream end with its signal. The library waits until the peer allows
 * another stream, which a liar never does. At most `MAX_STREAMS` wait.
 */
function heedingSignals(create: Muxer['createStream']): Muxer['createStream'] {
  let waiting = 0
  return async (options) => {
    if (waiting >= MAX_STREAMS) throw new Error('the peer allows no more streams')
    waiting++
    const made = Promise.resolve(create(options)).finally(() => waiting--)
    const late = Promise.withResolvers<never>()
    const listening =
      options?.signal &&
      addAbortListener(options.signal, () => {
        late.reject(new Error('the peer has allowed no stream in time'))
        made.then((stream) => stream.abort(new Error('too late'))).catch(() => undefined)
      })
    try {
      return await Promise.race([made, late.promise])
    } finally {
      listening?.[Symbol.dispose]()
    }
  }
}

function meteredMuxer(muxer: Muxer, socket: Socket, budget: PeerBudget): Muxer {
  const answers = new StreamAnswers()
  const meter = (stream: Stream): Stream => {
    beforeData(stream, (bytes) => {
      budget.guard(socket, () => {
        budget.spend('bytes', bytes)
        if (bytes < SMALL_PACKET) budget.spend('packets')
        answers.count(stream, bytes)
      })
      return socket.status === 'open'
    })
    // The library takes a reset for the end of the data, and would keep the stream open.
    stream.addEventListener('end', () => setImmediate(() => stream.abort(new Error('the peer has ended the stream'))))
    return stream
  }
  const create = heedingSignals(muxer.createStream.bind(muxer))
  muxer.createStream = async (options) => meter(await create(options))
  muxer.addEventListener('stream', ({ detail }) => {
    meter(negotiatingAtOnce(detail))
    budget.guard(socket, () => budget.spend('requests'))
  })
  return muxer
}
