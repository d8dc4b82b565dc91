import { multiaddr } from '@multiformats/multiaddr'
import { getErrorMessage } from '#common/errors.ts'
import { createHost } from '../host.ts'
import { PatchError, requireMethod } from './override.ts'

const PROTOCOL = '/open-pools/self-test/1'
const SELF_TEST = 'the self-test of libp2p (a connection to itself on 127.0.0.1)'
const TIMEOUT_MS = 30_000

/**
 * Connects two throwaway hosts on loopback, and opens a stream. Most patches apply to per-connection objects, so
 * without this test an incompatible libp2p would show only as peers that never connect.
 * @throws PatchError. TIMEOUT says nothing about the patches, so the caller should try again.
 */
export async function assertPatchesApply(): Promise<void> {
  const signal = AbortSignal.timeout(TIMEOUT_MS)

  try {
    await connectToSelf(signal)
  } catch (cause) {
    if (cause instanceof PatchError) throw cause

    if (signal.aborted) {
      const message = `${SELF_TEST} took more than ${TIMEOUT_MS / 1_000} s: is this machine overloaded?`
      throw new PatchError('TIMEOUT', message, {}, { cause })
    }

    const advice = 'Check that the firewall allows loopback connections, and run npm ci'
    throw new PatchError('SELF_TEST_FAILED', `${SELF_TEST} failed: ${getErrorMessage(cause)}. ${advice}`, {}, { cause })
  }
}

async function connectToSelf(signal: AbortSignal): Promise<void> {
  // The signal has to expire first. A timeout of the listener would reach the dialer as a reset connection.
  const connectionManager = {
    inboundUpgradeTimeout: 2 * TIMEOUT_MS,
    inboundStreamProtocolNegotiationTimeout: 2 * TIMEOUT_MS,
  }
  const [listener, dialer] = await Promise.all([createHost({ connectionManager }), createHost({})])

  try {
    await listener.node.handle(PROTOCOL, () => {})
    await listener.listen(multiaddr('/ip4/127.0.0.1/tcp/0'))

    // `node.dial` would give up after 6 s, whatever the signal.
    const connection = await dialer.dial(multiaddr(listener.node.getMultiaddrs()[0]), signal)
    // The relay wraps this method of a circuit's stream.
    requireMethod(await connection.newStream(PROTOCOL, { signal }), 'onData')
  } finally {
    await Promise.all([dialer.node.stop(), listener.node.stop()])
  }
}
