import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { Socket } from 'node:net'
import type { TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { queryObjects } from 'node:v8'
import { multiaddr } from '@multiformats/multiaddr'
import { toProducerId } from '#common/parse.ts'
import { CONNECT_MS, createHost, type Host } from '#operator/adapters/p2p/host.ts'
import { privateKeyFromSeed } from '#operator/adapters/p2p/identity.ts'
import { InboundLimiter } from '#operator/adapters/p2p/inbound-limiter.ts'
import { createCircuitTransport } from '#operator/adapters/p2p/patches/relay.ts'
import { sendHello } from '#operator/adapters/p2p/pending-peers.ts'
import { TokenBucket } from '#operator/adapters/p2p/token-bucket.ts'
import type { Connection } from '#operator/adapters/p2p/types.ts'
import { getPeerSeed, registeredAt } from '../adapters/peers.ts'
import { until } from '../adapters/wait.ts'
import { createPeerView, getPeerStatus, startTestNetwork } from './test-network.ts'
import { answerPings } from './test-nodes.ts'

export const CHURNS = [
  'an unknown peer with one key',
  'an unknown peer with new keys',
  'a member by TCP',
  'a member through a relay',
] as const
export type Churn = (typeof CHURNS)[number]

/** Objects of libp2p and Node that are still reachable, and the bytes of the whole heap. */
export type Retained = { readonly connections: number; readonly sockets: number; readonly heapBytes: number }

const MEMBER = 3
/** Connections after which the compiler has done most of its work, which takes heap too. */
const WARM_UP = 200

/** Switches the rate limits off, to save time: what leaks at any rate also leaks at the allowed one. */
function liftRateLimits(t: TestContext): void {
  // Not `t.mock`, which would keep the arguments of each call.
  const { take } = TokenBucket.prototype
  const { tryAdmitUnknown } = InboundLimiter.prototype
  TokenBucket.prototype.take = () => true
  InboundLimiter.prototype.tryAdmitUnknown = () => true
  t.after(() => {
    TokenBucket.prototype.take = take
    InboundLimiter.prototype.tryAdmitUnknown = tryAdmitUnknown
  })
}

/** Starts an open node, a hidden one and an attacker. Returns a function that makes one connection. */
async function startChurn(t: TestContext, churn: Churn): Promise<() => Promise<Connection>> {
  const [open, hidden] = await startTestNetwork(t, ['open', 'hidden'], [[1, 2]])
  open.registrations.push(await registeredAt(MEMBER, ''))
  for (const { node, self } of [open, hidden]) node.follow(createPeerView(self, open.registrations, [[1, 2, MEMBER]]))
  await until('the honest connection', () => getPeerStatus(open, hidden)?.connected === true)

  let direct: Connection | undefined
  const relay = { isMember: true, isWanted: true, direct }
  const seed = churn.startsWith('a member') ? getPeerSeed(MEMBER) : randomBytes(32)
  const attacker = await createHost({
    privateKey: await privateKeyFromSeed(seed),
    transports: [createCircuitTransport(() => Object.assign(relay, { direct }))],
  })
  t.after(() => attacker.node.stop())
  await answerPings(attacker.node)

  const dial = (host: Host, path = ''): Promise<Connection> =>
    host.dial(multiaddr(`${open.node.addresses()[0]}${path}`), AbortSignal.timeout(CONNECT_MS))

  return async () => {
    if (churn === 'a member through a relay') {
      if (direct?.status !== 'open') direct = await dial(attacker)
      return dial(attacker, `/p2p-circuit/p2p/${hidden.node.peerId}`)
    }

    const host = churn === 'an unknown peer with new keys' ? await createHost({}) : attacker
    const connection = await dial(host)
    await sendHello(connection, toProducerId(MEMBER))
    if (host !== attacker) await host.node.stop()
    return connection
  }
}

/**
 * Opens and closes `count` connections to real nodes in this process, after a warm-up. Returns how much
 * more stays in memory than before. `onConnection` may keep them, as a control.
 */
export async function churnConnections(
  t: TestContext,
  {
    churn,
    count,
    onConnection,
  }: { readonly churn: Churn; readonly count: number; readonly onConnection?: (connection: Connection) => void },
): Promise<Retained> {
  liftRateLimits(t)

  const connect = await startChurn(t, churn)
  let connectionClass: Connection['constructor'] = Object

  const run = async (times: number): Promise<void> => {
    for (let opened = 0, failed = 0; opened < times; ) {
      // A node may end a connection before its dial has returned.
      const connection = await connect().catch((error: unknown) => void assert.ok(++failed < 10 * times, String(error)))
      if (connection === undefined) continue
      opened++
      connectionClass = connection.constructor
      onConnection?.(connection)
      connection.abort(new Error('and another'))
    }
  }

  const measure = async (): Promise<Retained> => {
    // Timers refer to a connection until its time for the handshake is over.
    await sleep(CONNECT_MS + 1_000)
    // `queryObjects` collects the garbage first.
    return {
      connections: queryObjects(connectionClass, { format: 'count' }),
      sockets: queryObjects(Socket, { format: 'count' }),
      heapBytes: process.memoryUsage().heapUsed,
    }
  }

  await run(WARM_UP)

  const before = await measure()
  await run(count)

  const after = await measure()
  return {
    connections: after.connections - before.connections,
    sockets: after.sockets - before.sockets,
    heapBytes: after.heapBytes - before.heapBytes,
  }
}
