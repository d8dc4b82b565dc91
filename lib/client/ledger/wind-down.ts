import { getEventLogs } from '../logs/events.ts'
import type { BlockView, Network } from '../network.ts'
import type { AccountHistory, ProducerHistory } from './rows.ts'

/**
 * For a network that is wound down, returns whether that had happened by the end of a history's period.
 * @throws Like `getEventLogs`.
 */
export async function includesWindDown(
  network: Network,
  view: BlockView,
  { rows }: AccountHistory | ProducerHistory,
): Promise<boolean> {
  const fromBlock = (rows.at(-1)?.block ?? 0) + 1
  if (fromBlock > view.block.number) return true

  const later = await getEventLogs(network, view, { contract: 'windDown', event: 'Declared', indexed: [], fromBlock })
  return later.length === 0
}
