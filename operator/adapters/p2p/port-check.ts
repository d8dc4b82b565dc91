// Lets an unregistered user check its port (docs/decisions/0066-peers-and-relays.md). The client negotiates this protocol in
// place of an encryption, and sends a port number. The node responds with the client's IP address as it sees it, and
// connects to that port. So the client never gets a libp2p connection.

import { once } from 'node:events'
import { connect, isIP } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { tcp } from '@libp2p/tcp'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import { monotonicClock } from '../clock.ts'
import type { Encrypter, MessageStream } from './patches/noise.ts'
import { DialFilter } from './reachability.ts'
import { TokenBucket } from './token-bucket.ts'

export const PORT_CHECK = '/open-pools/port-check/1'
/** The rate limit for the dials of all port checks together. */
const DIAL_RATE = { burst: 16, perSecond: 0.2 }
/** The timeout of a dial. */
export const DIAL_MS = 3_000

/** Creates a fake libp2p encrypter that runs `exchange` on the raw socket, and then fails the connection. */
function createRawProtocol(
  exchange: (stream: MessageStream, receive: () => Promise<Buffer>) => Promise<unknown>,
): () => Encrypter {
  const secure: Encrypter['secureInbound'] = async (stream, options) => {
    await exchange(stream, async () =>
      Buffer.from((await once(stream, 'message', { signal: options?.signal }))[0].data.subarray()),
    )
    throw new Error('the port check is over')
  }

  return () => ({ protocol: PORT_CHECK, secureInbound: secure, secureOutbound: secure })
}

/**
 * Creates the encrypter that serves port checks. It dials only the client's own IP address, and sends no data there.
 * `getLocalAddresses` returns this node's addresses, for `DialFilter`.
 */
export function servePortChecks(getLocalAddresses: () => readonly Multiaddr[]): () => Encrypter {
  const dials = new TokenBucket(DIAL_RATE, monotonicClock.now())
  return createRawProtocol(async (stream, receive) => {
    const port = (await receive()).readUInt16BE()
    const [{ name, value: host = '' } = {}] = (
      stream as MessageStream & { readonly remoteAddr: Multiaddr }
    ).remoteAddr.getComponents()
    if (
      !dials.take(1, monotonicClock.now()) ||
      (await new DialFilter().targets(multiaddr(`/${name}/${host}/tcp/${port}`), getLocalAddresses())).length === 0
    )
      return

    const socket = connect({ host, port, signal: AbortSignal.timeout(DIAL_MS) }, () => socket.destroy()).on(
      'error',
      () => undefined,
    )
    stream.send(Buffer.from(host))
    // Wait for the client to hang up: closing now could discard the response.
    await receive()
  })
}

/**
 * Asks `node` to dial this machine at the port of `address`. Returns this machine's IP address as the node sees it.
 * Undefined if the node does not respond in time, or if `DialFilter` forbids dialing it.
 */
export async function requestDial(node: Multiaddr, address: Multiaddr): Promise<string | undefined> {
  let observedIp = ''
  const portCheck = createRawProtocol(async (stream, receive) => {
    const port = Number(address.getComponents()[1]?.value)
    stream.send(Uint8Array.of(port >> 8, port))
    observedIp = (await receive()).toString()
  })
  const client = await createLibp2p({ transports: [tcp()], connectionEncrypters: [portCheck] })
  // The node's owner controls its DNS name, and so how long that takes to resolve.
  const targets = await Promise.race([new DialFilter().targets(node, [address]), sleep(DIAL_MS, [], { ref: false })])
  await client.dial([...targets], { signal: AbortSignal.timeout(DIAL_MS) }).catch(() => undefined)
  await client.stop()
  // `isIP` accepts arbitrary text after "%" as an IPv6 zone, and the result is printed to a terminal.
  return isIP(observedIp) === 0 || observedIp.includes('%') ? undefined : observedIp
}
