import type { ProducerId } from '../../../client/ids.ts'
import { CHANNELS, type Channel } from '../../core/ports/network.ts'
import type { PeerNode } from './address-book.ts'
import { type Envelope, protocolOf, readEnvelope } from './envelopes.ts'
import type { FrameMemory } from './frame-memory.ts'
import { Inbox } from './inbox.ts'
import { CHANNEL_LIMITS } from './limits.ts'
import { Outbox } from './outbox.ts'
import { PeerBudget } from './peer-budget.ts'
import type { Connection, Stream } from './types.ts'

const FIRST_REDIAL_MS = 250
const LAST_REDIAL_MS = 15_000
const FIRST_REFUSAL_MS = 60_000
const LAST_REFUSAL_MS = 600_000
/** Connections of one peer at a time. Two dials at once and a dead connection are usual. */
const MAX_CONNECTIONS = 4
const STREAM_TIMEOUT_MS = 10_000
/** No node serves this protocol. A refusal shows that the connection works. */
const PROBE = '/open-pools/probe'
const PROBE_MS = 5_000

export type PeerStatus = {
  readonly producers: readonly ProducerId[]
  readonly peerId: string
  readonly connected: boolean
  readonly sent: number
  readonly received: number
  /** Messages that were lost: full queues, old messages and limits. */
  readonly dropped: number
  /** Until when nothing is exchanged after an offence, in Unix milliseconds. 0 if never. */
  readonly refusedUntil: number
}

type Shell = {
  /** Dials the node. The connection arrives through `opened`. */
  readonly dial: (node: PeerNode) => Promise<unknown>
  readonly onEnvelope: (channel: Channel, envelope: Envelope) => void
  readonly onOffence: (from: PeerNode, reason: Error) => void
  readonly memory: FrameMemory
}

/** Keeps the connections and streams of another node, and its limits. */
export class Peer {
  #node: PeerNode
  readonly #shell: Shell
  readonly #outboxes: ReadonlyMap<Channel, Outbox>
  readonly #inboxes: ReadonlyMap<Channel, Inbox>
  readonly #connections = new Set<Connection>()
  readonly budget = new PeerBudget((reason) => this.#refuse(reason))
  #redialMs = FIRST_REDIAL_MS
  #refusalMs = FIRST_REFUSAL_MS
  #refusedUntil = 0
  #timer: NodeJS.Timeout | undefined
  #closed = false

  /** Messages that named a producer of another node, or of none. */
  #strayed = 0
  /** Whether messages were sent, and whether any came, since the last `checkProgress`. */
  #lately = { sent: false, heard: false }
  /** The peer's latest heartbeat. It gets that back when it asks. */
  heartbeat: Buffer | undefined

  constructor(node: PeerNode, shell: Shell) {
    this.#node = node
    this.#shell = shell
    this.#outboxes = new Map(CHANNELS.map((channel) => [channel, this.#outboxOf(channel)]))
    this.#inboxes = new Map(CHANNELS.map((channel) => [channel, this.#inboxOf(channel)]))
  }

  get status(): PeerStatus {
    const outboxes = [...this.#outboxes.values()]
    const inboxes = [...this.#inboxes.values()]
    return {
      producers: this.#node.producers,
      peerId: this.#node.peerId,
      connected: this.#connections.size > 0,
      sent: outboxes.reduce((sum, { sent }) => sum + sent, 0),
      received: inboxes.reduce((sum, { received }) => sum + received, 0),
      dropped: [...outboxes, ...inboxes].reduce((sum, { dropped }) => sum + dropped, this.#strayed),
      refusedUntil: this.#refusedUntil,
    }
  }

  get node(): PeerNode {
    return this.#node
  }

  get connections(): readonly Connection[] {
    return [...this.#connections]
  }

  get refused(): boolean {
    return Date.now() < this.#refusedUntil
  }

  /** Takes in what the chain says now about the node. Its connections stay. */
  learn(node: PeerNode): void {
    const hasMoved = node.places.some((place) => !this.#node.places.some((known) => known.equals(place)))
    this.#node = node
    if (hasMoved && this.#connections.size === 0 && !this.refused) this.connect(0)
  }

  send(channel: Channel, envelope: Envelope): void {
    this.#lately.sent = true
    if (!this.refused) this.#outboxes.get(channel)?.push(envelope)
  }

  /** Keeps trying to connect, after `delayMs`. */
  connect(delayMs: number): void {
    clearTimeout(this.#timer)
    if (this.#closed) return
    this.#timer = setTimeout(() => {
      this.#dial().catch(() => this.connect(LAST_REDIAL_MS))
    }, delayMs)
    this.#timer.unref()
  }

  /**
   * Takes a new connection, whoever dialed. The producers of the peer may have moved to another
   * process, and the earlier one may be paused. So messages go to the newest connection.
   */
  opened(connection: Connection): void {
    if (connection.direction === 'inbound') this.budget.guard(connection, () => this.budget.spend('requests'))
    if (this.#closed || this.refused || connection.status !== 'open' || this.#connections.size >= MAX_CONNECTIONS) {
      connection.abort(new Error('no more connections of this peer'))
      return
    }
    this.#connections.add(connection)
    this.#redialMs = FIRST_REDIAL_MS
    for (const outbox of this.#outboxes.values()) outbox.move()
  }

  ended(connection: Connection): void {
    if (this.#connections.delete(connection) && this.#connections.size === 0) this.connect(this.#jitter(this.#redialMs))
  }

  receiveFrom(channel: Channel, stream: Stream): void {
    if (this.admits(stream)) this.#inboxes.get(channel)?.attach(stream)
  }

  /** Returns whether the peer may use a new stream. Aborts it otherwise. */
  admits(stream: Stream): boolean {
    if (!this.#closed && !this.refused) return true
    stream.abort(new Error('peer refused'))
    return false
  }

  checkProgress(now: number): void {
    for (const inbox of this.#inboxes.values()) inbox.checkProgress(now)
    for (const outbox of this.#outboxes.values()) outbox.pump()
    if (this.#lately.sent && !this.#lately.heard) Promise.all(this.connections.map(probe)).catch(() => undefined)
    this.#lately = { sent: false, heard: false }
  }

  close(): void {
    this.#closed = true
    clearTimeout(this.#timer)
    this.#disconnect(new Error('peer removed'))
  }

  #outboxOf(channel: Channel): Outbox {
    return new Outbox({ limits: CHANNEL_LIMITS[channel], open: (signal) => this.#openStream(channel, signal) })
  }

  #inboxOf(channel: Channel): Inbox {
    const onFrame = (frame: Uint8Array): void => {
      const envelope = readEnvelope(frame)
      this.#lately.heard = true
      // The connection proves the node, and the chain says for which producers it may speak.
      if (this.#node.producers.includes(envelope.from)) this.#shell.onEnvelope(channel, envelope)
      else this.#strayed++
    }
    return new Inbox(CHANNEL_LIMITS[channel], { onFrame, onOffence: (reason) => this.#refuse(reason), memory: this.#shell.memory })
  }

  // Exchanges nothing with this peer for a while, after garbage or a flood. The time grows with
  // each offence.
  #refuse(reason: Error): void {
    if (this.#closed || this.refused) return
    this.#refusedUntil = Date.now() + this.#refusalMs
    this.connect(this.#refusalMs)
    this.#refusalMs = Math.min(LAST_REFUSAL_MS, this.#refusalMs * 2)
    this.#disconnect(reason)
    this.#shell.onOffence(this.#node, reason)
  }

  #disconnect(reason: Error): void {
    const { connections } = this
    this.#connections.clear()
    for (const inbox of this.#inboxes.values()) inbox.detach()
    for (const connection of connections) connection.abort(reason)
  }

  async #dial(): Promise<void> {
    if (this.#closed || this.#connections.size > 0) return
    if (!this.refused) await this.#shell.dial(this.#node).catch(() => undefined)
    if (this.#connections.size > 0) return
    this.connect(this.#jitter(this.#redialMs))
    this.#redialMs = Math.min(LAST_REDIAL_MS, this.#redialMs * 2)
  }

  /**
   * Tries the newest connection first. A doppelganger that only asks about this peer takes no
   * messages.
   */
  async #openStream(channel: Channel, given: AbortSignal): Promise<Stream> {
    const signal = AbortSignal.any([given, AbortSignal.timeout(STREAM_TIMEOUT_MS)])
    for (const connection of this.connections.toReversed()) {
      signal.throwIfAborted()
      const stream = await connection.newStream(protocolOf(channel), { signal }).catch(() => undefined)
      if (stream !== undefined) return stream
    }
    throw new Error('not connected')
  }

  // Adds a random part, so that nodes do not return at the same moment.
  #jitter(ms: number): number {
    return ms * (0.75 + Math.random() / 2)
  }
}

/**
 * Ends a connection that does not answer, so that the peer is dialed again. Otherwise TCP would
 * wait as long again as the line was broken.
 */
async function probe(connection: Connection): Promise<void> {
  const signal = AbortSignal.timeout(PROBE_MS)
  const stream = await connection.newStream(PROBE, { signal }).catch(() => undefined)
  stream?.abort(new Error('answered'))
  if (signal.aborted) connection.abort(new Error('the peer does not answer'))
}
