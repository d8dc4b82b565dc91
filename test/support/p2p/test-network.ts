import type { TestContext } from 'node:test'
import type { PoolId } from '#common/ids.ts'
import { toProducerId } from '#common/parse.ts'
import type { ProducerLookup, RegisteredPeer } from '#operator/adapters/p2p/address-book.ts'
import { type P2pNetwork, startNetwork } from '#operator/adapters/p2p/network.ts'
import type { PeerStatus } from '#operator/adapters/p2p/peer.ts'
import type { PeerView } from '#operator/adapters/p2p/peer-set.ts'
import type { Peers } from '#operator/ports/peers.ts'
import { recordingLog } from '../adapters/log.ts'
import { getPeerSeed, registeredAt } from '../adapters/peers.ts'
import { until } from '../adapters/wait.ts'
import { findFreeAddress, getListenAddress } from './test-nodes.ts'

/** `closed`: nobody listens at the address that it has registered. */
export type Kind = 'open' | 'hidden' | 'closed'
export type TestPeer = Peers & {
  readonly node: P2pNetwork
  readonly log: ReturnType<typeof recordingLog>
  readonly registrations: RegisteredPeer[]
}

const createLookup = (registrations: readonly RegisteredPeer[]): ProducerLookup => ({
  last: async () => Math.max(...registrations.map(({ producer }) => producer)),
  read: async (producers) => registrations.filter(({ producer }) => producers.includes(producer)),
})

/** Returns what a producer follows of the chain: itself and its clusters, and nobody more. */
export function createPeerView(
  self: number,
  registrations: readonly RegisteredPeer[],
  clusters: readonly (readonly number[])[],
): PeerView {
  const own = clusters.flatMap((members, at) =>
    members.includes(self) ? [{ pool: (at + 1) as PoolId, members: members.map(toProducerId) }] : [],
  )
  const followed = [self, ...own.flatMap(({ members }) => members)]
  return { clusters: own, registered: registrations.filter(({ producer }) => followed.includes(producer)) }
}

/**
 * Starts a node for each of the producers 1, 2 and so on, which ends with the test. `createProxy` may
 * put something between a node and its registered address.
 */
export async function startTestNetwork<const Kinds extends readonly Kind[]>(
  t: TestContext,
  kinds: Kinds,
  clusters: readonly (readonly number[])[],
  createProxy: (endpoint: string, self: number) => Promise<string> | string = (endpoint) => endpoint,
): Promise<{ readonly [At in keyof Kinds]: TestPeer }> {
  const registrations: RegisteredPeer[] = []
  const homes: TestPeer[] = []

  for (const [at, kind] of kinds.entries()) {
    const self = toProducerId(at + 1)
    const log = recordingLog()
    const listen = kind === 'hidden' ? [] : [await findFreeAddress()]
    const node = await startNetwork({
      ownProducerIds: [self],
      seed: getPeerSeed(self),
      listen,
      isLocalChain: true,
      producerLookup: createLookup(registrations),
      log,
    })
    t.after(() => node.close())
    registrations.push(
      await registeredAt(
        self,
        kind === 'open' ? await createProxy(getListenAddress(node), self) : kind === 'hidden' ? '' : undefined,
      ),
    )
    homes.push({ ...node.forProducer(self), node, log, registrations })
  }

  for (const { node, self } of homes) node.follow(createPeerView(self, registrations, clusters))
  return homes as never
}

export const getPeerStatus = (from: TestPeer, to: TestPeer): PeerStatus | undefined =>
  from.node.status().find(({ peerId }) => peerId === to.node.peerId)

/** Waits until a message has arrived. It is repeated, as all senders do. */
export async function assertDelivers(from: TestPeer, to: TestPeer): Promise<void> {
  const message = Buffer.from(String(Math.random()))
  let isThere = false
  to.onMessage('duty', (sender, bytes) => {
    isThere ||= sender === from.self && message.equals(bytes)
  })

  const send = (): void => from.send(to.self, 'duty', message)
  send()

  const repeats = setInterval(send, 100)
  await until('the message', () => isThere, 60_000).finally(() => clearInterval(repeats))
}
