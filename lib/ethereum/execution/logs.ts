import { setTimeout as delay } from 'node:timers/promises'
import type { Address, Root } from '#common/ids.ts'
import { type BlockRange, LogPager } from '#rpc/logs.ts'
import { toQuantity } from '#rpc/quantity.ts'
import { type BlockRef, parseLogs, type RpcLog } from './blocks.ts'
import { bloomMayContain } from './bloom.ts'
import type { Rpc } from './rpc.ts'

/** The events to follow: their first topics, by contract. */
export type EventTopics = ReadonlyMap<Address, readonly Root[]>

/** The logs to ask for. Without topics, all logs of these contracts. */
export type LogFilter = { readonly addresses: readonly Address[]; readonly topics?: readonly Root[] }

/** Every execution client keeps the logs of this many recent blocks. Reth's full node keeps 10,064. */
export const MIN_KEPT_BLOCKS = 10_000

/** The longest range of blocks in one request. */
const MAX_BLOCKS = 2_000

/**
 * How long a client gets to index a head's logs. There is only one retry, because most blooms on mainnet are so full
 * that they match anything, so that nearly every head without events causes it.
 */
const RETRY_DELAY_MS = 400

/**
 * `eth_getLogs` matches any listed address with any listed topic, so this filter can also match pairs that are not
 * wanted.
 */
export function toLogFilter(wanted: EventTopics): LogFilter {
  return { addresses: [...wanted.keys()], topics: [...new Set([...wanted.values()].flat())] }
}

/**
 * Reads the logs of one block by its hash. Some clients announce a head before they have indexed its logs. So the
 * request is repeated once if the response is empty although the head's bloom indicates events.
 * @throws ChainError
 */
export async function readBlockLogs(
  rpc: Rpc,
  {
    wanted,
    block,
    isHead,
  }: { readonly wanted: EventTopics; readonly block: Pick<BlockRef, 'hash' | 'logsBloom'>; readonly isHead: boolean },
  signal?: AbortSignal,
): Promise<readonly RpcLog[]> {
  const { logsBloom: bloom } = block
  if (bloom !== undefined && ![...wanted].some(([address, topics]) => bloomMayContain(bloom, address, topics)))
    return []

  const read = async (): Promise<readonly RpcLog[]> =>
    parseLogs(
      await rpc.request('eth_getLogs', [{ ...toRpcFilter(toLogFilter(wanted)), blockHash: block.hash }], signal),
    )
  const logs = await read()
  // A client indexes all logs of a block together, so one of them shows that none is missing.
  if (logs.length > 0 || !isHead || bloom === undefined) return logs
  await delay(RETRY_DELAY_MS, undefined, signal === undefined ? {} : { signal })
  return read()
}

/** Reads logs of ranges of blocks, and remembers how long a range the client takes. */
export class LogRangeReader {
  readonly #rpc: Rpc
  readonly #pager = new LogPager(MAX_BLOCKS)

  constructor(rpc: Rpc) {
    this.#rpc = rpc
  }

  /** @throws ChainError */
  read(wanted: BlockRange & LogFilter, signal?: AbortSignal): Promise<readonly RpcLog[]> {
    return this.#pager.read(wanted, async ({ from, to }) => {
      const filter = { ...toRpcFilter(wanted), fromBlock: toQuantity(from), toBlock: toQuantity(to) }
      return parseLogs(await this.#rpc.request('eth_getLogs', [filter], signal))
    })
  }
}

/** The nested array means that the first topic may be any of these. */
function toRpcFilter({ addresses, topics }: LogFilter) {
  return { address: addresses, ...(topics !== undefined && { topics: [topics] }) }
}
