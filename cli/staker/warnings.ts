import { formatError } from '#client/messages/format-error.ts'
import { listWarnings, type Warning } from '#client/messages/warnings.ts'
import { getLatestView, type Network } from '#client/network.ts'
import { getPriceHistory } from '#client/reads/price-history.ts'
import type { Overview } from '#client/reads/queries.ts'
import { StakerError } from '#upkeep/staker/account.ts'
import { formatNotice } from './format.ts'

const readHistory = (network: Network) => getLatestView(network).then(getPriceHistory)

/** Reads the network's warnings. It does without the price history if that fails, which must not block a withdrawal. */
export async function readWarnings(network: Network, overview: Overview): Promise<readonly Warning[]> {
  const history = await readHistory(network).catch(() => [])
  return listWarnings({ network, overview, history })
}

/**
 * Reads the network's warnings before a deposit, which must not go ahead without those that need the price history.
 * @throws StakerError NO_PRICE_HISTORY
 */
export async function readDepositWarnings(network: Network, overview: Overview): Promise<readonly Warning[]> {
  const history = await readHistory(network).catch((cause: unknown) => {
    const message = `cannot read the price history, which shows whether this network still earns (${formatError(cause)}). Nothing was staked: try again, or use another --rpc-url`
    throw new StakerError('NO_PRICE_HISTORY', message, {}, { cause })
  })
  return listWarnings({ network, overview, history })
}

export const formatWarning = ({ text }: Warning): string => formatNotice(['Warning', text])
