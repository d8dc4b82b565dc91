import type { Log } from 'ethers'
import { getInterface } from '../abi/contracts.ts'
import { decodeLog } from '../abi/decode.ts'
import type { ContractName, Contracts, EventName, EventValues } from '../abi/typed-calls.ts'
import type { BlockView, Network } from '../network.ts'
import { getLogCache } from './log-cache.ts'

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

export type EventQuery<C extends ContractName, E extends EventName<C>> = {
  readonly contract: C
  readonly event: E
  /** Values that the event's first indexed parameters must have. `null` matches any, and a list any of its entries. */
  readonly indexed: readonly (number | string | null | readonly number[])[]
  /** The first block to search, by default that of the deployment. */
  readonly fromBlock?: number
}

/**
 * Returns the logs of an event up to the view's block, the oldest first. A later call reads only the newest blocks.
 * @throws ChainError HISTORY_PRUNED if the node does not serve old logs.
 */
export async function getEventLogs<C extends ContractName, E extends EventName<C>>(
  network: Network,
  view: BlockView,
  { contract, event, indexed, fromBlock = network.deploymentBlock }: EventQuery<C, E>,
): Promise<readonly Log[]> {
  const topics = getInterface(contract).encodeFilterTopics(event, indexed)
  const filter = { address: [network.addresses[contract]], topics }
  const cache = await getLogCache(network, view)
  await cache.assertServesOldLogs()
  return cache.readRange(filter, { from: fromBlock, to: view.block.number })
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
