import { hash } from 'node:crypto'
import type { Milliseconds } from '#common/ids.ts'
import { silentLog as log } from '#common/log.ts'
import { systemClock } from '#operator/adapters/clock.ts'
import type { RegisteredPeer } from '#operator/adapters/p2p/address-book.ts'
import { createPeerAddress } from '#operator/adapters/p2p/identity.ts'
import { type P2pNetwork, startNetwork } from '#operator/adapters/p2p/network.ts'
import { privateKeyToAddress } from '#operator/protocol/messages/ecdsa.ts'
import { getOtherOperatorKey, OTHERS } from './pools.ts'
import type { Recorded } from './record.ts'

type Other = { readonly node: P2pNetwork; readonly card: RegisteredPeer }

/** Opens a node for each of the other producers. These nodes ignore what they receive. */
export function openOtherNodes(): Promise<readonly Other[]> {
  return Promise.all(
    OTHERS.map(async (producer) => {
      const seed = hash('sha256', `peer ${producer}`, 'buffer')
      const node = await startNetwork({ ownProducerIds: [producer], seed, listen: ['/ip4/127.0.0.1/tcp/0'], log })
      node.forProducer(producer).onMessage('duty', () => {})

      const [multiaddr = ''] = node.addresses()[0]?.split('/p2p/') ?? []
      const operator = privateKeyToAddress(getOtherOperatorKey(producer))
      return {
        node,
        card: { producer, operator, address: await createPeerAddress({ address: multiaddr, seed, operator }) },
      }
    }),
  )
}

/** Sends each recorded message at its time, over the connection of its sender. */
export function replay(messages: readonly Recorded[], others: readonly Other[], genesisTimeMs: number): void {
  const networks = new Map(others.map(({ node, card: { producer } }) => [producer, node.forProducer(producer)]))

  for (const { from, to, bytes, ms } of messages) {
    systemClock.at((genesisTimeMs + ms) as Milliseconds, () => networks.get(from)?.send(to, 'duty', bytes))
  }
}
