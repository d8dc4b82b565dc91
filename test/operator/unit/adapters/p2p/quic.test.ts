import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import { quic } from '@chainsafe/libp2p-quic'
import { multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import { Heartbeats } from '../../../../../operator/adapters/p2p/heartbeats.ts'
import { createHost } from '../../../../../operator/adapters/p2p/host.ts'
import { privateKeyFromSeed } from '../../../../../operator/adapters/p2p/identity.ts'
import { ENDING_MS } from '../../../../../operator/adapters/p2p/quic.ts'
import { seedOf } from '../../../../support/adapters/peers.ts'
import { until } from '../../../../support/adapters/wait.ts'

/** Dials a host without the operator's code, which allows so many streams at a time. */
async function dialLiar(t: TestContext, streams: number) {
  const liar = await createLibp2p({
    ...{ addresses: { listen: ['/ip4/127.0.0.1/udp/0/quic-v1'] }, connectionMonitor: { enabled: false } },
    transports: [quic({ maxConcurrentStreamLimit: streams, maxIdleTimeout: 60_000, shutdownTimeout: 10 })],
  })
  const { node, dial } = await createHost({})
  t.after(() => Promise.all([liar.stop(), node.stop()]))
  return { liar, connection: await dial(multiaddr(liar.getMultiaddrs()[0]), AbortSignal.timeout(60_000)) }
}

describe('a peer by QUIC', { timeout: 180_000 }, () => {
  it('that allows no stream keeps no operator from starting, and ends no heartbeats', async (t) => {
    const { connection } = await dialLiar(t, 0)
    const heartbeats = new Heartbeats({ key: await privateKeyFromSeed(seedOf(1)), network: 'test', since: 0 })
    assert.equal((await heartbeats.ask([connection], AbortSignal.timeout(50))).answers, 0)
  })

  it('that does not end its side of a stream loses its connection, so that nothing stays in memory', async (t) => {
    const { liar, connection } = await dialLiar(t, 8)
    // The garbage collector would end a stream that nobody holds.
    const kept: { readonly remoteWriteStatus: string }[] = []
    await liar.handle('/kept', (one) => void kept.push(Object.assign(one, { sendReset: () => {} })))
    const stream = await connection.newStream('/kept', { signal: AbortSignal.timeout(60_000) })
    const isEnded = (): boolean => kept[0]?.remoteWriteStatus !== 'writable'
    await until('its side of the stream', () => !isEnded(), 60_000)
    const timers = t.mock.method(globalThis, 'setTimeout')
    const cleared = t.mock.method(globalThis, 'clearTimeout')
    stream.abort(new Error('answered'))
    await until('the reset', isEnded, 60_000)
    assert.equal(connection.status, 'open')
    // Fires the timers of this length that still run.
    for (const { arguments: given, result } of timers.mock.calls) {
      if (given[1] === ENDING_MS && !cleared.mock.calls.some((call) => call.arguments[0] === result)) given[0]()
    }
    assert.equal(connection.status, 'aborted')
  })
})
