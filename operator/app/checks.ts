// The checks of an operator's beacon nodes and execution clients. `openpools doctor` runs them once. A running operator
// repeats them, and is ready only while they pass.
import { setTimeout as sleep } from 'node:timers/promises'
import { ChainError } from '#client/rpc/errors.ts'
import type { JsonRpc } from '#client/rpc/json-rpc.ts'
import { readText } from '#client/rpc/read-text.ts'
import { getErrorMessage } from '#common/errors.ts'
import type { Address } from '#common/ids.ts'
import { isHead, readEvents } from '#ethereum/beacon/api/event-stream.ts'
import { buildUrl, getData, toHttpError, toUnreachableError } from '#ethereum/beacon/api/rest.ts'
import { isSynced, MAX_SYNC_DISTANCE } from '#ethereum/execution/syncing.ts'
import { BeaconError } from '#ethereum/ports/beacon.ts'
import { getSlotAt, getSlotDurationMs, type SlotSchedule } from '#ethereum/spec/slots.ts'

/** What is wrong with a node, and what to do about it. */
export type Fault = { readonly found: string; readonly advice: string }

export type CheckResult =
  | { readonly status: 'passed'; readonly warning?: Fault }
  | { readonly status: 'failed'; readonly fault: Fault }
  | { readonly status: 'unreachable'; readonly reason: string }

const PASSED: CheckResult = { status: 'passed' }
const toFailed = (found: string, advice: string): CheckResult => ({ status: 'failed', fault: { found, advice } })

export type Check<Node> = {
  /** Slots until a node that has passed is checked again. */
  readonly intervalSlots: number
  /** Slots until a node that has not passed is checked again, if that is to be sooner than usual. */
  readonly retrySlots?: number
  /**
   * Checks a node. Call it through `runCheck`.
   * @throws Error if the node does not respond.
   */
  readonly run: (node: Node, signal: AbortSignal) => Promise<CheckResult>
}

/** Runs one check of one node. Never rejects. */
export function runCheck<Node>({ run }: Check<Node>, node: Node, signal: AbortSignal): Promise<CheckResult> {
  return run(node, signal).catch((error: unknown) => ({ status: 'unreachable', reason: getErrorMessage(error) }))
}

/** Advice for when the clock is right, and a node's slot still differs from the local one. */
export const SLOT_DURATION_HINT =
  'If the time is right, slots may have a new length: update the beacon node and this operator'

export type CheckedBeaconNode = {
  readonly url: string
  readonly spec: SlotSchedule
}
export type CheckedClient = { readonly rpc: Pick<JsonRpc, 'request'>; readonly registry: Address }

/** In both lists, the position of the check whether a node is synced. It is the one that duties depend on. */
export const SYNC_CHECK = 0

export const BEACON_CHECKS: readonly Check<CheckedBeaconNode>[] = [
  { intervalSlots: 1, run: checkSync },
  { intervalSlots: 32, run: checkEvents },
  // This check runs rarely, because a node may serialize the whole state before it answers.
  { intervalSlots: 1_800, run: checkStates },
]

export const EXECUTION_CHECKS: readonly Check<CheckedClient>[] = [
  // One bad answer must not stay on record for long enough to move the lease.
  { intervalSlots: 4, retrySlots: 1, run: checkClientSync },
  { intervalSlots: 32, run: checkLogs },
]

const REQUEST_TIMEOUT_MS = 5_000
const STATE_TIMEOUT_MS = 50_000
/** How many slots `checkEvents` waits for a new head. Without one, the check is inconclusive and passes. */
const HEAD_WAIT_SLOTS = 3
/** The shortest grace period for a head event. */
const MIN_EVENT_GRACE_MS = 2_000
const OFFLINE_WARNING: Fault = {
  found: 'follows the chain, but reports its execution client as offline',
  advice: 'check the connection between the two: without it the node builds no blocks',
}
const WAIT_FOR_SYNC = 'wait until it is synced'

async function readSyncStatus(url: string, signal: AbortSignal) {
  const response = Object(
    await getData({ url, path: '/eth/v1/node/syncing', timeoutMs: REQUEST_TIMEOUT_MS }, signal),
  ) as Record<string, unknown>
  return { response, head: Number(response.head_slot), distance: Number(response.sync_distance) }
}

async function checkSync({ url, spec }: CheckedBeaconNode, signal: AbortSignal): Promise<CheckResult> {
  const slotNow = (): number => Math.max(0, getSlotAt(spec, Date.now()))
  const slotAtRequest = slotNow()
  const { response, head, distance } = await readSyncStatus(url, signal)
  // Some nodes say `el_offline` after one slow answer, and work on. It counts only if the head confirms it.
  const isOffline = response.el_offline === true
  if (isOffline && (distance > MAX_SYNC_DISTANCE || response.is_optimistic === true))
    return toFailed('has no execution client', 'start the execution client that it uses')
  if (distance > (response.is_syncing === true ? MAX_SYNC_DISTANCE : spec.slotsPerEpoch))
    return toFailed(`is ${distance} slots behind`, WAIT_FOR_SYNC)
  if (response.is_optimistic === true) return toFailed('waits for its execution client', 'wait until that is synced')
  // `head + distance` is the current slot by the node's clock. It is compared with the local slot before the request
  // in one direction and after it in the other, so that latency never counts as clock skew.
  const clockAhead = slotAtRequest - head - distance
  const clockBehind = head + distance - slotNow()
  // One slot of difference is tolerated. But some nodes report a sync distance of 0 whenever they are not syncing, even
  // after empty slots. Their `head + distance` then lags, so the local clock may be a whole epoch ahead of it.
  const isSkewed = clockAhead > (distance === 0 ? spec.slotsPerEpoch : 1) || clockBehind > 1
  if (!isSkewed) return isOffline ? { status: 'passed', warning: OFFLINE_WARNING } : PASSED
  const skew = clockAhead > 1 ? `${clockAhead} slots ahead` : `${clockBehind} slots behind`
  const found = `disagrees about the time: this clock is ${skew}`
  const clockAdvice = `set the clock of both machines, and keep them right with NTP. ${SLOT_DURATION_HINT}`
  // With a distance of 0, the node does not reveal its own clock. Its head may simply be old.
  if (clockAhead > 1 && distance === 0) {
    return toFailed(found, `check whether the node is overloaded or has no peers. Otherwise ${clockAdvice}`)
  }
  return toFailed(found, clockAdvice)
}

/** Checks that a head event arrives in time. A proxy that buffers responses delays it. */
async function checkEvents({ url, spec }: CheckedBeaconNode, signal: AbortSignal): Promise<CheckResult> {
  const slotMs = getSlotDurationMs(spec, Date.now())
  const done = new AbortController()
  const checkSignal = AbortSignal.any([signal, done.signal])
  const graceMs = Math.max(MIN_EVENT_GRACE_MS, slotMs / 3)
  const advice =
    'disable proxy buffering for /eth/v1/events (nginx: proxy_buffering off), or give the URL of the node itself'
  const waitForHeadEvent = (topic: string) =>
    new Promise<CheckResult>((resolve, reject) => {
      const handlers = {
        onOpen() {},
        onEvent: ({ type }: { readonly type: string }) => isHead(type) && resolve(PASSED),
      }
      const idleMs = 2 * (HEAD_WAIT_SLOTS * slotMs + graceMs)
      readEvents({ url, topics: [topic], idleMs }, handlers, checkSignal).then(
        () => reject(new Error('the stream has ended')),
        reject,
      )
    })
  // A node need not have both topics.
  const eventArrived = Promise.any(['head', 'head_v2'].map(waitForHeadEvent)).catch(
    ({ errors: [error] }: AggregateError) => {
      if (error instanceof BeaconError && error.data.status !== undefined)
        return toFailed(`does not serve events: ${getErrorMessage(error)}`, advice)
      throw error
    },
  )
  const watchHeadByPolling = async (): Promise<CheckResult> => {
    const wait = (ms: number) => sleep(ms, undefined, { signal: checkSignal })
    // The stream has to be open before the head moves.
    await wait(graceMs / 2)
    const { head } = await readSyncStatus(url, checkSignal)
    for (let polls = 0; polls < 4 * HEAD_WAIT_SLOTS; polls++) {
      await wait(slotMs / 4)
      const now = await readSyncStatus(url, checkSignal)
      // A syncing node emits no head events.
      if (now.head === head || now.response.is_syncing === true) continue
      await wait(graceMs)
      return toFailed('has a new head, but its events are held back', advice)
    }
    return PASSED
  }
  return Promise.race([eventArrived, watchHeadByPolling()]).finally(() => done.abort())
}

/**
 * Checks that the node serves full beacon states. The operator builds Merkle proofs of validator balances from them,
 * which the contracts need for the token price and for the producers' pay. The body is not downloaded.
 */
async function checkStates({ url }: CheckedBeaconNode, signal: AbortSignal): Promise<CheckResult> {
  const path = '/eth/v2/debug/beacon/states/head'
  const response = await fetch(buildUrl(url, path), {
    headers: { accept: 'application/octet-stream' },
    redirect: 'manual',
    signal: AbortSignal.any([signal, AbortSignal.timeout(STATE_TIMEOUT_MS)]),
  }).catch((error: unknown) => {
    throw toUnreachableError(path, error)
  })
  if (response.ok) {
    await response.body?.cancel()
    return PASSED
  }
  const found = `does not serve full states: ${toHttpError({ path, response, detail: await readText(response) }).message}`
  return toFailed(found, 'turn on its debug API, and let a proxy pass it: balance proofs and pay need it')
}

async function checkClientSync({ rpc }: CheckedClient, signal: AbortSignal): Promise<CheckResult> {
  return isSynced(await rpc.request('eth_syncing', [], signal)) ? PASSED : toFailed('is syncing', WAIT_FOR_SYNC)
}

/** Checks that the client serves logs. Only those of the latest block are requested: the operator needs no old ones. */
async function checkLogs({ rpc, registry }: CheckedClient, signal: AbortSignal): Promise<CheckResult> {
  const advice = 'let it serve eth_getLogs, or use another client'
  try {
    const logs = await rpc.request(
      'eth_getLogs',
      [{ address: registry, fromBlock: 'latest', toBlock: 'latest' }],
      signal,
    )
    return Array.isArray(logs) ? PASSED : toFailed('does not serve logs: expected a list', advice)
  } catch (error) {
    const hasResponded = error instanceof ChainError && (error.code === 'REFUSED' || error.data.status !== undefined)
    if (!hasResponded) throw error
    return toFailed(`does not serve logs: ${getErrorMessage(error)}`, advice)
  }
}
