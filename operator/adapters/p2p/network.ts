import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { tcp } from '@libp2p/tcp'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { createLibp2p, type Libp2p } from 'libp2p'
import { OpenPoolsError, reasonOf } from '../../../client/errors.ts'
import type { ProducerId, Slot } from '../../../client/ids.ts'
import type { Log } from '../../../ethereum/core/ports/log.ts'
import { listenFailure } from '../../core/listen-failure.ts'
import { CHANNELS, type Channel, type MessageHandler, type Network, type Reached } from '../../core/ports/network.ts'
import { AddressBook, ownPlacesOf, type PeerNode, type RegisteredPeer } from './address-book.ts'
import { DIAL_BACK, DialBack } from './dial-back.ts'
import { limitBytes, meteredNoise } from './encryption.ts'
import { type Envelope, protocolOf } from './envelopes.ts'
import { FrameMemory } from './frame-memory.ts'
import { answerHeartbeat, CHALLENGE, HEARTBEAT, type HeartbeatReport, type Heartbeats } from './heartbeats.ts'
import { privateKeyFromSeed } from './identity.ts'
import { HANDSHAKE_MS, InboundLimiter } from './inbound-limiter.ts'
import { MessageScheduler } from './message-scheduler.ts'
import { boundedYamux } from './muxer.ts'
import { Peer, type PeerStatus } from './peer.ts'
import { servePortChecks } from './port-check.ts'
import { Dialable } from './reachability.ts'
import type { Connection, Stream } from './types.ts'

const SWEEP_MS = 5_000
/**
 * Milliseconds that the peer with the greater id waits. So two nodes make one connection, not two.
 */
const SECOND_DIALER_MS = 1_000
/** Peers that get the heartbeats of this node. */
const TOLD = 8

/**
 * Says why the peer network cannot start.
 * - CANNOT_LISTEN: the port is taken, or the address is not of this machine
 */
export class NetworkError extends OpenPoolsError<'CANNOT_LISTEN'> {}

export type NetworkOptions = {
  /** The producers that this node serves. */
  readonly selves: readonly ProducerId[]
  /** The 32-byte ed25519 seed of the node's peer id. */
  readonly seed: Uint8Array
  /** Multiaddresses to listen on, such as /ip4/0.0.0.0/tcp/8640. */
  readonly listen: readonly string[]
  readonly heartbeats?: Heartbeats
  readonly log: Log
}

export type P2pNetwork = Awaited<ReturnType<typeof startNetwork>>

/**
 * Starts the libp2p host of all producers of this node, with a stream to each other node for each
 * channel. Throws `NetworkError` if it cannot listen.
 */
export async function startNetwork({ selves, seed, listen, heartbeats, log }: NetworkOptions) {
  const privateKey = await privateKeyFromSeed(seed)
  const peerId = peerIdFromPrivateKey(privateKey).toString()
  const peers = new Map<string, Peer>()
  const peerOf = new Map<ProducerId, Peer>()
  const handlers = new Map(selves.map((self) => [self, new Map<Channel, MessageHandler>()]))
  const turns = new MessageScheduler()
  const book = new AddressBook({ selves, peerId, log })

  const arrivals = new InboundLimiter()
  let ownPlaces: readonly Multiaddr[] = []
  const own = (): readonly Multiaddr[] => [...listen.map((text) => multiaddr(text)), ...ownPlaces]

  const stranger = (id: { toString(): string }): boolean => peers.get(id.toString())?.refused ?? true
  const node = await createLibp2p({
    privateKey,
    addresses: { listen: [...listen] },
    transports: [tcp()],
    connectionEncrypters: [meteredNoise((id) => peers.get(id)?.budget), servePortChecks(own)],
    streamMuxers: [boundedYamux()],
    connectionGater: {
      denyDialPeer: stranger,
      denyOutboundEncryptedConnection: stranger,
      denyInboundConnection: (arrival) => {
        limitBytes(arrival)
        return !arrivals.admits(arrival, Date.now())
      },
      denyInboundEncryptedConnection: (id, arrival) => {
        arrivals.identified(arrival)
        return stranger(id)
      },
    },
    // Only registered producers get in, so their number has no limit. `InboundLimiter` limits who
    // may try.
    connectionManager: {
      ...{ maxConnections: 2 ** 16, maxIncomingPendingConnections: 2 ** 16 },
      ...{ inboundConnectionThreshold: 50, inboundUpgradeTimeout: HANDSHAKE_MS, reconnectRetries: 0 },
      // Hundreds of producers may have addresses that never answer. The others must not wait for
      // them.
      ...{ maxParallelDials: 1_024, maxDialQueueLength: 2 ** 16 },
    },
    // Finds peers that have vanished. It asks all of them at a time, which takes a third of a
    // second for a thousand. So it does that rarely.
    connectionMonitor: { pingInterval: 60_000, pingTimeout: { minTimeout: 10_000, maxTimeout: 15_000 } },
  }).catch((cause: unknown) => {
    throw new NetworkError(
      'CANNOT_LISTEN',
      `cannot listen for other operators on ${listen.join(', ')}: ${listenFailure(cause)}`,
      { listen },
      { cause },
    )
  })

  const dialable = new Dialable()
  const told = new WeakSet<Multiaddr>()
  const shell = {
    async dial({ peerId: id, places }: PeerNode): Promise<unknown> {
      const found = await Promise.all(places.map((place) => dialable.targets(place, own())))
      const targets = found.flat()
      if (peers.has(id)) arrivals.know(id, targets)
      if (targets.length > 0) return node.dial(targets)
      for (const place of places) {
        if (!told.has(place)) log.warn('peer not dialed: its address is internal or does not resolve', { address: place.toString() })
        told.add(place)
      }
      throw new Error('nothing to dial')
    },
    onEnvelope(channel: Channel, { from, to, bytes }: Envelope): void {
      turns.do(() => {
        try {
          handlers.get(to)?.get(channel)?.(from, bytes)
        } catch (error) {
          log.error('message handler failed', { from, channel, reason: reasonOf(error) })
        }
      })
    },
    memory: new FrameMemory(),
    onOffence: ({ producers: from }: PeerNode, reason: Error): void =>
      log.warn('peer refused for a while', { from, reason: reason.message }),
  }

  node.addEventListener('connection:open', ({ detail }) => {
    const id = detail.remotePeer.toString()
    const peer = peers.get(id)
    if (peer === undefined) detail.abort(new Error('not a registered producer'))
    else {
      arrivals.know(id, [detail.remoteAddr])
      peer.opened(detail)
    }
  })
  node.addEventListener('connection:close', ({ detail }) => peers.get(detail.remotePeer.toString())?.ended(detail))
  await serveChannels(node, peers)
  const dialBack = new DialBack()
  const serve = (protocol: string, answer: (stream: Stream, from: Connection, peer: Peer) => Promise<void>): Promise<void> =>
    node.handle(protocol, (stream, from) => {
      const peer = peers.get(from.remotePeer.toString())
      if (peer?.admits(stream)) answer(stream, from, peer).catch((error: Error) => stream.abort(error))
    })
  await serve(DIAL_BACK, (stream, _, peer) => dialBack.answer(stream, peer.node, own()))
  await serve(HEARTBEAT, answerHeartbeat)
  if (heartbeats !== undefined) await serve(CHALLENGE, (stream) => heartbeats.prove(stream))
  const sweep = setInterval(() => {
    for (const peer of peers.values()) peer.checkProgress(Date.now())
    dialBack.ask(node.getConnections(), Date.now()).catch(() => undefined)
  }, SWEEP_MS)
  sweep.unref()

  const send = (envelope: Envelope, channel: Channel): void => {
    // A producer of this node needs no connection. The message comes after all that goes on now.
    if (handlers.has(envelope.to)) setImmediate(() => shell.onEnvelope(channel, envelope))
    else peerOf.get(envelope.to)?.send(channel, envelope)
  }

  return {
    peerId,
    /** The addresses on which this node listens, with its peer id. */
    addresses: (): readonly string[] => node.getMultiaddrs().map(String),
    status: (): readonly PeerStatus[] => [...peers.values()].map(({ status }) => status),

    /** What other nodes say of this one's port. Undefined if none has told. */
    reached: (): Reached | undefined => dialBack.reached,

    /** Leaves a heartbeat with some connected peers, and returns what they prove. */
    async beat(slot: Slot, signal: AbortSignal): Promise<HeartbeatReport | undefined> {
      const connected = [...peers].flatMap(([id, { connections }]) => connections.slice(-1).map((newest) => [id, newest] as const))
      return heartbeats?.ask(heartbeats.choose(new Map(connected), TOLD), signal, slot)
    },

    /** Returns the network as one of this node's producers sees it. */
    of: (self: ProducerId): Network => ({
      self,
      send: (to, channel, bytes) => {
        if (to !== self) send({ from: self, to, bytes }, channel)
      },
      onMessage(channel, handler) {
        handlers.get(self)?.set(channel, handler)
        return () => handlers.get(self)?.delete(channel)
      },
    }),

    /** Sets the producers to talk to. Disconnects all others. Those of this node are left out. */
    setPeers(registered: readonly RegisteredPeer[]): void {
      ownPlaces = ownPlacesOf(selves, registered).map(({ address }) => address)
      const nodes = book.update(registered)
      for (const [id, peer] of peers) {
        if (nodes.has(id)) continue
        peers.delete(id)
        arrivals.forget(id)
        peer.close()
      }
      peerOf.clear()
      for (const [id, found] of nodes) {
        const known = peers.get(id)
        const peer = known ?? new Peer(found, shell)
        peers.set(id, peer)
        for (const producer of found.producers) peerOf.set(producer, peer)
        arrivals.know(id, found.places)
        if (known === undefined) peer.connect(peerId < id ? 0 : SECOND_DIALER_MS)
        else known.learn(found)
      }
    },

    async close(): Promise<void> {
      clearInterval(sweep)
      for (const peer of peers.values()) peer.close()
      peers.clear()
      peerOf.clear()
      await node.stop()
    },
  }
}

async function serveChannels(node: Libp2p, peers: ReadonlyMap<string, Peer>): Promise<void> {
  for (const channel of CHANNELS) {
    await node.handle(
      protocolOf(channel),
      (stream, connection) => {
        const peer = peers.get(connection.remotePeer.toString())
        if (peer === undefined) stream.abort(new Error('not a registered producer'))
        else peer.receiveFrom(channel, stream)
      },
      // A new stream can open before the old one is gone.
      { maxInboundStreams: 4, maxOutboundStreams: 4 },
    )
  }
}
