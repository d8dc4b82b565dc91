import type { NetworkState, Pool, Producer } from '#client/rules/network-state.ts'
import type { Address, Root } from '#common/ids.ts'
import type { Store } from '#common/store.ts'
import { type ChainIdentity, isOtherGenesis } from '#ethereum/execution/rpc.ts'
import { ChainError } from '#rpc/errors.ts'

const STORE_NAMESPACE = 'network'
/** The fields of type `bigint`. They are stored as decimal strings. */
const BIGINT_FIELDS: ReadonlySet<string> = new Set<keyof Producer | keyof Pool>(['penalties', 'amount'])

/** A finalized execution block. `timestamp` is in Unix seconds. */
export type FinalizedBlock = { readonly number: number; readonly hash: Root; readonly timestamp: number }
/** This operator's producers and pools at a finalized block. */
export type FinalizedNetwork = { readonly block: FinalizedBlock; readonly state: NetworkState }

/** The chain and the deployment that a data directory is bound to. */
export type NetworkIdentity = {
  readonly chainId: string
  readonly genesis?: string | undefined
  readonly registry: string
}
type Stored = {
  readonly block: FinalizedBlock
  readonly producers: readonly Producer[]
  readonly pools: readonly Pool[]
}

/** Returns the chain that the data directory is bound to. Undefined unless it is bound to this registry. */
export function readStoredChainIdentity(store: Pick<Store, 'get'>, registry: Address): ChainIdentity | undefined {
  const text = store.get(STORE_NAMESPACE, 'owner')
  if (text === undefined) return undefined

  const network = JSON.parse(text) as NetworkIdentity
  return network.registry === registry ? { chainId: BigInt(network.chainId), genesis: network.genesis } : undefined
}

/**
 * @throws ChainError OTHER_CHAIN if the data directory is bound to another network. Its keys and slashing protection
 *   records are valid only there.
 */
function assertSameNetwork(store: Pick<Store, 'get'>, network: NetworkIdentity): void {
  const text = store.get(STORE_NAMESPACE, 'owner')
  if (text === undefined) return

  const bound = JSON.parse(text) as NetworkIdentity

  for (const field of ['chainId', 'genesis', 'registry'] as const) {
    if (field === 'genesis' ? !isOtherGenesis(bound.genesis, network.genesis) : bound[field] === network[field])
      continue

    const message = `expected the ${field} ${bound[field]} that this data directory was used with, got ${network[field]}: for a different network, create new keys in a separate directory with "openpools init"`
    throw new ChainError('OTHER_CHAIN', message, { field })
  }
}

/**
 * Binds the data directory to a network, unless it is bound already.
 * @throws Like `assertSameNetwork`.
 */
export function bindToNetwork(store: Pick<Store, 'get' | 'put'>, network: NetworkIdentity): void {
  assertSameNetwork(store, network)

  const bound = store.get(STORE_NAMESPACE, 'owner')
  if (bound === undefined || (JSON.parse(bound) as NetworkIdentity).genesis === undefined)
    store.put(STORE_NAMESPACE, 'owner', JSON.stringify(network))
}

/**
 * Stores the state at the last finalized block. An operator that starts while the chain does not finalize needs it,
 * because execution clients soon prune that state.
 */
export class NetworkStore {
  readonly #store: Store

  /** @throws ChainError OTHER_CHAIN if the data directory is bound to another chain or deployment. */
  constructor({
    store,
    identity,
    registry,
  }: { readonly store: Store; readonly identity: ChainIdentity; readonly registry: Address }) {
    this.#store = store
    bindToNetwork(store, { chainId: identity.chainId.toString(), genesis: identity.genesis, registry })
  }

  /** Returns the saved state. Undefined if there is none. */
  read(): FinalizedNetwork | undefined {
    const text = this.#store.get(STORE_NAMESPACE, 'final')
    if (text === undefined) return undefined

    const { block, producers, pools } = JSON.parse(text, (key, value) =>
      BIGINT_FIELDS.has(key) ? BigInt(value) : value,
    ) as Stored
    return {
      block,
      state: {
        producers: new Map(producers.map((producer) => [producer.id, producer])),
        pools: new Map(pools.map((pool) => [pool.id, pool])),
      },
    }
  }

  save({ block, state }: FinalizedNetwork): void {
    const stored: Stored = { block, producers: [...state.producers.values()], pools: [...state.pools.values()] }
    this.#store.put(
      STORE_NAMESPACE,
      'final',
      JSON.stringify(stored, (key, value) => (BIGINT_FIELDS.has(key) ? String(value) : value)),
    )
  }
}
