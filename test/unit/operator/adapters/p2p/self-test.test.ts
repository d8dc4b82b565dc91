import assert from 'node:assert/strict'
import { Server } from 'node:net'
import { describe, it, type TestContext } from 'node:test'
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

/** Simulates a machine on which every step takes `stepMs`: all timeouts up to that length expire. */
function slowDown(t: TestContext, stepMs: number): void {
  const { timeout } = AbortSignal
  t.mock.method(AbortSignal, 'timeout', (ms: number) => {
    if (ms > stepMs) return timeout(ms)

    const controller = new AbortController()
    setImmediate(() => controller.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError')))
    return controller.signal
  })
}

describe('assertPatchesApply', () => {
  it('resolves with the installed libp2p', () => assertPatchesApply())

  it('resolves on a machine that is too slow for the default timeouts of libp2p', async (t) => {
    slowDown(t, 15_000)
    await assertPatchesApply()
  })

  it('throws TIMEOUT, after which the operator tries again, on a machine that stalls for a minute', async (t) => {
    slowDown(t, 60_000)
    await assert.rejects(assertPatchesApply(), { code: 'TIMEOUT', message: /self-test of libp2p .* overloaded/ })
  })

  it('names itself and the cause in any other failure', async (t) => {
    t.mock.method(Server.prototype, 'listen', () => assert.fail('no loopback interface'))
    await assert.rejects(assertPatchesApply(), {
      code: 'SELF_TEST_FAILED',
      message: /self-test of libp2p .*127\.0\.0\.1.*no loopback interface/s,
    })
  })

  it('throws LIBP2P_CHANGED if a wrapped method is gone', async (t) => {
    const prototype = await findMuxerPrototype('onRemoteStream')
    const original = Object.getOwnPropertyDescriptor(prototype, 'onRemoteStream') ?? assert.fail()
    Reflect.deleteProperty(prototype, 'onRemoteStream')
    t.after(() => Object.defineProperty(prototype, 'onRemoteStream', original))
    await assert.rejects(assertPatchesApply(), { code: 'LIBP2P_CHANGED' })
  })
})
