import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { multiaddr } from '@multiformats/multiaddr'
import { createHost } from '#operator/adapters/p2p/host.ts'
import { assertPatchesApply } from '#operator/adapters/p2p/patches/self-test.ts'
import type { Connection } from '#operator/adapters/p2p/types.ts'
import '#test/support/steady-time.ts'

/** Returns the prototype from which each of the library's muxers has a method. */
async function findMuxerPrototype(method: string): Promise<object> {
  const [listener, dialer] = await Promise.all([createHost({}), createHost({})])
  await listener.listen(multiaddr('/ip4/127.0.0.1/tcp/0'))
  const { muxer } = (await dialer.node.dial(listener.node.getMultiaddrs())) as Connection & { readonly muxer: object }
  await Promise.all([dialer.node.stop(), listener.node.stop()])
  let prototype = Object.getPrototypeOf(muxer)
  while (!Object.hasOwn(prototype, method)) prototype = Object.getPrototypeOf(prototype)
  return prototype
}

describe('assertPatchesApply', () => {
  it('resolves with the installed libp2p', () => assertPatchesApply())

  it('throws LIBP2P_CHANGED if a wrapped method is gone', async (t) => {
    const prototype = await findMuxerPrototype('onRemoteStream')
    const original = Object.getOwnPropertyDescriptor(prototype, 'onRemoteStream') ?? assert.fail()
    Reflect.deleteProperty(prototype, 'onRemoteStream')
    t.after(() => Object.defineProperty(prototype, 'onRemoteStream', original))
    await assert.rejects(assertPatchesApply(), { code: 'LIBP2P_CHANGED' })
  })
})
