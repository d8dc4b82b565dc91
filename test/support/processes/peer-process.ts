// A p2p node without the rest of the operator. It reads the registered producers from stdin, sends a message to each
// twice a second, and then prints one line with its connections and the peers that it has received messages from.
import { createInterface } from 'node:readline'
import { silentLog } from '#common/log.ts'
import { toProducerId } from '#common/parse.ts'
import type { RegisteredPeer } from '#operator/adapters/p2p/address-book.ts'
import { startNetwork } from '#operator/adapters/p2p/network.ts'
import type { PeerStatus } from '#operator/adapters/p2p/peer.ts'
import { getPeerSeed, oneCluster } from '../adapters/peers.ts'

/** `lastSentAt` has for each producer when it sent its last message that arrived, in Unix milliseconds. */
export type PeerReport = {
  readonly peers: readonly PeerStatus[]
  readonly lastSentAt: Readonly<Record<number, number>>
  readonly cpuMs: number
}

const self = toProducerId(Number(process.argv[2]))
const node = await startNetwork({ ownProducerIds: [self], seed: getPeerSeed(self), listen: [], log: silentLog })
const network = node.forProducer(self)
const lastSentAt: Record<number, number> = {}
let registered: readonly RegisteredPeer[] = []

network.onMessage('duty', (from, bytes) => {
  lastSentAt[from] = Number(Buffer.from(bytes).toString())
})
createInterface({ input: process.stdin })
  .on('line', (line) => {
    registered = JSON.parse(line)
    node.follow(oneCluster(registered))
  })
  .on('close', () => process.exit())
setInterval(() => {
  for (const { producer } of registered) network.send(producer, 'duty', Buffer.from(String(Date.now()).padEnd(300)))

  const { user, system } = process.cpuUsage()
  process.stdout.write(
    `${JSON.stringify({ peers: node.status(), lastSentAt, cpuMs: (user + system) / 1_000 } satisfies PeerReport)}\n`,
  )
}, 500)
