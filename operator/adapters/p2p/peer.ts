import { getNextBackoff } from '#common/backoff.ts'
import type { ProducerId } from '#common/ids.ts'
import { CHANNELS, type Channel, type SendOptions } from '#operator/ports/peers.ts'
import { monotonicClock } from '../clock.ts'
import type { PeerNode } from './address-book.ts'
import { decodeEnvelope, type Envelope } from './envelopes.ts'
import { Inbox } from './inbox.ts'
import { CHANNEL_LIMITS, CONNECTION_LIMITS, COPY_LIMITS, REFUSAL_TTL_MS } from './limits.ts'
import { getRelayId, Link, SLOW_MS, TICK_MS } from './link.ts'
import { Outbox } from './outbox.ts'
import { createSpender, FloodError, type InboundPeerBudget, PeerBudget } from './peer-budget.ts'
import { TokenBucket } from './token-bucket.ts'
import type { Connection, Stream } from './types.ts'

const BAN_MS = { first: 60_000, max: 600_000 }
/** How long an inbound peer stays disconnected after it has exceeded `INBOUND_PEER_LIMITS`. */
const INBOUND_PEER_BACKOFF_MS = 10_000
/**
 * A wanted peer may have this many direct connections, and as many relayed ones. An inbound peer may have this many in
 * total. Two simultaneous dials and a dead connection are normal.
 */
const MAX_CONNECTIONS = 4
/** A direct connection must be up for this long before the circuits are closed. */
const DIRECT_STABLE_MS = 5_000
/** Another circuit must be this much faster to be preferred, because switching can lose messages. */
const SWITCH_MARGIN_MS = 300
/** At most one slow circuit is replaced in this time, because an overloaded peer makes all circuits look slow. */
const REPLACE_INTERVAL_MS = 60_000

export type PeerStatus = {
  readonly producers: readonly ProducerId[]
  readonly peerId: string
  readonly connected: boolean
  /** The age of its oldest connection, so the peer has been connected for at least this long. 0 without one. */
  readonly connectedMs: number
  /** The transport that carries messages to the peer. Undefined without a connection. */
  readonly by: 'tcp' | 'relay' | undefined
  /** The peer ids of the relays that carry its connections. The one that is used comes first. */
  readonly relays: readonly string[]
  readonly sent: number
  readonly received: number
  /** Messages that were dropped because of full queues, their age, or rate limits. */
  readonly dropped: number
  /** The end of the peer's last ban, in Unix milliseconds. 0 if it was never banned. */
  readonly bannedUntil: number
}

export type PeerHost = {
  readonly onEnvelope: (channel: Channel, envelope: Envelope) => void
  readonly onOffence: (from: PeerNode, reason: Error) => void
  readonly onInboundLimit: (from: PeerNode, reason: Error) => void
  /** Returns whether the chain confirms that the peer also serves this producer. */
  readonly serves: (peer: Peer, producer: ProducerId) => boolean
  readonly onKnown: (node: PeerNode) => void
  readonly onForgotten: (peerId: string) => void
  readonly inboundBudget: InboundPeerBudget
}

/** Another node, with its connections, its streams and its rate limits. */
export class Peer {
  node: PeerNode
  /** Whether the peer shares a cluster with this node. */
  isMember = false
  /**
   * Whether this node needs the peer and dials it: as a cluster member, as a witness that stores its heartbeats, or as
   * a relay. Any other peer is an "inbound peer", and has much lower rate limits. `PeerSet` sets both flags.
   */
  isWanted = false
  /** When a relay last refused a circuit to this peer. It only explains a finding, because a relay can lie. */
  refusedAt = Number.NEGATIVE_INFINITY
  readonly #host: PeerHost
  readonly #outboxes = new Map<Channel, Outbox>()
  /** Sends urgent duty messages a second time, over the spare circuit. */
  #spareOutbox = new Outbox('duty')
  readonly #copyBytes = new TokenBucket(COPY_LIMITS.bytes, monotonicClock.now())
  readonly #copyMessages = new TokenBucket(COPY_LIMITS.messages, monotonicClock.now())
  #droppedCopies = 0
  readonly #inboxes = new Map<Channel, Inbox>()
  /** The connections, the newest first. */
  links: readonly Link[] = []
  /** The connection that takes the messages. */
  #activeLink: Link | undefined
  /** A second circuit, while the active connection is a circuit too. */
  #spareLink: Link | undefined
  readonly budget: PeerBudget
  #nextBanMs = BAN_MS.first
  #bannedUntil = 0
  #backoffUntil = 0
  #replaceAt = 0
  #closed = false

  /** Messages whose claimed sender is not a producer of this peer. */
  #wrongSender = 0
  /**
   * The peer's latest heartbeat: a slot that it has signed and left here. It gets it back with its next heartbeat
   * request, and so learns when its key last ran (see heartbeats.ts).
   */
  heartbeat: Buffer | undefined

  constructor(node: PeerNode, host: PeerHost) {
    this.node = node
    this.#host = host

    const spendAsWanted = createSpender(CONNECTION_LIMITS)
    const spendAsInbound = host.inboundBudget.add()
    const onOffence = (reason: Error): void => this.#ban(reason)
    this.budget = new PeerBudget(onOffence, (cost, count) =>
      (this.isWanted ? spendAsWanted : spendAsInbound)(cost, count),
    )

    for (const channel of CHANNELS) {
      this.#outboxes.set(channel, new Outbox(channel))
      this.#inboxes.set(
        channel,
        new Inbox(CHANNEL_LIMITS[channel], { onFrame: (frame) => this.#onFrame(channel, frame), onOffence }),
      )
    }
  }

  get status(): PeerStatus {
    const outboxes = [...this.#outboxes.values(), this.#spareOutbox]
    const inboxes = [...this.#inboxes.values()]
    const { active } = this
    return {
      producers: this.node.producers,
      peerId: this.node.peerId,
      connected: active !== undefined,
      // The first tick counts in full, however soon it comes.
      connectedMs: Math.max(0, ...this.links.map(({ readyMs = 0 }) => readyMs - TICK_MS)),
      by: active && (active.direct ? 'tcp' : 'relay'),
      relays: this.relays,
      sent: outboxes.reduce((sum, { sent }) => sum + sent, 0),
      received: inboxes.reduce((sum, { received }) => sum + received, 0),
      dropped: [...outboxes, ...inboxes].reduce(
        (sum, { dropped }) => sum + dropped,
        this.#wrongSender + this.#droppedCopies,
      ),
      bannedUntil: this.#bannedUntil === 0 ? 0 : Math.round(Date.now() + this.#bannedUntil - monotonicClock.now()),
    }
  }

  get connections(): readonly Connection[] {
    return this.links.map(({ connection }) => connection)
  }

  /** The connection that takes the messages. */
  get active(): Connection | undefined {
    return this.#activeLink?.connection
  }

  /** Whether the only connection is direct and healthy. That is the usual state, in which there is nothing to choose. */
  get isDirectlyConnected(): boolean {
    const link = this.#activeLink
    return this.links.length === 1 && link !== undefined && link.connection.direct && link.isHealthy
  }

  /** The best direct connection that has answered a ping. */
  get direct(): Connection | undefined {
    if (this.isDirectlyConnected) return this.active

    const direct = this.links.filter(({ connection, readyMs }) => connection.direct && readyMs !== undefined)
    return (direct.find(({ isHealthy }) => isHealthy) ?? direct[0])?.connection
  }

  get relays(): readonly string[] {
    return [
      ...new Set([this.active ?? [], this.connections].flat().flatMap((connection) => getRelayId(connection) ?? [])),
    ]
  }

  /** Whether the peer has no connection, and a relay has recently refused a circuit to it. */
  get isRefused(): boolean {
    return this.active === undefined && monotonicClock.now() - this.refusedAt < REFUSAL_TTL_MS
  }

  /** Whether the peer is banned. The backoff of an inbound peer ends as soon as this node wants the peer. */
  get isBanned(): boolean {
    return monotonicClock.now() < Math.max(this.#bannedUntil, this.isWanted ? 0 : this.#backoffUntil)
  }

  send(channel: Channel, envelope: Envelope, { isUrgent = false, isCopy = false }: SendOptions = {}): void {
    if (this.isBanned) return

    if (isCopy && !this.#admitCopy(envelope)) {
      this.#droppedCopies++
      return
    }

    this.#activeLink?.markSent()
    this.#outboxes.get(channel)?.push(envelope, { isCopy })
    if (!isUrgent || channel !== 'duty' || this.#spareLink === undefined) return
    this.#spareLink.markSent()
    this.#spareOutbox.push(envelope)
  }

  #admitCopy({ bytes }: Envelope): boolean {
    const now = monotonicClock.now()
    return this.active?.direct === true && this.#copyMessages.take(1, now) && this.#copyBytes.take(bytes.length, now)
  }

  /** Checks the active connection within seconds, as if a message had been sent on it. */
  pingSoon(): void {
    this.#activeLink?.markSent()
  }

  /** Adopts a new inbound or outbound connection, or aborts it if the peer may have no more. */
  addConnection(connection: Connection): void {
    if (connection.direction === 'inbound') this.budget.guard(connection, () => this.budget.spend('requests'))

    // Keep one circuit per relay and direction. Otherwise a few Byzantine members could hold all circuits that an
    // honest relay allows to this node.
    const isReplaced = (old: Connection): boolean =>
      old.direction === connection.direction && getRelayId(old) === getRelayId(connection)
    if (!connection.direct) this.#abortWhere(isReplaced, 'there is a newer circuit through this relay')

    const sameKind = this.connections.filter(({ direct }) => direct === connection.direct || !this.isWanted)

    if (this.#closed || this.isBanned || connection.status !== 'open' || sameKind.length >= MAX_CONNECTIONS) {
      connection.abort(new Error('no more connections of this peer'))
      return
    }

    this.links = [new Link(connection, () => this.#chooseLink()), ...this.links]
    this.#chooseLink()
  }

  removeConnection(connection: Connection): void {
    this.links = this.links.filter((link) => link.connection !== connection)
    this.#chooseLink()
  }

  /** Starts reading an inbound stream: the messages of `channel`, or pings if no channel is given. */
  receiveFrom(from: Connection, stream: Stream, channel?: Channel): void {
    const link = this.links.find(({ connection }) => connection === from)
    if (channel === undefined) link?.attach(stream)
    else this.#inboxes.get(channel)?.attach(stream, from)
    stream.addEventListener('message', () => link?.markReceived())
  }

  /** Returns whether the peer may use a new stream. Aborts it otherwise. */
  tryAdmit(stream: Stream): boolean {
    if (!this.#closed && !this.isBanned) return true
    stream.abort(new Error('peer refused'))
    return false
  }

  /**
   * Maintains the connections and flushes the queues. Call it every `TICK_MS`.
   * @param isWatched Whether to ping a single direct connection often. Otherwise that happens only once a message is
   *   sent on it, which is why attestations and proposals send one a few slots ahead.
   */
  tick(isWatched = false): void {
    // Witnesses and spare relays are wanted, but get no messages that would test their connections.
    const needsPings = isWatched || !this.isDirectlyConnected || (this.isWanted && !this.isMember)
    for (const link of this.links) link.tick(needsPings, this.links.length > 1)
    if (!this.isDirectlyConnected) this.#reviewLinks()
    for (const outbox of this.#outboxes.values()) if (!outbox.isIdle) outbox.flush()
    if (!this.#spareOutbox.isIdle) this.#spareOutbox.flush()
  }

  /** Chooses the connection for messages, and closes the circuits that are not needed or too slow. */
  #reviewLinks(): void {
    this.#chooseLink()

    if (
      this.links.some(
        ({ connection, isHealthy, readyMs = 0 }) => connection.direct && isHealthy && readyMs > DIRECT_STABLE_MS,
      )
    ) {
      this.#abortWhere(({ direct, direction }) => !direct && direction === 'outbound', 'there is a direct connection')
    }

    this.#closeSlowCircuit()
  }

  /** Closes the connections that this node has dialed. The peer dials again if it still needs one. */
  closeOutbound(): void {
    this.#abortWhere(({ direction }) => direction === 'outbound', 'peer not needed')
  }

  /** Closes all connections of an inbound peer for which there is no capacity any more. */
  closeAll(): void {
    this.#abortWhere(() => true, 'no capacity for this inbound peer')
  }

  close(): void {
    this.#closed = true
    this.#disconnect(new Error('peer removed'))
  }

  /**
   * Closes the spare circuit if it has been slow, so that `DialScheduler` tries another relay. Otherwise two Byzantine
   * relays could carry both circuits to this peer forever, and delay all its messages.
   */
  #closeSlowCircuit(): void {
    const isSpare = ({ connection }: Link): boolean =>
      !connection.direct && connection.direction === 'outbound' && connection !== this.active
    const slow = this.links.find((link) => link.wasSlow && link.isHealthy && isSpare(link))
    if (slow === undefined || monotonicClock.now() < this.#replaceAt) return
    this.#replaceAt = monotonicClock.now() + REPLACE_INTERVAL_MS
    slow.connection.abort(new Error('the circuit was slow'))
  }

  #abortWhere(predicate: (connection: Connection) => boolean, reason: string): void {
    for (const connection of this.connections.filter(predicate)) connection.abort(new Error(reason))
  }

  /**
   * Chooses the connection for messages: the newest healthy direct one, otherwise the fastest circuit. Newest, because
   * the peer may have failed over to another process while the old one is paused but still connected. A starting
   * doppelganger that only queries heartbeats answers no pings, so it is never chosen.
   */
  #chooseLink(): void {
    const current = this.links.filter((link) => link === this.#activeLink)
    const getScoreMs = (link: Link): number =>
      link.delayMs + (link.wasSlow ? SLOW_MS : 0) - (link === this.#activeLink ? SWITCH_MARGIN_MS : 0)
    const healthy = this.links.filter(({ isHealthy }) => isHealthy).sort((a, b) => getScoreMs(a) - getScoreMs(b))
    const best =
      this.links.find(({ connection, isHealthy }) => connection.direct && isHealthy) ?? healthy[0] ?? current[0]
    this.#useLinks(best, best?.connection.direct === false ? this.#chooseSpare(best) : undefined)
  }

  /** Chooses the circuit that carries urgent messages a second time: a healthy one, and if possible one that is in use already. */
  #chooseSpare(active: Link): Link | undefined {
    // If both sides have dialed, one relay can carry two circuits. It must not get both copies.
    const activeRelay = getRelayId(active.connection)
    const circuits = this.links.filter(
      ({ connection, readyMs }) =>
        !connection.direct && getRelayId(connection) !== activeRelay && readyMs !== undefined,
    )
    const inUse = circuits.filter((link) => link === this.#activeLink || link === this.#spareLink)
    const preferred = [...inUse, ...circuits]
    return preferred.find(({ isHealthy }) => isHealthy) ?? preferred[0]
  }

  #useLinks(active: Link | undefined, spare: Link | undefined): void {
    if (active === this.#activeLink && spare === this.#spareLink) return

    const dutyOutbox = this.#outboxes.get('duty')

    // When the spare circuit takes over, it keeps its stream. A new stream would cost a round trip, and a Byzantine
    // relay can force this change in the middle of a proposal.
    if (active !== undefined && active === this.#spareLink && dutyOutbox !== undefined) {
      this.#outboxes.set('duty', this.#spareOutbox)
      this.#spareOutbox = dutyOutbox
    }

    this.#activeLink = active
    this.#spareLink = spare
    for (const outbox of this.#outboxes.values()) outbox.switchTo(active?.connection)
    this.#spareOutbox.switchTo(spare?.connection)
    this.#spareOutbox.openStream()
  }

  #onFrame(channel: Channel, frame: Uint8Array): void {
    const envelope = decodeEnvelope(frame)
    // A peer that this node does not want yet may be a new cluster member, whose execution client has shown the new
    // cluster sooner. So its messages are accepted, but charged to the budget of inbound peers.
    if (!this.isWanted) this.budget.spend('messages')
    // Noise authenticates the node, and the chain says for which producers it may send.
    if (this.node.producers.includes(envelope.from) || this.#host.serves(this, envelope.from))
      this.#host.onEnvelope(channel, envelope)
    else this.#wrongSender++
  }

  // Bans the peer after invalid data or a flood. The ban doubles with each offence.
  #ban(reason: Error): void {
    if (this.#closed || this.isBanned) return

    if (reason instanceof FloodError && reason.code === 'INBOUND_PEER_LIMIT') {
      this.#backoffUntil = monotonicClock.now() + INBOUND_PEER_BACKOFF_MS
      this.#disconnect(reason)
      this.#host.onInboundLimit(this.node, reason)
      return
    }

    this.#bannedUntil = monotonicClock.now() + this.#nextBanMs
    this.#nextBanMs = getNextBackoff(this.#nextBanMs, BAN_MS)
    this.#disconnect(reason)
    this.#host.onOffence(this.node, reason)
  }

  #disconnect(reason: Error): void {
    const { connections } = this
    this.links = []
    this.#useLinks(undefined, undefined)
    for (const connection of connections) connection.abort(reason)
  }
}
