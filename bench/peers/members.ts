import { hash } from 'node:crypto'
import type { ProducerId, Slot } from '#common/ids.ts'
import type { RegisteredPeer } from '#operator/adapters/p2p/address-book.ts'
import { HEARTBEAT, Heartbeats, serveHeartbeats } from '#operator/adapters/p2p/heartbeats.ts'
import { createHost } from '#operator/adapters/p2p/host.ts'
import { createPeerAddress, privateKeyFromSeed } from '#operator/adapters/p2p/identity.ts'
import { Link, PING, TICK_MS } from '#operator/adapters/p2p/link.ts'
import { PeerBudget } from '#operator/adapters/p2p/peer-budget.ts'
import type { Connection } from '#operator/adapters/p2p/types.ts'
import { HEARTBEAT_MS } from '#operator/app/node/doppelganger.ts'
import { privateKeyToAddress } from '#operator/protocol/messages/ecdsa.ts'
import { getOtherOperatorKey } from '../seats/pools.ts'

/** A node leaves its heartbeats with 4 of its about 45 members, so one peer in this many chooses the operator. */
const HEARTBEAT_ONE_IN = 11
/** It also pings 4 of them often, to notice a change of its own address. */
const SENTINEL_ONE_IN = 11

export type Member = { readonly card: RegisteredPeer; readonly stop: () => Promise<void> }

/**
 * Opens a node that is cheap enough to run by the thousand. It has a real libp2p host, and pings and sends heartbeats
 * with the production code. It dials nobody, does no duties, and refuses to relay.
 */
export async function openMember(producer: ProducerId): Promise<Member> {
  const seed = hash('sha256', `peer ${producer}`, 'buffer')
  const key = await privateKeyFromSeed(seed)
  const { node } = await createHost({ privateKey: key, addresses: { listen: ['/ip4/127.0.0.1/tcp/0'] } })
  const links = new Map<Connection, Link>()
  node.addEventListener('connection:open', ({ detail }) => links.set(detail, new Link(detail, () => {})))
  node.addEventListener('connection:close', ({ detail }) => links.delete(detail))
  await node.handle(PING, (stream, from) => {
    links.get(from)?.attach(stream)
    stream.addEventListener('message', () => links.get(from)?.markReceived())
  })
  await node.handle(HEARTBEAT, (stream, from) =>
    serveHeartbeats(stream, from, { heartbeat: undefined, connections: [], budget: new PeerBudget() }),
  )

  const timers = [
    setInterval(() => {
      for (const link of links.values()) link.tick(producer % SENTINEL_ONE_IN === 1)
    }, TICK_MS),
  ]

  if (producer % HEARTBEAT_ONE_IN === 0) {
    const heartbeats = new Heartbeats({ key, network: 'bench', since: Date.now() })
    const send = () => heartbeats.query([...links.keys()], AbortSignal.timeout(HEARTBEAT_MS), 0 as Slot)
    timers.push(setInterval(() => void send(), HEARTBEAT_MS))
  }

  const [endpoint = ''] = String(node.getMultiaddrs()[0]).split('/p2p/')
  const operator = privateKeyToAddress(getOtherOperatorKey(producer))
  return {
    card: { producer, operator, address: await createPeerAddress({ address: endpoint, seed, operator }) },
    async stop() {
      for (const timer of timers) clearInterval(timer)
      await node.stop()
    },
  }
}
