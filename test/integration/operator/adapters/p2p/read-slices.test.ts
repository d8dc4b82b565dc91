import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { multiaddr } from '@multiformats/multiaddr'
import { toProducerId } from '#common/parse.ts'
import { encodeEnvelopeHeader, getChannelProtocol } from '#operator/adapters/p2p/envelopes.ts'
import { encodeFrameHeader } from '#operator/adapters/p2p/frames.ts'
import { createHost } from '#operator/adapters/p2p/host.ts'
import { privateKeyFromSeed } from '#operator/adapters/p2p/identity.ts'
import { RELAY_LIMITS } from '#operator/adapters/p2p/limits.ts'
import { readInSlices, SLICE_BYTES } from '#operator/adapters/p2p/patches/read-slices.ts'
import { PeerBudget } from '#operator/adapters/p2p/peer-budget.ts'
import type { Connection, Stream } from '#operator/adapters/p2p/types.ts'
import { getPeerSeed, oneCluster, registeredAt } from '#test/support/adapters/peers.ts'
import { answerPings, useTestNodes } from '#test/support/p2p/test-nodes.ts'

const COUNT = 4_000
const MESSAGE = Buffer.concat([
  encodeFrameHeader(9),
  encodeEnvelopeHeader({ from: toProducerId(2), to: toProducerId(1), bytes: Buffer.of() }),
  Buffer.of(1),
])
const times = (count: number, bytes: Buffer): Buffer => Buffer.alloc(count * bytes.length, bytes)

/** Writes a frame of yamux for each message, and so many frames in each message of Noise. */
const inFrames =
  (batchSize: number) =>
  (stream: Stream, connection: Connection): void => {
    const header = Buffer.alloc(12)
    header.writeUInt32BE(Number(stream.id), 4)
    header.writeUInt32BE(MESSAGE.length, 8)

    const { muxer } = connection as unknown as { readonly muxer: { send(bytes: Uint8Array): boolean } }
    for (let sent = 0; sent < COUNT; sent += batchSize) muxer.send(times(batchSize, Buffer.concat([header, MESSAGE])))
  }

const atOnce = (stream: Stream): unknown => stream.send(times(COUNT, MESSAGE))

describe('readInSlices', { timeout: 180_000 }, () => {
  const { start, raw } = useTestNodes()

  for (const [name, flood] of [
    ['messages', atOnce],
    ['frames of yamux', inFrames(COUNT)],
    ['messages of Noise', inFrames(1)],
  ] as const) {
    it(`spreads a burst of tiny ${name} over many turns of the event loop, and loses nothing`, async (t) => {
      const node = await start(1)
      node.follow(oneCluster([await registeredAt(2, '')]))

      const byzantine = await createHost({ privateKey: await privateKeyFromSeed(getPeerSeed(2)) })
      raw.add(byzantine.node)
      await answerPings(byzantine.node)

      const address = multiaddr(node.addresses()[0])
      const connection = await byzantine.dial(address, t.signal)
      const stream = await connection.newStream(getChannelProtocol('duty'))
      // Each message takes a millisecond, and nothing else takes time.
      let handled = 0
      const begin = performance.now()
      t.mock.method(performance, 'now', () => begin + handled)
      node.onMessage('duty', () => handled++)
      flood(stream, connection)

      for (let before = 0; handled < COUNT && !t.signal.aborted; ) {
        await nextTurn()

        const received = node.status()[0]?.received ?? 0
        assert.ok(received - before < 1_500, `${received - before} messages in one turn`)

        before = received
      }
    })
  }

  it('pauses the socket, or aborts the connection without a ban, instead of buffering a burst', async (t) => {
    let now = 0
    t.mock.method(performance, 'now', () => now)

    const calls: string[] = []
    const connection = { status: 'open', onData: (_: Uint8Array) => (now += 10), abort: () => calls.push('abort') }
    const source = { sendPause: () => calls.push('pause'), sendResume: () => calls.push('resume') }
    readInSlices(connection, new PeerBudget(() => calls.push('offence')), source)
    connection.onData(Buffer.alloc(2 * SLICE_BYTES))
    assert.deepEqual(calls, ['pause'])

    await nextTurn()
    connection.onData(Buffer.alloc(RELAY_LIMITS.waiting.perCircuit + 1))
    assert.deepEqual(calls, ['pause', 'resume', 'abort'])
  })
})
