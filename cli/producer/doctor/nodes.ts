// The checks of the beacon nodes and execution clients.

import { readDeployment } from '#client/deployment/deployment.ts'
import { getErrorMessage } from '#common/errors.ts'
import type { Address } from '#common/ids.ts'
import { createReader } from '#contracts/contracts.ts'
import { withFailover } from '#ethereum/endpoints/failover.ts'
import type { ChainRpc } from '#ethereum/execution/rpc.ts'
import type { ChainSpec } from '#ethereum/ports/beacon.ts'
import { describeMissingFork, type MissingFork } from '#operator/app/forks/outdated-nodes.ts'
import { type Check, runCheck } from '#operator/app/health/checks.ts'
import { createEthCall, readCheckedDeployment } from '#operator/app/node/execution.ts'
import { redactUrl } from '#rpc/url.ts'
import { describeExpectedCustody, readCustodyCount } from '../shared/custody.ts'
import type { Line } from './line.ts'

const FAILOVER_DELAY_MS = 5_000
/** A beacon node or execution client, with the pending result of the first request to it. */
export type Probe<T> = { readonly what: string; readonly url: string; readonly response: Promise<T> }

/** Sends a first request to each URL. The label includes the URL only if there are several. */
export function probeAll<T>(
  kind: string,
  urls: readonly string[],
  request: (url: string) => Promise<T>,
): readonly Probe<T>[] {
  return urls.map((url) => ({
    what: urls.length === 1 ? kind : `${kind} ${redactUrl(url)}`,
    url,
    response: request(url),
  }))
}

/**
 * Returns the first successful response, in the order of preference.
 * @throws The error of one of the nodes if all fail.
 */
export const getFirstResponse = <T>(nodes: readonly Probe<T>[]): Promise<T> =>
  withFailover({ servers: nodes, request: ({ response }) => response, hedgeAfterMs: FAILOVER_DELAY_MS })

/** Returns the responses of all nodes that have answered. */
async function listResponses<T>(nodes: readonly Probe<T>[]) {
  const results = await Promise.allSettled(
    nodes.map(async ({ what, response }) => ({ name: what, value: await response })),
  )
  return results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []))
}

/** Returns a check that passes if `find` finds no fork that the node lacks. */
export const toForkCheck = (find: () => Promise<MissingFork | undefined>): Pick<Check<unknown>, 'run'> => ({
  async run() {
    const fork = await find()
    return fork ? { status: 'failed', fault: { weight: 'minor', ...describeMissingFork(fork) } } : { status: 'passed' }
  },
})

/** Returns a finding for each check that a node does not pass, or `summary` if it passes all. */
export async function checkNode<Node>(
  { what, node, summary }: { readonly what: string; readonly node: Node; readonly summary: string },
  checks: readonly Pick<Check<Node>, 'run'>[],
  signal: AbortSignal,
): Promise<readonly Line[]> {
  const findings: Line[] = []

  for (const result of await Promise.all(checks.map((check) => runCheck(check, node, signal)))) {
    if (result.status === 'unproven') findings.push({ what, found: result.reason, isUnproven: true })
    if (result.status === 'failed') findings.push({ what, found: result.fault.found, advice: result.fault.advice })
    if (result.status === 'unreachable') findings.push({ what, found: 'cannot be checked', advice: result.reason })
  }

  return findings.length > 0 ? findings : [{ what, found: summary }]
}

export type Nodes = { readonly beacons: readonly Probe<ChainSpec>[]; readonly clients: readonly Probe<ChainRpc>[] }

/** Checks that all reachable nodes are on the deployment's chain. */
export async function checkNetwork(registry: Address, { beacons, clients }: Nodes, signal: AbortSignal): Promise<Line> {
  const what = 'network'
  const specs = await listResponses(beacons)
  const rpcs = await listResponses(clients)
  if (specs.length === 0 || rpcs.length === 0)
    return { what, found: 'cannot be checked', advice: 'fix the nodes first' }

  for (const beacon of specs) {
    for (const { name, value: rpc } of rpcs) {
      try {
        await readCheckedDeployment({ rpc, call: createEthCall(rpc, signal), registry, spec: beacon.value }, signal)
      } catch (error) {
        return { what, found: `is not confirmed by the ${beacon.name} and the ${name}`, advice: getErrorMessage(error) }
      }
    }
  }

  return { what, found: `${specs.length + rpcs.length === 2 ? 'both' : 'all'} nodes are on its chain` }
}

/** Reports the blob data that each beacon node keeps, and will keep. If a node is down, other findings say so. */
export async function checkCustody(
  { registry, producers }: { readonly registry: Address; readonly producers: number },
  { beacons, clients }: Nodes,
  signal: AbortSignal,
): Promise<Line> {
  const counts = await Promise.all(beacons.map(({ url }) => readCustodyCount(url, signal)))
  const present = beacons.map(({ what }, index) =>
    counts[index] === undefined
      ? `the ${what} does not report its data columns`
      : `the ${what} keeps ${counts[index]} data columns`,
  )
  const deployment = await getFirstResponse(clients)
    .then((rpc) => readDeployment(createEthCall(rpc, signal), registry))
    .catch(() => undefined)
  const isReported = !counts.includes(undefined)
  const expected = deployment === undefined ? '' : `. ${describeExpectedCustody(deployment.parameters, producers)}`
  return { what: 'custody', found: present.join(', ') + expected, ...(!isReported && { isUnproven: true }) }
}

export async function connectReader(
  registry: Address,
  clients: Nodes['clients'],
  signal: AbortSignal,
): Promise<ReturnType<typeof createReader>> {
  const rpc = await getFirstResponse(clients)
  return createReader({ rpc, deployment: await readDeployment(createEthCall(rpc, signal), registry) })
}
