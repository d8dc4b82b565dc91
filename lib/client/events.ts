import { type Interface, type Log, ZeroAddress } from 'ethers'
import { ChainError } from '#rpc/errors.ts'
import { findLogTime } from '#rpc/log-time.ts'
import { getLogsPaged } from '#rpc/logs.ts'
import { getInterface } from './contracts.ts'
import { MAX_DEPLOYMENT_BLOCKS } from './creations.ts'
import { decodeLog } from './decode.ts'
import { type BlockView, getBlockTime, type Network } from './network.ts'
import type { ContractName, Contracts, EventName, EventValues } from './typed-calls.ts'

/** `DEAD` in BondEther.sol. */
export const DEAD_ADDRESS = '0x000000000000000000000000000000000000dEaD'

type RawLog = Pick<Log, 'address' | 'topics' | 'data'>

/**
 * Decodes a log of this event.
 * @throws The error of ethers if the log is of another event, or is malformed.
 */
export function decodeEvent<C extends ContractName, E extends EventName<C>>(
  contract: C,
  event: E,
  log: Omit<RawLog, 'address'>,
): EventValues<C, E> {
  return decodeLog(getInterface(contract), event, log) as EventValues<C, E>
}

/** Returns the first topic of an event's logs: the hash of its signature. */
export function getEventTopic<C extends ContractName>(contract: C, event: EventName<C>): string {
  const fragment = getInterface(contract).getEvent(event)
  if (fragment === null) throw new Error(`${contract} has no event ${event}: run "npm run build"`)
  return fragment.topicHash
}

/** The type of an event's first parameter, as the bindings accept it in a filter. */
type FirstInput<C extends ContractName, E extends EventName<C>> = Contracts[C]['filters'][E] extends (
  first: infer Input,
  ...rest: never
) => unknown
  ? NonNullable<Input>
  : never

/** Returns the `topics` of `eth_getLogs` that match an event whose first, indexed parameter is any of `values`. */
export const encodeEventFilter = <C extends ContractName, E extends EventName<C>>(
  contract: C,
  event: E,
  values: readonly FirstInput<C, E>[],
) => getInterface(contract).encodeFilterTopics(event, [values])

/** Returns the values of each such event in a receipt. Logs of other addresses are ignored, even if they look alike. */
export function getReceiptEvents<C extends ContractName, E extends EventName<C>>(
  { addresses }: Network,
  receipt: { readonly logs: readonly RawLog[] },
  contract: C,
  event: E,
): readonly EventValues<C, E>[] {
  const topic = getEventTopic(contract, event)
  return receipt.logs
    .filter(({ address, topics }) => address.toLowerCase() === addresses[contract].toLowerCase() && topics[0] === topic)
    .map((log) => decodeEvent(contract, event, log))
}

/** By network, and then by block hash. */
const blockTimes = new WeakMap<Network, Map<string, Promise<number>>>()

/**
 * Returns the timestamp of a log's block, in seconds since 1970. If the node has not sent it with the log, each block is
 * read once.
 * @throws Like `getBlockTime`.
 */
export async function getLogTime(network: Network, log: Log): Promise<number> {
  const cache = blockTimes.get(network) ?? new Map<string, Promise<number>>()
  blockTimes.set(network, cache)

  const known = findLogTime(log) ?? cache.get(log.blockHash)
  if (known !== undefined) return known

  const time = getBlockTime(network, log.blockNumber)
  cache.set(log.blockHash, time)
  time.catch(() => cache.delete(log.blockHash))
  return time
}

/** Creates the error for logs that contradict the contracts' state. */
export const createMissingLogsError = (): ChainError =>
  new ChainError('HISTORY_PRUNED', 'This node does not serve old logs. Use one that keeps them.')

/**
 * @throws ChainError HISTORY_PRUNED unless the node has logs as old as the deployment. Some nodes leave pruned logs out
 *   without an error, so this asks for one that must exist: the staking pool's constructor mints the dead shares.
 */
export async function assertServesOldLogs(
  { provider, addresses, deploymentBlock }: Network,
  { block }: BlockView,
): Promise<void> {
  const abi = getInterface('stakingPool')
  const filter = {
    address: addresses.stakingPool,
    topics: abi.encodeFilterTopics('Transfer', [ZeroAddress, DEAD_ADDRESS]),
  }
  const range = { from: deploymentBlock, to: Math.min(block.number, deploymentBlock + MAX_DEPLOYMENT_BLOCKS) }
  if ((await getLogsPaged(provider, filter, range)).length === 0) throw createMissingLogsError()
}

type LogFilter = { readonly address: string; readonly topics: ReturnType<Interface['encodeFilterTopics']> }

/** All logs that match a filter, from `fromBlock` up to and including `blockNumber`. */
type CachedLogs = {
  readonly fromBlock: number
  readonly blockNumber: number
  readonly blockHash: string | null
  readonly logs: readonly Log[]
}

/** By network, and then by filter. The entries are promises, so that concurrent reads of one filter take turns. */
const caches = new WeakMap<Network, Map<string, Promise<CachedLogs | undefined>>>()

/**
 * Extends the cached logs back to `fromBlock`, and on to the view's block. Starts over if a reorganization has dropped
 * the cache's last block.
 */
async function syncLogs(
  network: Network,
  view: BlockView,
  filter: LogFilter,
  fromBlock: number,
  cached: CachedLogs | undefined,
): Promise<CachedLogs> {
  const { provider } = network
  const { block } = view
  const isCanonical = cached !== undefined && (await provider.getBlock(cached.blockNumber))?.hash === cached.blockHash
  if (!isCanonical) await assertServesOldLogs(network, view)

  const base = isCanonical ? cached : { fromBlock, blockNumber: fromBlock - 1, blockHash: null, logs: [] }
  const olderLogs = await getLogsPaged(provider, filter, { from: fromBlock, to: base.fromBlock - 1 })
  const newerLogs = await getLogsPaged(provider, filter, { from: base.blockNumber + 1, to: block.number })
  const { blockNumber, blockHash } =
    base.blockNumber >= block.number ? base : { blockNumber: block.number, blockHash: block.hash }
  const logs = [...olderLogs, ...base.logs, ...newerLogs]
  return { fromBlock: Math.min(fromBlock, base.fromBlock), blockNumber, blockHash, logs }
}

export type EventQuery<C extends ContractName, E extends EventName<C>> = {
  readonly contract: C
  readonly event: E
  /** Values that the event's first indexed parameters must have. `null` matches any, and a list any of its entries. */
  readonly indexed: readonly (number | string | null | readonly number[])[]
  /** The first block to search, by default that of the deployment. */
  readonly fromBlock?: number
}

/**
 * Returns the logs of an event up to the view's block, the oldest first. They are cached, so a later call reads only
 * the blocks that no earlier one has.
 * @throws Like `assertServesOldLogs`.
 */
export async function getEventLogs<C extends ContractName, E extends EventName<C>>(
  network: Network,
  view: BlockView,
  { contract, event, indexed, fromBlock = network.deploymentBlock }: EventQuery<C, E>,
): Promise<readonly Log[]> {
  const abi = getInterface(contract)
  const filter = { address: network.addresses[contract], topics: abi.encodeFilterTopics(event, indexed) }
  const cache = caches.get(network) ?? new Map<string, Promise<CachedLogs | undefined>>()
  caches.set(network, cache)

  const key = JSON.stringify(filter)
  const previous = cache.get(key) ?? Promise.resolve(undefined)
  const syncing = previous.then((cached) => syncLogs(network, view, filter, fromBlock, cached))
  // After a failed read, the next one continues from the last good state.
  const next = syncing.catch(() => previous)
  cache.set(key, next)

  const { logs } = await syncing
  return logs.filter((log) => log.blockNumber >= fromBlock && log.blockNumber <= view.block.number)
}

/** Like `getEventLogs`, with the values of each event. */
export async function getEvents<C extends ContractName, E extends EventName<C>>(
  network: Network,
  view: BlockView,
  query: EventQuery<C, E>,
): Promise<readonly { readonly log: Log; readonly values: EventValues<C, E> }[]> {
  const logs = await getEventLogs(network, view, query)
  return logs.map((log) => ({ log, values: decodeEvent(query.contract, query.event, log) }))
}
