import { listProducerPools, type NetworkState, needsOperator, type Producer } from '#client/rules/network-state.ts'
import type { Address, PoolId, ProducerId } from '#common/ids.ts'
import type { Store } from '#common/store.ts'
import type { Contracts } from '#contracts/ports.ts'
import { readLastIds, readNetwork } from '#contracts/views.ts'
import type { ProducerLookup, RegisteredPeer } from '#operator/adapters/p2p/address-book.ts'
import type { PeerView } from '#operator/adapters/p2p/peer-set.ts'
import type { ProducerKeys } from '#operator/ports/keys.ts'
import { stripProtocolVersion } from '#operator/protocol/state/protocols.ts'
import { AppError } from '../errors.ts'

/** The keys and the store of a producer in the data directory, which may not be registered. */
export type OwnKeys = { readonly operator: Address; readonly signer: ProducerKeys; readonly store: Store }
/** A producer that this process serves. */
export type OwnProducer = OwnKeys & { readonly self: ProducerId }

/** Returns the producers that are registered. */
export function findRegistered<K extends Pick<OwnKeys, 'operator'>>(keys: readonly K[], { producers }: NetworkState) {
  const idByOperator = new Map([...producers.values()].map(({ id, operator }) => [operator, id]))
  return keys.flatMap((own) => {
    const self = idByOperator.get(own.operator)
    return self === undefined ? [] : [{ ...own, self }]
  })
}

/**
 * Returns the producers that are registered.
 * @throws AppError NOT_REGISTERED if none is.
 */
export function requireRegistered<K extends Pick<OwnKeys, 'operator'>>(keys: readonly K[], state: NetworkState) {
  const registered = findRegistered(keys, state)
  if (registered.length > 0) return registered

  const operator = keys[0]?.operator
  const message = `operator ${operator} is not registered with this deployment: register it with "openpools register" first`
  throw new AppError('NOT_REGISTERED', message, { operator })
}

const toRegisteredPeer = ({ id, operator, peerAddress }: Producer): RegisteredPeer => ({
  producer: id,
  operator,
  address: stripProtocolVersion(peerAddress),
})

/** A key share that this node holds, with the members of its cluster. */
type HeldShare = { readonly poolId: PoolId; readonly members: readonly ProducerId[] }

/**
 * Returns what the p2p layer needs to know of the chain: the members of this node's clusters, and the registered peer
 * addresses. The clusters of `held` shares count too. After a pool's key has been rotated to a new cluster, the
 * contract lists only that one, but the old cluster goes on signing for a few epochs.
 */
export function toPeerView(
  state: NetworkState,
  ownProducerIds: readonly ProducerId[],
  held: readonly HeldShare[] = [],
  { isWoundDown = false } = {},
): PeerView {
  const pools = ownProducerIds.flatMap((self) => listProducerPools(state, self))
  const seats = pools.map(({ id, members, ceremony }) => ({
    poolId: id,
    members: [...members, ...(ceremony?.members ?? [])],
  }))
  const byPool = Map.groupBy([...seats, ...held], ({ poolId }) => poolId)

  const producers = [...state.producers.values()]
  const serving = producers.filter((producer) => needsOperator(state, producer))
  const isOwn = ({ id }: Producer): boolean => ownProducerIds.includes(id)
  // After a wind-down, a node without a bond or a seat still relays. It opens the port that it has registered.
  const relaying = isWoundDown && !serving.some(isOwn) ? producers.filter(isOwn) : []
  return {
    clusters: [...byPool].map(([pool, all]) => ({
      pool,
      members: [...new Set(all.flatMap(({ members }) => members))],
    })),
    registered: [...serving, ...relaying].map(toRegisteredPeer),
  }
}

/** Creates the lookup that reads any producer at the latest block. */
export function createProducerLookup(reader: Pick<Contracts, 'read'>): ProducerLookup {
  const last = async (): Promise<number> => (await readLastIds(reader, 'latest')).producerId
  return {
    last,
    async read(ids) {
      // Unknown peers can claim any id, and the contract reverts the whole call for a single invalid one.
      const lastId = await last()
      const { producers } = await readNetwork(
        reader,
        { producers: ids.filter((id) => id >= 1 && id <= lastId), pools: [] },
        'latest',
      )
      const all = [...producers.values()]
      const bonded = all.filter(({ isBondWithdrawn }) => !isBondWithdrawn)

      // After a wind-down anyone can withdraw all bonds, but the pools need relays until they have exited.
      const admitsAll =
        bonded.length < all.length && (await reader.read({ contract: 'stakingPool', method: 'isWoundDown', args: [] }))
      return (admitsAll ? all : bonded).map(toRegisteredPeer)
    },
  }
}
