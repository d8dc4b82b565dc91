import { getPriceHistory } from '#client/history.ts'
import { getLatestView, type Network } from '#client/network.ts'
import type { Overview } from '#client/queries.ts'
import { listWarnings, type Warning } from '#client/warnings.ts'
import { formatNotice } from './format.ts'

/** Reads the network's warnings. It does without the price history if that fails, which must not block a withdrawal. */
export async function readWarnings(network: Network, overview: Overview): Promise<readonly Warning[]> {
  const history = await getLatestView(network)
    .then(getPriceHistory)
    .catch(() => [])
  return listWarnings({ network, overview, history })
}

export const formatWarning = ({ text }: Warning): string => formatNotice(['Warning', text])
