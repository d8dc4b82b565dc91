import { once, setMaxListeners } from 'node:events'
import { tcp } from '@libp2p/tcp'
import type { Multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import type { ProducerId } from '#common/ids.ts'
import { silentLog } from '#common/log.ts'
import { AddressBook, listOwnAddresses, type ProducerLookup } from './address-book.ts'
import type { HeartbeatReport, Heartbeats } from './heartbeats.ts'
import { createHost } from './host.ts'
import type { PeerAddress } from './identity.ts'
import { createMeteredNoise } from './patches/noise.ts'
import { createBoundedYamux } from './patches/yamux.ts'
import { type PeerView, WITNESSES } from './peer-set.ts'
import { chooseHelloProducer, sendHello } from './pending-peers.ts'
import { DialFilter, type ListenConfig, listLocalAddresses } from './reachability.ts'

/**
 * How many cluster members are queried before a start, in addition to the witnesses: the nodes that are drawn to store
 * this node's heartbeats.
 */
const QUERIED_MEMBERS = 12

/**
 * Resolves endpoints to addresses that may be dialed. Returns none if the signal aborts first, because DNS can be slow.
 */
async function resolveTargets(
  endpoints: readonly Multiaddr[],
  localAddresses: readonly Multiaddr[],
  signal: AbortSignal,
): Promise<Multiaddr[]> {
  const aborted = once(signal, 'abort').then(() => [])
  return (
    await Promise.race([
      Promise.all(endpoints.map((endpoint) => new DialFilter().targets(endpoint, localAddresses))),
      aborted,
    ])
  ).flat()
}

/**
 * Returns whether the node with this peer id responds at this address within `timeoutMs`. It dials with a throwaway
 * key, so a node can probe for its own peer id. Internal addresses are dialed only if `localAddresses` has their scope.
 */
export async function probePeer(
  { peerId, address }: PeerAddress,
  timeoutMs: number,
  localAddresses: readonly Multiaddr[],
): Promise<boolean> {
  const signal = AbortSignal.timeout(timeoutMs)
  const targets = await resolveTargets([address], localAddresses, signal)
  if (targets.length === 0) return false

  let isExpectedPeer = false
  const prober = await createLibp2p({
    transports: [tcp()],
    connectionEncrypters: [createMeteredNoise()],
    streamMuxers: [createBoundedYamux()],
    connectionGater: {
      // The Noise handshake has proven the peer id, which is all that is needed. So the connection is always denied.
      denyOutboundEncryptedConnection: (id) => {
        isExpectedPeer = id.toString() === peerId
        return true
      },
    },
  })
  await prober.dial(targets, { signal }).catch(() => undefined)
  await prober.stop()
  return isExpectedPeer
}

/** The node on whose behalf `queryPeers` runs. */
export type PeerQuery = ListenConfig & {
  readonly heartbeats: Heartbeats
  readonly ownProducerIds: readonly ProducerId[]
  readonly peers: PeerView
  readonly producerLookup?: ProducerLookup
}

/**
 * Asks peers, before this node starts to listen, for the last slot in which its key was running (its heartbeat), and
 * whether a doppelganger with that key is connected to them now. See heartbeats.ts. It uses temporary connections that
 * carry no other messages, and reports the responses that arrive within `timeoutMs`.
 */
export async function queryPeers(query: PeerQuery, timeoutMs: number): Promise<HeartbeatReport> {
  const { heartbeats, ownProducerIds, peers, producerLookup } = query
  const privateKey = heartbeats.owner.key
  const host = await createHost({ privateKey })
  const ownEndpoints = listOwnAddresses(ownProducerIds, peers.registered).map(({ address }) => address)
  const localAddresses = listLocalAddresses(query, ownEndpoints)
  // No log here: `startNetwork` warns of invalid addresses later.
  const book = new AddressBook({
    ownProducerIds,
    peerId: host.node.peerId.toString(),
    producerLookup,
    log: silentLog,
  })
  book.follow(peers.registered)

  const memberNodes = book.getNodes(peers.clusters.flatMap(({ members }) => members))
  const members = heartbeats.choose(
    new Map([...memberNodes].filter(([, { endpoints }]) => endpoints.length > 0)),
    QUERIED_MEMBERS,
  )
  const nodes = new Map(
    [...(await book.draw(privateKey.raw, WITNESSES.drawn / 2)), ...members].map((node) => [node.peerId, node]),
  )
  const signal = AbortSignal.timeout(timeoutMs)
  setMaxListeners(0, signal)

  const dials = [...nodes.values()].map(async ({ endpoints }) => {
    const connection = await host.dialFirst(await resolveTargets(endpoints, localAddresses, signal), signal)
    await sendHello(connection, chooseHelloProducer(ownProducerIds, peers.registered, host.node.peerId.toString()))
    return connection
  })
  const report = await heartbeats.query(dials, signal)
  await host.node.stop()
  return report
}
