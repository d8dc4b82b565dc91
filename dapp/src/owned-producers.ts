import type { BlockView, Network } from '#client/network.ts'
import { type BondedProducer, getProducers, listAllIds } from '#client/pool-lifecycle.ts'
import { findProducersOf } from '#client/producers.ts'
import type { Overview } from '#client/queries.ts'

/** What is known from reading the producers up to `lastId`. */
type Scan = {
  readonly network: Network
  readonly owner: string
  readonly lastId: number
  readonly ids: readonly number[]
}
let lastScan: Scan | undefined

/**
 * Finds an owner's producers on a node without old logs. It reads every producer once, and later only new ones, so a
 * producer that is transferred to the owner meanwhile appears after a reload.
 */
async function scanProducers(network: Network, view: BlockView, overview: Overview, scan: Scan) {
  const newIds = listAllIds(await view.read('producers', 'lastProducerId')).slice(scan.lastId)
  const found = (await getProducers(view, overview, newIds)).filter(({ owner }) => owner === scan.owner)
  const ids = [...scan.ids, ...found.map(({ id }) => id)]
  lastScan = { network, owner: scan.owner, lastId: scan.lastId + newIds.length, ids }
  return ids
}

/** Reads the producers of an owner whose bonds are not withdrawn, in ascending order. */
export async function getOwnedProducers(
  network: Network,
  view: BlockView,
  overview: Overview,
  address: string,
): Promise<readonly BondedProducer[]> {
  const owner = address.toLowerCase()
  const ids =
    lastScan?.network === network && lastScan.owner === owner
      ? await scanProducers(network, view, overview, lastScan)
      : await findProducersOf(network, view, address).catch(() =>
          scanProducers(network, view, overview, { network, owner, lastId: 0, ids: [] }),
        )
  const producers = await getProducers(view, overview, ids)
  return producers.filter((producer) => producer.owner === owner && !producer.isBondWithdrawn)
}
