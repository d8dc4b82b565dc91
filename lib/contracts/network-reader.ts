import type { PackedPool } from '#client/reads/pool-lifecycle.ts'
import type { NetworkState } from '#client/rules/network-state.ts'
import type { PoolId, ProducerId } from '#common/ids.ts'
import { readPackedPools } from './packed-pools.ts'
import type { Contracts, NetworkReader } from './ports.ts'
import { readLastIds, readNetwork } from './views.ts'

/**
 * Creates a reader for the producers and pools of the latest block. It reads on demand, and only what is not in
 * `cached`. It keeps `lastIds` and the packed pools, so create a new one for each block.
 * @throws ChainError
 */
export async function createNetworkReader(
  reader: Pick<Contracts, 'read'>,
  cached: NetworkState,
): Promise<NetworkReader> {
  const lastIds = await readLastIds(reader, 'latest')
  let words: Promise<readonly PackedPool[]> | undefined
  return {
    lastIds,
    async getProducers(ids: readonly ProducerId[]) {
      const { producers } = await readNetwork(
        reader,
        { producers: ids.filter((id) => !cached.producers.has(id)), pools: [] },
        'latest',
      )
      return ids.flatMap((id) => cached.producers.get(id) ?? producers.get(id) ?? [])
    },
    async getPools(ids: readonly PoolId[]) {
      const { pools } = await readNetwork(
        reader,
        { producers: [], pools: ids.filter((id) => !cached.pools.has(id)) },
        'latest',
      )
      return ids.flatMap((id) => cached.pools.get(id) ?? pools.get(id) ?? [])
    },
    getPackedPools() {
      words ??= readPackedPools(reader, lastIds.poolId)
      return words
    },
  }
}
