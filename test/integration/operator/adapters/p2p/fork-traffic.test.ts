import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { it } from 'node:test'
import { REPEAT_EPOCHS } from '#operator/app/forks/announcements.ts'
import { encodeForkAnnouncement } from '#operator/protocol/messages/fork.ts'
import { until } from '#test/support/adapters/wait.ts'
import { assertDelivers, startTestNetwork } from '#test/support/p2p/test-network.ts'

/** The TCP payload of an idle member of one cluster of 16, in a slot (docs/bench.md). */
const IDLE_BYTES_PER_SLOT = 4_000
const OTHER_MEMBERS = 15
const SLOTS_PER_EPOCH = 32

it('fork announcements take less than 1% of an idle operator’s traffic, even if each needs a new stream', async (t) => {
  let bytes = 0

  const countBytes = async (endpoint: string): Promise<string> => {
    const server = createServer((client) => {
      const upstream = connect(Number(endpoint.split('/').at(-1)), '127.0.0.1')
      for (const socket of [client, upstream])
        socket.on('data', ({ length }) => (bytes += length)).on('error', () => socket.destroy())
      client.pipe(upstream).pipe(client)
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    t.after(() => void server.close())
    return `/ip4/127.0.0.1/tcp/${(server.address() as AddressInfo).port}`
  }

  const [open, hidden] = await startTestNetwork(t, ['open', 'hidden'], [[1, 2]], countBytes)
  await Promise.all([assertDelivers(open, hidden), assertDelivers(hidden, open)])
  const message = encodeForkAnnouncement({ version: '0x08000000', epoch: 500_000 })
  let received = 0
  for (const peer of [open, hidden]) peer.onMessage('fork', () => received++)
  bytes = 0

  open.send(hidden.self, 'fork', message)
  hidden.send(open.self, 'fork', message)
  await until('both announcements', () => received === 2)

  const share = (OTHER_MEMBERS * bytes) / (REPEAT_EPOCHS * SLOTS_PER_EPOCH * IDLE_BYTES_PER_SLOT)
  t.diagnostic(`${bytes} bytes between two members, which is ${(100 * share).toFixed(2)}%`)
  assert.ok(bytes > 2 * message.length, 'the proxy has carried them')
  assert.ok(share < 0.01)
})
