import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { noise } from '@libp2p/noise'
import { tcp } from '@libp2p/tcp'
import { yamux } from '@libp2p/yamux'
import { createLibp2p } from 'libp2p'
import { patchLengthDecoder } from '#operator/adapters/p2p/patches/noise-lengths.ts'
import { until } from '#test/support/adapters/wait.ts'

type MakeNoise = ReturnType<typeof noise>
type Decoder = { lengthDecoder(bytes: unknown): number }

/** The encrypted connections of two hosts of the library as it comes. */
async function connections(): Promise<object[]> {
  const seen: object[] = []

  const recorded: MakeNoise = (components) => {
    const inner = noise()(components)

    const record = <R extends { connection: object }>(result: R): R => {
      seen.push(result.connection)
      return result
    }

    return {
      protocol: inner.protocol,
      secureOutbound: async (connection, options) => record(await inner.secureOutbound(connection, options)),
      secureInbound: async (connection, options) => record(await inner.secureInbound(connection, options)),
    }
  }

  const start = () =>
    createLibp2p({
      addresses: { listen: ['/ip4/127.0.0.1/tcp/0'] },
      transports: [tcp()],
      connectionEncrypters: [recorded],
      streamMuxers: [yamux()],
    })
  const nodes = await Promise.all([start(), start()])
  const [caller, called] = nodes
  if (caller === undefined || called === undefined) throw new Error('expected two hosts')
  await caller.dial(called.getMultiaddrs())
  await until('both sides', () => seen.length === 2)
  await Promise.all(nodes.map((node) => node.stop()))
  return seen
}

const received = (...bytes: number[]) => ({
  byteLength: bytes.length,
  getUint16: (at: number) => Buffer.from(bytes).readUInt16BE(at),
})

function catchError(decoder: Decoder, bytes: unknown): unknown {
  try {
    return assert.fail(`expected an error, got ${decoder.lengthDecoder(bytes)}`)
  } catch (error) {
    return error
  }
}

describe('patchLengthDecoder', () => {
  it("replaces the library's decoder, which throws whenever it needs more bytes", async () => {
    for (const connection of await connections()) {
      assert.ok('decoder' in connection)

      const decoder = connection.decoder as Decoder
      const original = decoder.lengthDecoder
      assert.ok(catchError(decoder, received(1)) instanceof RangeError)

      patchLengthDecoder(connection)
      assert.notEqual(decoder.lengthDecoder, original)
      assert.equal(decoder.lengthDecoder(received(1, 2, 3)), 0x0102)
      for (const part of [[], [1]])
        assert.ok(part.length < 2 + decoder.lengthDecoder(received(...part)), 'not all of a message')
    }
  })

  it('throws if the library has no such decoder', () => {
    assert.throws(() => patchLengthDecoder({ decoder: { read: () => 0 } }), { code: 'LIBP2P_CHANGED' })
    assert.throws(() => patchLengthDecoder({}), { code: 'LIBP2P_CHANGED' })
  })
})
