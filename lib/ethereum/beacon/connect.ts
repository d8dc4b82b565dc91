import { setTimeout as sleep } from 'node:timers/promises'
import type { Log } from '#common/log.ts'
import { withFailover } from '../endpoints/failover.ts'
import type { ChainSpec } from '../ports/beacon.ts'
import { applyPreset } from './api/preset.ts'
import { loadBeaconSpec } from './api/spec.ts'
import { createBlockSummarizer } from './blocks/summarizer.ts'
import { type BeaconNodes, joinBeaconNodes } from './multi-node/multi-node.ts'
import type { SyncFaults } from './multi-node/ranking.ts'
import type { BeaconNodeClient } from './node.ts'

/** If a node has not responded after this time, the spec is requested from the next node too. */
const HEDGE_DELAY_MS = 2_000
/** How long startup waits for each node's chain check. A slower node is checked on its first request. */
const CHAIN_CHECK_TIMEOUT_MS = 3_000

/**
 * Reads the chain's parameters, sets Lodestar's preset, and then loads the code that needs it. No
 * other code may import Lodestar before.
 * @throws BeaconError
 */
export async function connectBeaconNode(
  { url, log }: { readonly url: string; readonly log: Log },
  signal?: AbortSignal,
): Promise<BeaconNodeClient> {
  const spec = await loadBeaconSpec(url, signal)
  applyPreset(spec)

  const { createBeaconNode } = await import('./node.ts')
  return createBeaconNode({ url, spec, log })
}

/**
 * Reads the chain's parameters from the first node that answers.
 * @throws BeaconError
 */
export function loadFirstSpec(urls: readonly string[], signal?: AbortSignal): Promise<ChainSpec> {
  return withFailover({ servers: urls, request: (url) => loadBeaconSpec(url, signal), hedgeAfterMs: HEDGE_DELAY_MS })
}

export type NodesOptions = SyncFaults & {
  /** The URLs in the order of preference. */
  readonly urls: readonly string[]
  /** The parameters of the chain, as one of the nodes gave them. */
  readonly spec: ChainSpec
  readonly log: Log
}

/**
 * Opens several beacon nodes as one, with a spec that was loaded before. A node of another chain is not used, and its
 * health says so.
 */
export async function openBeaconNodes({ urls, spec, log, getSyncFault }: NodesOptions): Promise<BeaconNodes> {
  applyPreset(spec)

  const { createBeaconNode } = await import('./node.ts')
  const summarizer = createBlockSummarizer(spec)
  const nodes = urls.map((url) => createBeaconNode({ url, spec, log, summarizer }))
  if (nodes.length > 1)
    await Promise.race([
      Promise.allSettled(nodes.map((node) => node.checkChain())),
      sleep(CHAIN_CHECK_TIMEOUT_MS, undefined, { ref: false }),
    ])
  return joinBeaconNodes({ nodes, spec, log, getSyncFault })
}
