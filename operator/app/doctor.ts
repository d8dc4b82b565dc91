import { closeSync, existsSync, fsyncSync, openSync, rmSync, writeSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Multiaddr } from '@multiformats/multiaddr'
import { getData } from '../adapters/beacon/rest.ts'
import { loadBeaconSpec } from '../adapters/beacon/spec.ts'
import { createReader } from '../adapters/chain/contracts.ts'
import { readDeployment } from '../adapters/chain/deployment.ts'
import { toAmount } from '../adapters/chain/quantity.ts'
import { ChainRpc } from '../adapters/chain/rpc.ts'
import { shownUrl } from '../adapters/endpoint-url.ts'
import { statusSentence } from '../adapters/http-status.ts'
import { inTurn } from '../adapters/in-turn.ts'
import { readText } from '../adapters/read-text.ts'
import { ethText } from '../core/amounts.ts'
import { fetchReasonOf, reasonOf } from '../core/errors.ts'
import type { Address } from '../core/ids.ts'
import { toPublicKey, toRoot } from '../core/parse.ts'
import type { ChainSpec } from '../core/ports/beacon.ts'
import { FOLDER, publicKeysOf } from '../signer/open.ts'
import { checkPort, drawNodes } from './doctor-port.ts'
import { callTo, readNetwork } from './node/execution.ts'
import { relaysOf } from './relays.ts'
import { freeBytes } from './status/disk-space.ts'
import { LOW_BALANCE, portFinding, readStatus } from './status/table.ts'
import type { OperatorStatus } from './status.ts'

export type Checkup = {
  readonly dataDir: string
  readonly rpcUrls: readonly string[]
  readonly beaconUrls: readonly string[]
  readonly relayUrl?: string
  readonly directory: Address
  /** HTTP address of the operator, if it runs. */
  readonly url: string
  /** Multiaddr at which others reach the operator. Registered operators are asked to dial it. */
  readonly address?: string
}

/** What was found, and what to do about it. Without advice it is well. */
export type Finding = { readonly what: string; readonly found: string; readonly advice?: string }

/** Slots that a node's head may be old: some have no block. */
const SLOTS_BEHIND = 4
const SLOW_SYNC_MS = 20
const LEAST_DISK = 2 ** 30
/** An operator, and the 0.7 GB that it takes when it proves balances. */
const LEAST_MEMORY = 1.2 * 2 ** 30
const SYNCS = 21
const DIAL_MS = 5_000
const GIB = 2 ** 30

/**
 * Looks at all that an operator needs, whether or not it runs. Changes nothing. Never rejects: what
 * cannot be checked is a finding.
 */
export async function examine(checkup: Checkup): Promise<readonly Finding[]> {
  const { address, relayUrl } = checkup
  const { reached = null, notReady = [] } = (await statusOf(checkup)) ?? {}
  const signal = AbortSignal.timeout(60_000)
  const beacons = named('beacon node', checkup.beaconUrls, (url) => loadBeaconSpec(url, signal))
  const clients = named('execution client', checkup.rpcUrls, (url) => ChainRpc.connect({ url }, signal))
  const checks: readonly (readonly [what: string, check: () => Finding | Promise<Finding>])[] = [
    ...beacons.map(({ what, url, answer }) => [what, async () => beaconFinding({ what, url }, await answer)] as const),
    ...clients.map(({ what, answer }) => [what, async () => executionFinding(what, await answer, checkup.directory)] as const),
    ['network', () => networkFinding(checkup.directory, { beacons, clients }, signal)],
    ...(relayUrl === undefined ? [] : [['relay', () => relayFinding(relayUrl, clients)] as const]),
    ['gas', async () => gasFinding(await firstOf(clients), checkup.dataDir)],
    ...(reached === null ? [] : [['port', () => ({ what: 'port', ...portFinding(reached) })] as const]),
    ...(reached !== null || address === undefined
      ? []
      : [['port', () => dialFinding(address, nodesOf(checkup.directory, clients, signal))] as const]),
    ...notReady.map(({ reason }) => ['operator', () => ({ what: 'operator', found: 'is not ready', advice: reason })] as const),
    ['disk', () => diskFinding(checkup.dataDir)],
    ['memory', memoryFinding],
  ]
  const failed =
    (what: string) =>
    (error: unknown): Finding => ({ what, found: 'cannot be checked', advice: reasonOf(error) })
  return Promise.all(checks.map(([what, check]) => Promise.resolve().then(check).catch(failed(what))))
}

/** A node of the operator, and its first answer. */
type Asked<T> = { readonly what: string; readonly url: string; readonly answer: Promise<T> }

/** Asks all nodes of a kind. Names them if there are several. */
function named<T>(kind: string, urls: readonly string[], ask: (url: string) => Promise<T>): readonly Asked<T>[] {
  return urls.map((url) => ({ what: urls.length === 1 ? kind : `${kind} ${shownUrl(url)}`, url, answer: ask(url) }))
}

/** Returns the first node of a kind that answers. Throws the error of one if none does. */
const firstOf = <T>(nodes: readonly Asked<T>[]): Promise<T> => inTurn({ servers: nodes, ask: ({ answer }) => answer, patienceMs: DIAL_MS })

async function beaconFinding(
  { what, url }: Omit<Asked<unknown>, 'answer'>,
  { genesisTimeMs, slotDurationMs }: ChainSpec,
): Promise<Finding> {
  const answer = (await getData({ url, path: '/eth/v1/node/syncing', timeoutMs: DIAL_MS })) as Readonly<Record<string, unknown>>
  const [head, behind] = [Number(answer.head_slot), Number(answer.sync_distance)]
  const off = Math.floor((Date.now() - genesisTimeMs) / slotDurationMs) - head - behind
  if (answer.el_offline === true) return { what, found: 'has no execution client', advice: 'start the execution client that it uses' }
  if (behind > SLOTS_BEHIND) return { what, found: `is ${behind} slots behind`, advice: 'wait until it is synced' }
  if (answer.is_optimistic === true) return { what, found: 'waits for its execution client', advice: 'wait until that is synced' }
  if (Math.abs(off) > 1) {
    const found = `has another time: this clock is ${Math.abs(off)} slots ${off > 0 ? 'ahead' : 'behind'}`
    return { what, found, advice: 'set the clock of both machines, and keep them right with NTP' }
  }
  return { what, found: `synced, at slot ${head}` }
}

async function executionFinding(what: string, rpc: ChainRpc, address: Address): Promise<Finding> {
  if ((await rpc.request('eth_syncing', [])) !== false) return { what, found: 'is syncing', advice: 'wait until it is synced' }
  // An operator reads the events of new blocks only, so old receipts may be gone.
  const trouble = await rpc
    .request('eth_getLogs', [{ address, fromBlock: 'latest', toBlock: 'latest' }])
    .then((logs) => (Array.isArray(logs) ? undefined : 'expected a list'), reasonOf)
  if (trouble !== undefined) return { what, found: `gives no logs: ${trouble}`, advice: 'let it serve eth_getLogs, or use another client' }
  return { what, found: `synced, of chain ${rpc.identity.chainId}` }
}

type Nodes = { readonly beacons: readonly Asked<ChainSpec>[]; readonly clients: readonly Asked<ChainRpc>[] }

/** Are all nodes that answer of the chain on which the network is? */
async function networkFinding(directory: Address, { beacons, clients }: Nodes, signal: AbortSignal): Promise<Finding> {
  const what = 'network'
  const answering = async <T>(nodes: readonly Asked<T>[]): Promise<readonly T[]> =>
    (await Promise.allSettled(nodes.map(({ answer }) => answer))).flatMap((end) => (end.status === 'fulfilled' ? [end.value] : []))
  const [specs, rpcs] = [await answering(beacons), await answering(clients)]
  if (specs.length === 0 || rpcs.length === 0) return { what, found: 'cannot be checked', advice: 'see to the nodes first' }
  for (const spec of specs) for (const rpc of rpcs) await readNetwork({ rpc, call: callTo(rpc, signal), directory, spec }, signal)
  return { what, found: `${specs.length + rpcs.length === 2 ? 'both' : 'all'} nodes are of its chain` }
}

/** Where a relay tells which payload it sold last (flashbots.github.io/relay-specs). */
const LAST_SOLD = '/relay/v1/data/bidtraces/proposer_payload_delivered?limit=1'
const MOST_CHARACTERS = 2 ** 20

/** Does the relay answer, and does it sell blocks of this chain that the other members sign? */
async function relayFinding(relayUrl: string, clients: Nodes['clients']): Promise<Finding> {
  const what = 'relay'
  const { origin, pathname, username: key } = new URL(relayUrl)
  const ask = (path: string) => fetch(origin + pathname.replace(/\/$/, '') + path, { signal: AbortSignal.timeout(DIAL_MS) })
  const status = await ask('/eth/v1/builder/status').catch(fetchReasonOf)
  if (typeof status === 'string') return { what, found: `does not answer (${status})`, advice: 'start it, or check --relay-url' }
  if (!status.ok)
    return { what, found: 'sells no blocks now', advice: statusSentence(relayUrl, status.status, await readText(status, MOST_CHARACTERS)) }
  const rpc = await firstOf(clients)
  const { chainId } = rpc.identity
  const advice = `use a relay of chain ${chainId} that the other members know`
  if (key !== '' && !relaysOf(chainId, relayUrl).has(toPublicKey(key))) return { what, found: 'has an unknown key', advice }
  const sold = await ask(LAST_SOLD)
  const [last] = sold.ok ? JSON.parse(await readText(sold, MOST_CHARACTERS)) : []
  // A program such as mev-boost does not tell this.
  if (last === undefined) return { what, found: `answers, and does not tell its chain. It has to be ${chainId}` }
  if ((await rpc.block(toRoot(last.parent_hash))) !== undefined) return { what, found: `answers, of chain ${chainId}` }
  return { what, found: 'sells blocks that the execution client does not know', advice: `if that is synced, ${advice}` }
}

async function gasFinding(rpc: ChainRpc, dataDir: string): Promise<Finding> {
  if (!existsSync(join(dataDir, FOLDER))) {
    const advice = 'make them with "openpools keys". If a signer process has them, give its --data-dir'
    return { what: 'gas', found: `cannot be checked: there are no keys in ${dataDir}`, advice }
  }
  const { operatorAddress } = publicKeysOf(dataDir)
  const balance = toAmount('eth_getBalance', await rpc.request('eth_getBalance', [operatorAddress, 'latest']))
  const finding = { what: 'gas', found: `the operator key holds ${ethText(balance)}` }
  return balance < LOW_BALANCE
    ? { ...finding, advice: `send ETH to ${operatorAddress}, or let "register --fund-operator" do that` }
    : finding
}

/** Returns the status of the folder's operator. Undefined if it does not run. */
async function statusOf({ url, dataDir }: Checkup): Promise<OperatorStatus | undefined> {
  try {
    const status = await readStatus(url)
    return status.operator === publicKeysOf(dataDir).operatorAddress ? status : undefined
  } catch {
    return undefined
  }
}

/** Asks registered nodes to dial the address. If they cannot be read, other findings say why. */
async function dialFinding(address: string, nodes: Promise<readonly Multiaddr[]>): Promise<Finding> {
  return { what: 'port', ...(await checkPort(address, await nodes.catch(() => []))) }
}

async function nodesOf(directory: Address, clients: Nodes['clients'], signal: AbortSignal): Promise<readonly Multiaddr[]> {
  const rpc = await firstOf(clients)
  return drawNodes(createReader({ rpc, deployment: await readDeployment(callTo(rpc, signal), directory) }))
}

function diskFinding(dataDir: string): Finding {
  let folder = dataDir
  while (!existsSync(folder)) folder = dirname(folder)
  const free = freeBytes(folder) ?? 0
  const ms = syncMs(join(folder, `.doctor-${process.pid}`))
  const finding = { what: 'disk', found: `${(free / GIB).toFixed(1)} GiB free, a synced write takes ${ms.toFixed(1)} ms` }
  if (free < LEAST_DISK) return { ...finding, advice: 'make room: an operator signs nothing that it cannot record' }
  return ms > SLOW_SYNC_MS ? { ...finding, advice: 'put the data folder on an SSD: each duty waits for it' } : finding
}

/** Returns the median of some synced writes. */
function syncMs(file: string): number {
  const descriptor = openSync(file, 'wx', 0o600)
  try {
    const times = Array.from({ length: SYNCS }, () => {
      const start = performance.now()
      writeSync(descriptor, Buffer.alloc(500))
      fsyncSync(descriptor)
      return performance.now() - start
    })
    return times.sort((a, b) => a - b)[SYNCS >> 1] ?? 0
  } finally {
    closeSync(descriptor)
    rmSync(file)
  }
}

function memoryFinding(): Finding {
  const free = process.availableMemory()
  const finding = { what: 'memory', found: `${(free / GIB).toFixed(1)} GiB available` }
  return free < LEAST_MEMORY ? { ...finding, advice: 'free some, or add some, unless the operator is running already' } : finding
}
