// A node follows only a part of the producers, so it may not recognize a dialer's peer id. The dialer therefore sends a
// hello with a producer id, which is checked against the chain (docs/decisions/0066-peers-and-relays.md).
import type { ProducerId } from '#common/ids.ts'
import type { RegisteredPeer } from './address-book.ts'
import { UNKNOWN_PEER_LIMITS } from './limits.ts'
import type { Peer } from './peer.ts'
import { createSpender, PeerBudget } from './peer-budget.ts'
import { RecordReader } from './record-reader.ts'
import type { Connection, Stream } from './types.ts'

/** The dialer sends the id of one of its producers, as a big-endian uint32. */
export const HELLO = '/open-pools/hello/1'
const HELLO_BYTES = 4
/** How long an unknown peer may stay unidentified. If `MAX_WAITING` are pending, the oldest is evicted. */
const HELLO_TIMEOUT_MS = 4_000
export const MAX_WAITING = 64

/** Returns the producer id for this node's hellos: if possible, one that has registered the node's current peer id. */
export const chooseHelloProducer = (
  ownProducerIds: readonly ProducerId[],
  registered: readonly RegisteredPeer[],
  peerId: string,
): ProducerId =>
  registered.find(({ producer, address }) => ownProducerIds.includes(producer) && address.includes(peerId))?.producer ??
  ownProducerIds[0] ??
  (0 as ProducerId)

/** Sends this node's hello on a new connection. Never throws. */
export async function sendHello(connection: Connection, self: ProducerId): Promise<void> {
  const bytes = Buffer.alloc(HELLO_BYTES)
  bytes.writeUInt32BE(self)
  await connection
    .newStream(HELLO, { signal: AbortSignal.timeout(HELLO_TIMEOUT_MS) })
    .then((stream) => stream.send(bytes))
    .catch(() => undefined)
}

type PendingPeer = {
  readonly budget: PeerBudget
  readonly timer: NodeJS.Timeout
  readonly outcome: PromiseWithResolvers<Peer | undefined>
  connection?: Connection
  hasSentHello?: true
}

/**
 * Holds the connections of unknown peers until their hello is checked. None of their other streams is served meanwhile.
 */
export class PendingPeers {
  readonly #pending = new Map<string, PendingPeer>()
  readonly #identify: (peerId: string, producer: ProducerId) => Promise<Peer | undefined>

  /** `identify` returns the peer if the chain confirms that this peer id serves the producer. */
  constructor(identify: (peerId: string, producer: ProducerId) => Promise<Peer | undefined>) {
    this.#identify = identify
  }

  /** Starts tracking an unknown peer if necessary, and returns its small budget. */
  getBudget(peerId: string): PeerBudget {
    const known = this.#pending.get(peerId)
    if (known !== undefined) return known.budget

    const [oldest] = this.#pending.keys()
    if (oldest !== undefined && this.#pending.size >= MAX_WAITING) this.#settle(oldest, undefined)

    const budget = new PeerBudget(undefined, createSpender(UNKNOWN_PEER_LIMITS))
    const timer = setTimeout(() => this.#settle(peerId, undefined), HELLO_TIMEOUT_MS).unref()
    this.#pending.set(peerId, { budget, timer, outcome: Promise.withResolvers() })
    return budget
  }

  /** Adopts a connection if its peer is pending and has no other connection. Returns whether it did. */
  addConnection(connection: Connection): boolean {
    const pending = this.#pending.get(connection.remotePeer.toString())
    if (pending === undefined || pending.connection !== undefined) return false
    pending.connection = connection
    return true
  }

  /**
   * For a pending connection, returns a promise of its peer, or of undefined if it is rejected. Otherwise undefined.
   */
  getOutcome(connection: Connection): Promise<Peer | undefined> | undefined {
    return this.#find(connection)?.outcome.promise
  }

  /** Reads a hello. Only the first one of a pending connection is looked up. */
  async receiveHello(stream: Stream, from: Connection): Promise<void> {
    const producer = (
      await new RecordReader(stream, HELLO_BYTES).read(AbortSignal.timeout(HELLO_TIMEOUT_MS))
    ).readUInt32BE() as ProducerId
    stream.abort(new Error('heard'))

    const pending = this.#find(from)
    if (pending === undefined || pending.hasSentHello) return
    pending.hasSentHello = true

    const peerId = from.remotePeer.toString()
    const peer = await this.#identify(peerId, producer)
    if (this.#find(from) === pending) this.#settle(peerId, peer)
  }

  #find(connection: Connection): PendingPeer | undefined {
    const pending = this.#pending.get(connection.remotePeer.toString())
    return pending?.connection === connection ? pending : undefined
  }

  #settle(peerId: string, peer: Peer | undefined): void {
    const pending = this.#pending.get(peerId)
    if (pending === undefined) return

    const { budget, timer, connection, outcome } = pending
    this.#pending.delete(peerId)
    clearTimeout(timer)

    if (peer === undefined) connection?.abort(new Error('not a registered producer'))
    else if (connection !== undefined) {
      budget.successor = peer.budget
      peer.addConnection(connection)
    }

    outcome.resolve(peer)
  }
}
