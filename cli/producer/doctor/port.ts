import { randomInt } from 'node:crypto'
import { connect, createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { readDeployment } from '#client/deployment/deployment.ts'
import type { Address } from '#common/ids.ts'
import { toProducerId } from '#common/parse.ts'
import { createReader } from '#contracts/contracts.ts'
import type { Contracts } from '#contracts/ports.ts'
import { readLastIds, readNetwork } from '#contracts/views.ts'
import { ChainRpc } from '#ethereum/execution/rpc.ts'
import { hasEndpoint, tryParsePeerAddress } from '#operator/adapters/p2p/identity.ts'
import { DIAL_MS, requestDial } from '#operator/adapters/p2p/port-check.ts'
import { DialFilter, isLoopback } from '#operator/adapters/p2p/reachability.ts'
import { describeReachability, LOOPBACK_ADVICE } from '#operator/app/health/limits.ts'
import { createEthCall } from '#operator/app/node/execution.ts'
import type { Line } from './line.ts'

/** More producers are sampled than nodes are needed, because many have no open port. */
const SAMPLED_PRODUCERS = 100
const MAX_NODES = 10

/**
 * Returns the endpoints of a random sample of registered nodes.
 * @throws ChainError
 */
export async function sampleNodes(reader: Pick<Contracts, 'read'>): Promise<readonly Multiaddr[]> {
  const { producerId: last } = await readLastIds(reader, 'latest')
  const ids = new Set<number>()
  while (ids.size < Math.min(SAMPLED_PRODUCERS, last)) ids.add(1 + randomInt(last))
  const { producers } = await readNetwork(reader, { producers: [...ids].map(toProducerId), pools: [] }, 'latest')
  const peerAddresses = [...producers.values()]
    .filter(({ isBondWithdrawn }) => !isBondWithdrawn)
    .flatMap(tryParsePeerAddress)
  return [...new Map(peerAddresses.filter(hasEndpoint).map(({ peerId, address }) => [peerId, address])).values()].slice(
    0,
    MAX_NODES,
  )
}

/** Does the same as `sampleNodes`, by the URL of an execution client. */
export async function sampleNodesByUrl(url: string, registry: Address): Promise<readonly Multiaddr[]> {
  const signal = AbortSignal.timeout(60_000)
  const rpc = await ChainRpc.connect({ url }, signal)
  return sampleNodes(createReader({ rpc, deployment: await readDeployment(createEthCall(rpc, signal), registry) }))
}

/**
 * Listens on the port of `address`, and asks `nodes` to dial it. Falls back to dialing it from this machine if no node
 * does, or if another program has the port. Returns the result, with advice if there is a problem.
 */
export async function checkPort(
  address: string,
  nodes: readonly Multiaddr[],
): Promise<ReturnType<typeof describeReachability> & { readonly isUnproven?: true }> {
  const endpoint = multiaddr(address)
  const [, , host = '', , port] = address.split('/')
  const ips = await new DialFilter().resolveIps(endpoint)
  if (ips.length === 0)
    return { found: `${host} has no IP address`, advice: 'check the name’s spelling and its DNS record' }

  let arrivals = 0
  // Count only connections that close without data, as a requested dial does. This program's own request sends data,
  // and arrives here if a producer has registered the same address.
  const server = createServer((socket) => {
    for (const event of ['data', 'error']) socket.on(event, () => socket.destroy())
    socket.on('end', () => arrivals++)
  })
  await new Promise<unknown>((resolve) => server.once('error', resolve).listen(Number(port), () => resolve(true)))

  try {
    const observedIps = server.listening ? await Promise.all(nodes.map((node) => requestDial(node, endpoint))) : []
    // Each node dials the IP address from which it saw the request. Only nodes that saw one of the host's own addresses
    // have tested `address`, so the result is "reached by `arrivals` of that many".
    const testers = observedIps.filter((ip) => ips.includes(ip ?? '')).length
    if (arrivals < testers) await sleep(DIAL_MS)
    if (testers > 0)
      return describeReachability({
        by: Math.min(arrivals, testers),
        of: testers,
        ...(isLoopback(endpoint) && { isLoopback: true }),
      })

    const otherIp = observedIps.find((ip) => ip !== undefined)
    const addressAdvice = 'check --address, unless this machine has both'
    if (otherIp !== undefined)
      return { found: `another operator sees this machine at ${otherIp}, not at ${host}`, advice: addressAdvice }

    const retryAdvice = observedIps.length === 0 ? {} : { advice: 'no other operator responded: try again in a minute' }
    const portInUseNote = server.listening
      ? ''
      : '. A local program is using that port: if it is not this operator, choose a different port'
    if (await isPortOpen(host, Number(port)))
      return {
        found: `${host} is reachable on port ${port}, tested only from this machine${portInUseNote}`,
        isUnproven: true,
        ...retryAdvice,
      }
    if (isLoopback(endpoint)) return { found: `${host} is unreachable on port ${port}`, advice: LOOPBACK_ADVICE }

    const advice = `open TCP port ${port} in the firewall, and forward it on the router. If your router does not let you dial your own address, run this command from another network`
    return { found: `${host} is unreachable on port ${port}, tested only from this machine`, advice }
  } finally {
    server.close()
  }
}

const isPortOpen = (host: string, port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect({ host, port, signal: AbortSignal.timeout(DIAL_MS) })
    socket.on('error', () => resolve(false))
    socket.once('connect', () => {
      socket.destroy()
      resolve(true)
    })
  })

/** Asks registered nodes to dial the address. If they cannot be read, other findings say why. */
export async function checkPortFromOutside(address: string, nodes: Promise<readonly Multiaddr[]>): Promise<Line> {
  return { what: 'port', ...(await checkPort(address, await nodes.catch(() => []))) }
}
