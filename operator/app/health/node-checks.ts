import { setTimeout as sleep } from 'node:timers/promises'
import type { Address } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import { logFailure } from '#ethereum/background.ts'
import { getSlotDurationMs } from '#ethereum/spec/slots.ts'
import { JsonRpc } from '#rpc/json-rpc.ts'
import { redactUrl } from '#rpc/url.ts'
import { BEACON_CHECKS, type Check, type CheckedBeaconNode, EXECUTION_CHECKS, type Fault, runCheck } from './checks.ts'

/** Returns the checks that the node at an index has failed when they last ran. */
export type NodeFaults = Readonly<Record<'beacon' | 'execution', (index: number) => readonly Fault[]>>

type Nodes = {
  readonly beaconUrls: readonly string[]
  readonly rpcUrls: readonly string[]
  readonly registry: Address
  readonly spec: CheckedBeaconNode['spec']
  readonly log: Log
}

/** A node that has not passed a check is checked again after at most this many slots. */
const RETRY_SLOTS = 8
/** A check that gets no answer this many times in a row is reported, because the node may answer all other requests. */
const MAX_UNANSWERED = 3
const UNANSWERED_ADVICE = 'check that the node, and any proxy in front of it, responds to this request in time'

/** Repeats all checks of all nodes until the signal aborts, and logs each change. */
export function watchNodes({ beaconUrls, rpcUrls, registry, spec, log }: Nodes, signal: AbortSignal): NodeFaults {
  const watch = <Node>(check: Check<Node>, node: Node, url: string): (() => Fault | undefined) => {
    let fault: Fault | undefined
    let unanswered = { count: 0, reason: '' }

    const repeat = async (): Promise<void> => {
      while (!signal.aborted) {
        const result = await runCheck(check, node, signal)
        unanswered =
          result.status === 'unreachable'
            ? { count: unanswered.count + 1, reason: result.reason }
            : { count: 0, reason: '' }

        // An unreachable node keeps its last result. The endpoint's health reports that it is down.
        if (result.status === 'failed') {
          const { found, advice } = result.fault
          if (fault === undefined) log.warn('node check failed', { node: redactUrl(url), found, advice })
          fault = result.fault
        } else if (result.status === 'passed') {
          if (fault !== undefined) log.info('node check passed again', { node: redactUrl(url) })
          fault = undefined
        }

        const slots = Math.min(
          check.getIntervalSlots(spec),
          result.status === 'passed' ? Infinity : (check.retrySlots ?? RETRY_SLOTS),
        )
        await sleep(slots * getSlotDurationMs(spec, Date.now()), undefined, { signal, ref: false })
      }
    }

    repeat().catch(logFailure(log, 'checking a node', signal))

    return () => {
      if (fault !== undefined || unanswered.count < MAX_UNANSWERED) return fault
      return { weight: 'minor', found: `cannot be checked: ${unanswered.reason}`, advice: UNANSWERED_ADVICE }
    }
  }

  const beacon = beaconUrls.map((url) => BEACON_CHECKS.map((check) => watch(check, { url, spec }, url)))
  const execution = rpcUrls.map((url) =>
    EXECUTION_CHECKS.map((check) => watch(check, { rpc: new JsonRpc(url), registry }, url)),
  )
  const select = (nodes: typeof beacon) => (index: number) =>
    nodes[index]?.flatMap((getFault) => getFault() ?? []) ?? []
  return { beacon: select(beacon), execution: select(execution) }
}
