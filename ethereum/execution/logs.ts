import { setTimeout as delay } from 'node:timers/promises'
import type { Address, Root } from '../../client/ids.ts'
import { type BlockRange, LogPager } from '../../client/rpc/logs.ts'
import { toQuantity } from '../../client/rpc/quantity.ts'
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
 * How often the logs of a head are requested while its bloom filter indicates logs that the response lacks. Without a
 * limit a false positive would be retried for ever, and most blooms on mainnet are so full that they match anything.
 */
const MAX_HEAD_READS = 5
const RETRY_DELAY_MS = 100

/**
 * `eth_getLogs` matches any listed address with any listed topic, so this filter can also match pairs that are not
 * wanted.
 */
export function toLogFilter(wanted: EventTopics): LogFilter {
  return { addresses: [...wanted.keys()], topics: [...new Set([...wanted.values()].flat())] }
}

/**
 * Reads the logs of one block by its hash. Some clients announce a head before they have indexed its logs. So the
 * request is repeated a few times if the head's bloom indicates events that the response lacks. Throws `ChainError`.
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
  const announced =
    bloom === undefined ? [] : [...wanted].filter(([address, topics]) => bloomMayContain(bloom, address, topics))
  if (bloom !== undefined && announced.length === 0) return []
  for (let attempt = 1; ; attempt++) {
    const logs = await parseLogs(
      await rpc.request('eth_getLogs', [{ ...toRpcFilter(toLogFilter(wanted)), blockHash: block.hash }], signal),
    )
    const isComplete = announced.every(([address]) => logs.some((log) => log.address === address))
    if (isComplete || !isHead || attempt === MAX_HEAD_READS) return logs
    await delay(RETRY_DELAY_MS, undefined, signal === undefined ? {} : { signal })
  }
}

/** Reads logs of ranges of blocks, and remembers how long a range the client takes. */
export class LogRangeReader {
  readonly #rpc: Rpc
  readonly #pager = new LogPager(MAX_BLOCKS)

  constructor(rpc: Rpc) {
    this.#rpc = rpc
  }

  /** Throws `ChainError`. */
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
