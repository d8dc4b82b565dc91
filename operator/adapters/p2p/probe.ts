import { once, setMaxListeners } from 'node:events'
import { tcp } from '@libp2p/tcp'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import type { ProducerId } from '../../../client/ids.ts'
import { silentLog } from '../../../ethereum/core/ports/log.ts'
import { AddressBook, ownPlacesOf, type RegisteredPeer } from './address-book.ts'
import { meteredNoise } from './encryption.ts'
import type { HeartbeatReport, Heartbeats } from './heartbeats.ts'
import type { PeerAddress } from './identity.ts'
import { boundedYamux } from './muxer.ts'
import { Dialable } from './reachability.ts'

/** Peers that are asked before a start. Those that got heartbeats come first, if they are up. */
const ASKED = 24

/** Returns what may be dialed, or nothing when the signal aborts. A name can be slow to resolve. */
async function targetsOf(places: readonly Multiaddr[], own: readonly Multiaddr[], signal: AbortSignal): Promise<Multiaddr[]> {
  const late = once(signal, 'abort').then(() => [])
  return (await Promise.race([Promise.all(places.map((place) => new Dialable().targets(place, own))), late])).flat()
}

/**
 * Returns whether a peer answers at its address. Uses a key of its own, so that a node can ask for
 * its own peer id. False after `timeoutMs`. Dials public addresses, and the kinds of addresses that
 * are in `own`.
 */
export async function probePeer({ peerId, address }: PeerAddress, timeoutMs: number, own: readonly Multiaddr[]): Promise<boolean> {
  const signal = AbortSignal.timeout(timeoutMs)
  const targets = await targetsOf([address], own, signal)
  if (targets.length === 0) return false
  let isThere = false
  const stranger = await createLibp2p({
    transports: [tcp()],
    connectionEncrypters: [meteredNoise()],
    streamMuxers: [boundedYamux()],
    connectionGater: {
      denyOutboundEncryptedConnection: (id) => {
        isThere = id.toString() === peerId
        return true
      },
    },
  })
  await stranger.dial(targets, { signal }).catch(() => undefined)
  await stranger.stop()
  return isThere
}

/** The node that asks its peers. */
export type Question = {
  readonly heartbeats: Heartbeats
  readonly selves: readonly ProducerId[]
  /** All registered producers, also those of this node. */
  readonly peers: readonly RegisteredPeer[]
  /** The multiaddress on which this node will listen. */
  readonly listen: string
}

/**
 * Asks peers about this node, before it listens. Uses connections of its own, which carry no
 * messages. Returns what has come after `timeoutMs`. Dials the same addresses as `probePeer`.
 */
export async function askPeers({ heartbeats, selves, peers, listen }: Question, timeoutMs: number): Promise<HeartbeatReport> {
  const privateKey = heartbeats.owner.key
  const asking = await createLibp2p({
    privateKey,
    transports: [tcp()],
    connectionEncrypters: [meteredNoise()],
    streamMuxers: [boundedYamux()],
  })
  const own = [multiaddr(listen), ...ownPlacesOf(selves, peers).map(({ address }) => address)]
  // The network tells of unusable addresses later.
  const nodes = new AddressBook({ selves, peerId: asking.peerId.toString(), log: silentLog }).update(peers)
  const signal = AbortSignal.timeout(timeoutMs)
  setMaxListeners(0, signal)
  const dials = heartbeats.choose(nodes, ASKED).map(async ({ places }) => asking.dial(await targetsOf(places, own, signal), { signal }))
  const heard = await heartbeats.ask(dials, signal)
  await asking.stop()
  return heard
}
