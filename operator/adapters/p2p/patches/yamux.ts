import { yamux } from '@libp2p/yamux'
import { CHANNELS } from '#operator/ports/peers.ts'
import { HEARTBEAT } from '../heartbeats.ts'
import { RELAY_LIMITS, STREAM_WINDOW } from '../limits.ts'
import { FloodError, type PeerBudget } from '../peer-budget.ts'
import type { Stream } from '../types.ts'
import { getBudget } from './noise.ts'
import { override, requireMethod } from './override.ts'
import { isCircuit } from './relay.ts'

// Bytes of a yamux header: version (0), type, flags (2), stream (4), length (4), big-endian.
const HEADER_BYTES = 12
const DATA = 0
const GO_AWAY = 3
const SYN = 1
const ACK = 2

/** The limit for concurrent streams of a connection, in each direction. */
const MAX_STREAMS = 64
/**
 * How many bytes a peer may send on a stream that has no protocol yet, or that this node has opened. The library would
 * buffer megabytes there, or respond to each line of multistream-select.
 */
const MAX_RESPONSE_BYTES = 512
/** The limit for what this node writes on an inbound stream to negotiate its protocol. */
const NEGOTIATION = { lines: 8, bytes: 128 }
/** How many bytes may be buffered for a peer that does not read: one window for each channel and circuit. */
const MAX_UNREAD_BYTES = (CHANNELS.length + RELAY_LIMITS.circuitsPerPeer) * STREAM_WINDOW

type Factory = ReturnType<ReturnType<typeof yamux>>
type Decrypted = Parameters<Factory['createStreamMuxer']>[0]
type Muxer = ReturnType<Factory['createStreamMuxer']> & {
  onData(bytes: { subarray(): Uint8Array }): void
  onRemoteStream(stream: Stream): void
}

/** Returns libp2p's yamux, with each frame charged to the peer's budget. Requires `createMeteredNoise`. */
export function createBoundedYamux(): () => Factory {
  return () => {
    const inner = yamux({
      // `Link` pings each connection anyway.
      enableKeepAlive: false,
      maxInboundStreams: MAX_STREAMS,
      maxOutboundStreams: MAX_STREAMS,
      streamOptions: { maxStreamWindowSize: STREAM_WINDOW },
    })()
    return {
      protocol: inner.protocol,
      createStreamMuxer(connection) {
        const muxer = inner.createStreamMuxer(connection) as Muxer
        const budget = getBudget(connection)
        const frames = new FrameValidator({ connection, muxer, budget })
        override<Muxer['onData']>(
          muxer,
          'onData',
          () => (bytes) => budget.guard(connection, () => frames.read(bytes.subarray())),
        )
        override<Muxer['onRemoteStream']>(
          muxer,
          'onRemoteStream',
          (onStream) => (stream) => onStream(limitNegotiation(stream)),
        )
        ignoreFailedGoAway(muxer)
        return muxer
      },
    }
  }
}

/**
 * Keeps `connection.abort` from throwing. The library says goodbye to the peer with a "go away" frame, and throws if
 * the socket has already ended. The muxer does not know of that end if it came during the handshake.
 */
function ignoreFailedGoAway(muxer: Muxer): void {
  override<(reason: number) => void>(muxer, 'sendGoAway', (send) => (reason) => {
    try {
      send(reason)
    } catch {
      // The connection is ending anyway, and the peer learns that from its socket.
    }
  })
}

/**
 * Validates each frame header before the library sees it. Data is forwarded as it arrives, repackaged into smaller
 * frames, so an incomplete frame takes no memory. The library would buffer up to 4 GiB of one.
 */
class FrameValidator {
  readonly #connection: Decrypted
  readonly #muxer: Muxer
  readonly #budget: PeerBudget
  readonly #forward: Muxer['onData']
  readonly #responses = new ResponseCounter()
  readonly #header = Buffer.alloc(HEADER_BYTES)
  #filled = 0
  /** How many data bytes of the current frame have not arrived yet. */
  #remainingData = 0

  constructor({
    connection,
    muxer,
    budget,
  }: { readonly connection: Decrypted; readonly muxer: Muxer; readonly budget: PeerBudget }) {
    this.#connection = connection
    this.#muxer = muxer
    this.#budget = budget
    this.#forward = requireMethod(muxer, 'onData')
  }

  /** @throws FloodError */
  read(chunk: Uint8Array): void {
    if (this.#connection.writeBufferLength > MAX_UNREAD_BYTES) {
      throw new FloodError('NOT_READING', `the peer has left more than ${MAX_UNREAD_BYTES} bytes unread`)
    }

    for (let offset = 0; offset < chunk.byteLength && this.#connection.status === 'open'; ) {
      const isHeader = this.#filled < HEADER_BYTES
      const piece = chunk.subarray(offset, offset + (isHeader ? HEADER_BYTES - this.#filled : this.#remainingData))
      offset += piece.byteLength
      if (isHeader) this.#onHeader(piece)
      else this.#onData(piece)
    }
  }

  #onHeader(piece: Uint8Array): void {
    const header = this.#header
    header.set(piece, this.#filled)
    this.#filled += piece.byteLength
    if (this.#filled < HEADER_BYTES) return

    const version = header.readUInt8(0)
    const type = header.readUInt8(1)
    const flags = header.readUInt16BE(2)
    const length = header.readUInt32BE(8)

    if (version !== 0 || type > GO_AWAY || (type === DATA && length > STREAM_WINDOW)) {
      throw new FloodError(
        'BAD_FRAME',
        `expected a yamux frame of at most ${STREAM_WINDOW} bytes, got the header ${header.toString('hex')}`,
      )
    }

    this.#budget.spend('frames')
    // SYN opens a stream or requests a pong. Both need a response.
    if ((flags & SYN) !== 0) this.#budget.spend('requests')
    this.#remainingData = type === DATA ? length : 0
    if (this.#remainingData > 0) return
    this.#filled = 0
    this.#forward(Buffer.from(header))
  }

  #onData(piece: Uint8Array): void {
    this.#remainingData -= piece.byteLength

    const header = Buffer.from(this.#header)
    const flags = header.readUInt16BE(2)
    // SYN and ACK belong on the first piece of a split frame, FIN and RST on the last.
    header.writeUInt16BE(this.#remainingData > 0 ? flags & (SYN | ACK) : flags, 2)
    header.writeUInt32BE(piece.byteLength, 8)
    this.#header.writeUInt16BE(flags & ~(SYN | ACK), 2)
    if (this.#remainingData === 0) this.#filled = 0
    this.#forward(header)
    this.#forward(piece)

    const id = String(header.readUInt32BE(4))
    const stream = this.#muxer.streams.find((stream) => stream.id === id)
    if (stream !== undefined) this.#responses.count(stream, piece.byteLength)
  }
}

/**
 * Lets protocol negotiation on an inbound stream finish without waiting for its response to be flushed. Otherwise the
 * peer's first message could arrive earlier, and count as part of the negotiation. Also aborts a long negotiation: the
 * library would respond to each 4-byte "ls" with the names of all protocols.
 */
function limitNegotiation(stream: Stream): Stream {
  let lines = 0
  let bytes = 0
  override<Stream['send']>(stream, 'send', (send) => (data) => {
    if (stream.protocol !== '') return send(data)
    lines++
    bytes += data.byteLength
    if (lines > NEGOTIATION.lines || bytes > NEGOTIATION.bytes)
      throw new Error('the peer sent too much without agreeing on a protocol')
    send(data)
    return true
  })
  return stream
}

/**
 * Enforces `MAX_RESPONSE_BYTES`. Circuits, and inbound streams that have a protocol, have their own limits. So has the
 * stream of heartbeats, whose `RecordReader` accepts one response for each request.
 */
class ResponseCounter {
  readonly #bytes = new WeakMap<Stream, number>()

  /** @throws FloodError */
  count(stream: Stream, byteCount: number): void {
    if (isCircuit(stream) || stream.protocol === HEARTBEAT) return
    if (stream.direction === 'inbound' && stream.protocol !== '') return

    const bytes = (this.#bytes.get(stream) ?? 0) + byteCount
    if (bytes > MAX_RESPONSE_BYTES)
      throw new FloodError(
        'TOO_MANY_BYTES',
        `the peer sent more than ${MAX_RESPONSE_BYTES} bytes on a stream that is no channel`,
      )
    this.#bytes.set(stream, bytes)
  }
}
