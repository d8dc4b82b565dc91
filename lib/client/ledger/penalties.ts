import { getEventLogs } from '../logs/events.ts'
import type { BlockView, Network } from '../network.ts'
import { convertToAssets } from '../reads/queries.ts'
import { openBooks, readChecked } from './books.ts'
import { readPrices } from './prices.ts'
import { readPenalized } from './topics.ts'

/** Why bonds are penalized, in the order of `IProducers.Fault`. */
const FAULTS = [
  'sent an invalid dealing in a ceremony',
  'made a false complaint in a ceremony',
  'a validator of its cluster was slashed',
  'a validator of its cluster exited without a request',
  'its pool lost balance during a term',
] as const

export type Penalty = {
  readonly time: number
  readonly reason: string
  /** Wei, at the price just before, as in the producer's history. */
  readonly amount: bigint
}

/**
 * Returns what was taken from a producer's bond and why, the latest first. Unlike its history, this does not read the
 * logs of all producers.
 * @throws ChainError HISTORY_PRUNED if the node lacks old logs.
 */
export async function getPenalties(network: Network, view: BlockView, producerId: number): Promise<readonly Penalty[]> {
  const query = { contract: 'producers', event: 'BondPenalized', indexed: [producerId] } as const
  const logs = await getEventLogs(network, view, query)
  if (logs.length === 0) return []

  return readChecked({ network, view }, async (reader) => {
    const { getPrice } = await readPrices(await openBooks(reader, {}), logs)
    const getTime = await reader.source.readTimes(logs)
    return logs.toReversed().map((log) => ({
      time: getTime(log),
      reason: FAULTS[readPenalized(log).fault] ?? 'broke a rule that this page does not know',
      amount: convertToAssets(getPrice(log), readPenalized(log).shares),
    }))
  })
}
