import { setTimeout as delay } from 'node:timers/promises'
import type { Address, Root } from '../../client/ids.ts'
import { ChainError } from '../../client/rpc/errors.ts'
import { toQuantity } from '../../client/rpc/quantity.ts'
import { type BlockRef, parseLogs, type ServedLog } from './blocks.ts'
import { bloomMayHold } from './bloom.ts'
import type { Rpc } from './rpc.ts'

/** The events to follow: their first topics, by contract. */
export type Wanted = ReadonlyMap<Address, readonly Root[]>

/** The logs to ask for. Without topics, all logs of these contracts. */
export type LogFilter = { readonly addresses: readonly Address[]; readonly topics?: readonly Root[] }
/** A range of blocks, with both ends. */
export type BlockRange = { readonly from: number; readonly to: number }

/** The longest range of blocks in one request. */
const MOST_BLOCKS = 2_000
/** Ranges that a client must accept in a row before larger ones are tried again. */
const TAKEN_TO_GROW = 16

/**
 * How often a head is read if its bloom announces logs that are missing, and the pause between. On
 * mainnet most blooms are so full that they announce everything.
 */
const LOOKS = 5
const PAUSE_MS = 100

/** A client takes a list of contracts and a list of topics, without pairs. */
export function filterOf(wanted: Wanted): LogFilter {
  return { addresses: [...wanted.keys()], topics: [...new Set([...wanted.values()].flat())] }
}

/**
 * Returns the logs of one block, by its hash. Some clients name a head before its logs can be read.
 * So if the bloom of a head announces missing events, the head is read again some times. Throws
 * `ChainError`.
 */
export async function logsOfBlock(
  rpc: Rpc,
  { wanted, block, isHead }: { readonly wanted: Wanted; readonly block: Pick<BlockRef, 'hash' | 'logsBloom'>; readonly isHead: boolean },
  signal?: AbortSignal,
): Promise<readonly ServedLog[]> {
  const { logsBloom: bloom } = block
  const announced = bloom === undefined ? [] : [...wanted].filter(([address, topics]) => bloomMayHold(bloom, address, topics))
  if (bloom !== undefined && announced.length === 0) return []
  for (let look = 1; ; look++) {
    const logs = await parseLogs(await rpc.request('eth_getLogs', [{ ...asked(filterOf(wanted)), blockHash: block.hash }], signal))
    const complete = announced.every(([address]) => logs.some((log) => log.address === address))
    if (complete || !isHead || look === LOOKS) return logs
    await delay(PAUSE_MS, undefined, signal === undefined ? {} : { signal })
  }
}

/**
 * Reads logs of ranges of blocks. If a client refuses a range, half of it is read, and the next
 * ranges are shorter.
 */
export class LogRanges {
  readonly #rpc: Rpc
  #size = MOST_BLOCKS
  #taken = 0

  constructor(rpc: Rpc) {
    this.#rpc = rpc
  }

  /** Throws `ChainError`. */
  async read({ from, to, ...filter }: BlockRange & LogFilter, signal?: AbortSignal): Promise<readonly ServedLog[]> {
    const logs: ServedLog[] = []
    for (let at = from; at <= to; ) {
      const last = Math.min(to, at + this.#size - 1)
      try {
        const range = { fromBlock: toQuantity(at), toBlock: toQuantity(last) }
        for (const log of await parseLogs(await this.#rpc.request('eth_getLogs', [{ ...asked(filter), ...range }], signal))) logs.push(log)
      } catch (error) {
        const isTooLarge = error instanceof ChainError && (error.code === 'REFUSED' || error.code === 'TIMEOUT')
        this.#taken = 0
        this.#size = isTooLarge && last > at ? Math.ceil((last - at) / 2) : MOST_BLOCKS
        if (isTooLarge && last > at) continue
        throw error
      }
      at = last + 1
      if (++this.#taken % TAKEN_TO_GROW === 0) this.#size = Math.min(MOST_BLOCKS, 2 * this.#size)
    }
    return logs
  }
}

/** In JSON-RPC this means: any of these topics in the first place. */
function asked({ addresses, topics }: LogFilter) {
  return { address: addresses, ...(topics !== undefined && { topics: [topics] }) }
}
