import type { Connection, Stream } from './types.ts'

/** Each side opens one stream of this protocol. Each byte on it is a ping or a pong. */
export const PING = '/open-pools/ping/1'
const PING_BYTE = 0
const PONG_BYTE = 1

/** Milliseconds between two calls of `tick`. */
export const TICK_MS = 250
/**
 * - busy: the ping interval while messages are being sent, if there is another connection to switch to
 * - watched: the silence after which a connection is pinged if it is watched, or if a message was sent on it
 * - idle: the same for any other connection. libp2p closes a socket that is silent for two minutes.
 */
const PING_INTERVAL_MS = { busy: 1_000, watched: 5_000, idle: 45_000 }
/** A connection is slow if a ping takes longer. A circuit over two intercontinental lines takes 600 ms. */
export const SLOW_MS = 1_000
/** If a pong is this late, the connection counts as unhealthy, and another one is preferred. */
const LATE_MS = 1_500
/**
 * A connection is dead if a pong is `SILENT_MS` late and nothing else has arrived either, or if it is `UNANSWERED_MS`
 * late.
 */
const SILENT_MS = 5_000
const UNANSWERED_MS = 20_000

/**
 * Monitors one connection with pings. Timeouts are counted in ticks, so that a stall of this process closes no
 * connection.
 */
export class Link {
  readonly connection: Connection
  /** Milliseconds since the first pong. Undefined before it, while the other side may still reject the connection. */
  readyMs: number | undefined
  /** The smoothed round-trip time in milliseconds. */
  delayMs = 0
  /**
   * Whether any pong after the first was slow. It is never reset: a malicious relay may delay votes and let most pings
   * pass.
   */
  wasSlow = false
  #pingSentAt = 0
  #stream: Stream | undefined
  #hasReceivedPing = false
  #hasSent = false
  /** Milliseconds since the last ping was sent, and since anything was received. */
  #pingMs = 0
  #silentMs = 0
  #isAwaitingPong = true
  readonly #onReady: () => void

  /** `onReady` is called at the first pong, and whenever an unhealthy connection recovers. */
  constructor(connection: Connection, onReady: () => void) {
    this.connection = connection
    this.#onReady = onReady

    // `newStream` throws at once, instead of rejecting, if the transport has ended during the handshake. `tick` then
    // finds the link silent and aborts the connection.
    const openStream = async (): Promise<Stream> =>
      connection.newStream(PING, { signal: AbortSignal.timeout(UNANSWERED_MS) })
    openStream()
      .then((stream) => {
        this.#stream = stream
        if (this.#hasReceivedPing) this.#write(PONG_BYTE)
        this.#write(PING_BYTE)
      })
      .catch(() => undefined)
  }

  /** Whether the other side has sent a pong, and no pong is overdue. */
  get isHealthy(): boolean {
    return this.readyMs !== undefined && !(this.#isAwaitingPong && this.#pingMs >= LATE_MS)
  }

  /** Records that a message was sent, which makes pings more frequent. */
  markSent(): void {
    this.#hasSent = true
  }

  /** Records that something was received, which shows that the connection is alive. */
  markReceived(): void {
    this.#silentMs = 0
  }

  /** Reads the pings and pongs of the other side. */
  attach(stream: Stream): void {
    stream.addEventListener('message', ({ data }) => {
      // Each side has at most one ping outstanding, so a chunk holds at most one ping and one pong.
      if (data.byteLength > 2) return this.connection.abort(new Error('the peer sent several pings at once'))

      const bytes = data.subarray()
      if (bytes.includes(PONG_BYTE) && this.#stream !== undefined) this.#onPong()
      if (!bytes.includes(PING_BYTE)) return
      this.#hasReceivedPing = true
      this.#write(PONG_BYTE)
    })
  }

  /**
   * Sends a ping if one is due. Aborts the connection if it is dead.
   * @param isWatched Whether a failure must be noticed within seconds, even if no message is sent.
   * @param hasAlternative Whether the peer has another connection.
   */
  tick(isWatched: boolean, hasAlternative = false): void {
    this.#pingMs += TICK_MS
    this.#silentMs += TICK_MS
    if (this.readyMs !== undefined) this.readyMs += TICK_MS

    if (this.#isAwaitingPong) {
      const isDead = Math.min(this.#pingMs, this.#silentMs) >= SILENT_MS || this.#pingMs >= UNANSWERED_MS
      if (isDead) this.connection.abort(new Error('the peer is not responding'))
    } else if (
      (hasAlternative && this.#hasSent && this.#pingMs >= PING_INTERVAL_MS.busy) ||
      this.#silentMs >= PING_INTERVAL_MS[isWatched || this.#hasSent ? 'watched' : 'idle']
    ) {
      this.#isAwaitingPong = true
      this.#hasSent = false
      this.#pingMs = 0
      this.#write(PING_BYTE)
    }
  }

  #onPong(): void {
    const wasHealthy = this.isHealthy
    this.markReceived()
    if (this.#isAwaitingPong)
      this.delayMs += (performance.now() - this.#pingSentAt - this.delayMs) / (this.readyMs === undefined ? 1 : 4)
    this.wasSlow ||= this.#isAwaitingPong && this.readyMs !== undefined && this.#pingMs > SLOW_MS
    this.#isAwaitingPong = false
    this.readyMs ??= 0
    if (!wasHealthy) this.#onReady()
  }

  #write(byte: number): void {
    if (byte === PING_BYTE) this.#pingSentAt = performance.now()
    if (this.#stream?.writeStatus !== 'writable') return
    // Do not buffer pongs without bound for a peer that sends pings and never reads.
    if (this.#stream.writeBufferLength < 8) this.#stream.send(Uint8Array.of(byte))
  }
}

/** Returns the peer id of the relay through which a connection goes. Undefined for a direct one. */
export const getRelayId = ({ direct, remoteAddr }: Connection): string | undefined =>
  direct ? undefined : remoteAddr.getComponents().find(({ name }) => name === 'p2p')?.value
