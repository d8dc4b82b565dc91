// Looks for the producers that an old owner keeps, such as those of other data directories.
import { setTimeout as sleep } from 'node:timers/promises'
import { getAddress } from 'ethers'
import { formatError } from '#client/messages/format-error.ts'
import { getLatestView, toNetwork } from '#client/network.ts'
import { findProducersOf } from '#client/reads/producers.ts'
import { getOverview } from '#client/reads/queries.ts'
import type { Address, ProducerId } from '#common/ids.ts'
import { formatIds } from '#common/text.ts'
import { formatProducerFlags } from '../shared/attempts.ts'
import { withDeployment } from '../shared/producer.ts'
import type { ChangeOwnerRequest, Handover } from './types.ts'

/** In a script, the search stands between the proposal and its acceptance, and a thief can use that time. */
const SEARCH_MS = 10_000

const findBondedIds = (request: ChangeOwnerRequest, owner: Address): Promise<readonly number[]> =>
  withDeployment(request, async (chain) => {
    const network = toNetwork(chain, chain.listing)
    const view = await getLatestView(network)
    const producers = await findProducersOf(network, view, await getOverview(network, view), owner)
    return producers.filter((producer) => producer.owner === owner && !producer.isBondWithdrawn).map(({ id }) => id)
  })

async function describeKept(request: ChangeOwnerRequest, owner: Address, moved: readonly ProducerId[]) {
  const who = getAddress(owner)
  const describeFailure = (reason: string) => [
    `Warning: could not search for other producers of ${who}, so check your other data directories, or the page’s "Run validators": ${reason}`,
  ]

  try {
    const ids = await Promise.race([findBondedIds(request, owner), sleep(SEARCH_MS, undefined, { ref: false })])
    if (ids === undefined) return describeFailure('the node is too slow')

    const kept = ids.filter((id) => !moved.includes(id as ProducerId))
    if (kept.length === 0) return []

    // An explicit --data-dir refuses the producers of other directories, and the settings may exist only there.
    const names = formatIds('producer', kept, Number.POSITIVE_INFINITY)
    const byId = `replace --data-dir by --rpc-url, --registry, the owner’s key and ${formatProducerFlags(kept)}`
    return [`Warning: ${who} keeps ${names}. Repeat both steps with their --data-dir. If you have none, ${byId}`]
  } catch (error) {
    return describeFailure(formatError(error))
  }
}

/** Returns a warning for each old owner that keeps other bonds, or whose bonds cannot be searched for. Never rejects. */
export async function searchKeptProducers(
  request: ChangeOwnerRequest,
  { oldOwners, moved }: Handover,
): Promise<readonly string[]> {
  return (await Promise.all(oldOwners.map((owner) => describeKept(request, owner, moved)))).flat()
}
