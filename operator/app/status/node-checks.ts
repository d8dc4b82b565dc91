import { setTimeout as sleep } from 'node:timers/promises'
import { JsonRpc } from '#client/rpc/json-rpc.ts'
import { redactUrl } from '#client/rpc/url.ts'
import type { Address } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import { logFailure } from '#ethereum/background.ts'
import { getSlotDurationMs } from '#ethereum/spec/slots.ts'
import { BEACON_CHECKS, type Check, type CheckedBeaconNode, EXECUTION_CHECKS, type Fault, runCheck } from '../checks.ts'

/** The current faults, indexed by check and then by URL. Undefined where a node passes, or has not been checked yet. */
export type NodeFaults = Readonly<Record<'beacon' | 'execution', readonly (readonly (Fault | undefined)[])[]>>

type Nodes = {
  readonly beaconUrls: readonly string[]
  readonly rpcUrls: readonly string[]
  readonly registry: Address
  readonly spec: CheckedBeaconNode['spec']
  readonly log: Log
}

/** A node that has not passed a check is checked again after at most this many slots. */
const RETRY_SLOTS = 8

/**
 * Repeats all checks of all nodes until the signal aborts, and logs each change. The returned arrays are updated in
 * place.
 */
export function watchNodes({ beaconUrls, rpcUrls, registry, spec, log }: Nodes, signal: AbortSignal): NodeFaults {
  const watch = <Node>(check: Check<Node>, urls: readonly string[], createNode: (url: string) => Node) => {
    const faults: (Fault | undefined)[] = urls.map(() => undefined)
    const repeat = async (url: string, index: number): Promise<void> => {
      const node = createNode(url)
      let hasWarned = false
      while (!signal.aborted) {
        const result = await runCheck(check, node, signal)
        const wasFailing = faults[index] !== undefined
        // An unreachable node keeps its last result. The endpoint's health reports that it is down.
        if (result.status === 'failed') {
          if (!wasFailing) log.warn('a node fails a check', { node: redactUrl(url), ...result.fault })
          faults[index] = result.fault
        } else if (result.status === 'passed') {
          if (wasFailing) log.info('a node passes a check again', { node: redactUrl(url) })
          faults[index] = undefined
          if (result.warning !== undefined && !hasWarned)
            log.warn('a node reports a problem', { node: redactUrl(url), ...result.warning })
          hasWarned = result.warning !== undefined
        }
        const slots =
          result.status === 'passed'
            ? check.intervalSlots
            : Math.min(check.intervalSlots, check.retrySlots ?? RETRY_SLOTS)
        await sleep(slots * getSlotDurationMs(spec, Date.now()), undefined, { signal, ref: false }).catch(
          () => undefined,
        )
      }
    }
    for (const [index, url] of urls.entries()) repeat(url, index).catch(logFailure(log, 'checking a node', signal))
    return faults
  }
  return {
    beacon: BEACON_CHECKS.map((check) => watch(check, beaconUrls, (url) => ({ url, spec }))),
    execution: EXECUTION_CHECKS.map((check) => watch(check, rpcUrls, (url) => ({ rpc: new JsonRpc(url), registry }))),
  }
}
