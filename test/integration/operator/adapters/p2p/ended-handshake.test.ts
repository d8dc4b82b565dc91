import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import { multiaddr } from '@multiformats/multiaddr'
import { createHost } from '#operator/adapters/p2p/host.ts'
import type { MessageStream } from '#operator/adapters/p2p/patches/noise.ts'
import type { Connection } from '#operator/adapters/p2p/types.ts'
import { until } from '#test/support/adapters/wait.ts'

type Socket = MessageStream & { onRemoteReset(): void; onTransportClosed(): void }

/** The ways in which libp2p ends a TCP socket or a circuit. */
const ENDINGS: Readonly<Record<string, (socket: Socket) => void>> = {
  'the peer has closed': (socket) => socket.onTransportClosed(),
  'the peer has reset': (socket) => socket.onRemoteReset(),
  'this node has aborted': (socket) => socket.abort(new Error('no handshake in time')),
}

/** The dialer sends two messages of the Noise handshake. Only the last has its signature, and is longer than this. */
const LAST_MESSAGE_MIN_BYTES = 100

/** Returns an inbound connection whose socket ended while the listener verified the dialer's signature. */
async function acceptEndedConnection(test: TestContext, end: (socket: Socket) => void): Promise<Connection> {
  const denyInboundConnection = (socket: MessageStream): boolean => {
    socket.addEventListener('message', ({ data }) => {
      if (data.byteLength > LAST_MESSAGE_MIN_BYTES) queueMicrotask(() => end(socket as Socket))
    })
    return false
  }

  const listener = await createHost({ connectionGater: { denyInboundConnection } })
  const dialer = await createHost({})
  test.after(() => Promise.all([dialer.node.stop(), listener.node.stop()]))

  let accepted: Connection | undefined
  listener.node.addEventListener('connection:open', ({ detail }) => {
    accepted = detail
  })
  await listener.listen(multiaddr('/ip4/127.0.0.1/tcp/0'))
  await dialer.node.dial(listener.node.getMultiaddrs())
  await until('the inbound connection', () => accepted !== undefined)
  return accepted ?? assert.fail()
}

describe('a connection whose socket ends with the last message of the handshake', () => {
  for (const [how, end] of Object.entries(ENDINGS)) {
    it(`can be aborted if ${how} the socket`, async (test) => {
      const connection = await acceptEndedConnection(test, end)
      assert.notEqual(connection.status, 'open')
      assert.doesNotThrow(() => connection.abort(new Error('no more connections of this peer')))
    })
  }
})
