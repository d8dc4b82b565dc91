import { hash } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import { listIds, type NetworkState, type Pool, type Producer } from '#client/rules/network-state.ts'
import type { Address, PoolId, ProducerId } from '#common/ids.ts'
import { toProducerId } from '#common/parse.ts'
import type { Contracts } from '#contracts/ports.ts'
import { type Ids, readLastIds, readNetwork, readPoolsFor } from '#contracts/views.ts'
import type { BlockId } from '#ethereum/spec/block-id.ts'
import { hasPeerId } from '../p2p/identity.ts'

/**
 * How many producers outside its own clusters an operator follows. The p2p layer falls back on them as peers when it
 * cannot look up other producers, for example while the execution client is down.
 */
export const SAMPLED_PRODUCERS = 32

/** Identifies an operator. That determines which producers and pools it reads. */
export type OperatorIdentity = {
  /** The operator keys of its producers, registered or not. */
  readonly operators: readonly Address[]
  /**
   * The operator's libp2p peer id. A producer that registers this peer id counts as the operator's own, even if its key
   * was created after the start and so is not in `operators`.
   */
  readonly peerId?: string
  /** Returns the pools for which the signer holds a key share, each with the members of that share's cluster. */
  readonly held?: () => readonly { readonly poolId: PoolId; readonly members?: readonly ProducerId[] }[]
}

/** Ids whose on-chain state may have changed. `newProducers` have just registered, and may be this operator's own. */
export type DirtyIds = Ids & { readonly newProducers: readonly ProducerId[] }

/**
 * Reads the part of the network that one operator needs, so that its cost does not grow with the network
 * (docs/decisions/0041-what-an-operator-reads.md):
 * - its producers, the pools in whose current or next cluster they sit, and all members of those clusters;
 * - the pools for which it holds a key share;
 * - the pools that wait for their deposit, because deposits are made in order;
 * - a sample of other producers.
 */
export class OperatorScope {
  readonly #reader: Pick<Contracts, 'read'>
  readonly #identity: OperatorIdentity

  constructor(reader: Pick<Contracts, 'read'>, identity: OperatorIdentity) {
    this.#reader = reader
    this.#identity = identity
  }

  /** Returns the ids of this operator's own producers in `state`. */
  findOwnProducers({ producers }: Pick<NetworkState, 'producers'>): readonly ProducerId[] {
    const { operators, peerId } = this.#identity
    const isOwn = (producer: Producer): boolean =>
      operators.includes(producer.operator) || (peerId !== undefined && hasPeerId(producer, peerId))
    return [...producers.values()].filter(isOwn).map(({ id }) => id)
  }

  /** Returns whether a state has a producer for each operator key. */
  hasAllKeys({ producers }: NetworkState): boolean {
    const known = new Set([...producers.values()].map(({ operator }) => operator))
    return this.#identity.operators.every((operator) => known.has(operator))
  }

  /**
   * Reads the state at `block` from scratch, without using events. It includes every id of `known` that still exists.
   */
  async readAll(known: NetworkState, block: BlockId): Promise<NetworkState> {
    const ownIds: ProducerId[] = []

    for (const operator of this.#identity.operators) {
      const id = await this.#reader.read({ contract: 'producers', method: 'getProducerId', args: [operator] }, block)
      if (id !== 0n) ownIds.push(toProducerId(id))
    }

    const { poolId } = await readLastIds(this.#reader, block)
    return this.read(
      known,
      { newProducers: ownIds, producers: [...known.producers.keys()], pools: listIds(poolId) },
      block,
    )
  }

  /**
   * Reads the state at `block`, assuming that only the `dirty` ids have changed since `known`. Unchanged entries keep
   * their object identity.
   * @throws ChainError
   */
  async read(known: NetworkState, dirty: DirtyIds, block: BlockId): Promise<NetworkState> {
    // An id may come from a branch that was reorganized away, and not exist at this block. Ids are assigned in
    // sequence, so those above the last assigned one are left out.
    const last = await readLastIds(this.#reader, block)

    const add = async (state: NetworkState, { producers = [], pools = [] }: Partial<Ids>): Promise<NetworkState> => {
      const ids = { producers: capIds(last.producerId, producers), pools: capIds(last.poolId, pools) }
      const found = await readNetwork(this.#reader, ids, block)
      return { producers: merge(state.producers, found.producers), pools: merge(state.pools, found.pools) }
    }

    const newProducers = await readNetwork(
      this.#reader,
      { producers: capIds(last.producerId, dirty.newProducers), pools: [] },
      block,
    )
    // Read in three steps, because each depends on the one before: first this operator's own and the changed producers,
    // then the pools that concern them, and last the other members of those pools and the sample.
    const withOwn = await add(known, {
      producers: [...this.findOwnProducers(newProducers), ...dirty.producers.filter((id) => known.producers.has(id))],
    })
    const unknown = capIds(last.poolId, dirty.pools).filter((id) => !known.pools.has(id))
    const relevantNewPools = await readPoolsFor(
      this.#reader,
      { producers: this.findOwnProducers(withOwn), pools: unknown },
      block,
    )
    const held = this.listHeldPools().filter((id) => !known.pools.has(id))
    const withPools = await add(withOwn, {
      pools: [...dirty.pools.filter((id) => known.pools.has(id)), ...relevantNewPools, ...held],
    })
    const wanted = [
      ...this.#listClusterMembers(withPools),
      ...sampleProducers(this.#identity.operators[0] ?? '', last.producerId),
    ]
    return add(withPools, { producers: wanted.filter((id) => !withPools.producers.has(id)) })
  }

  listHeldPools(): readonly PoolId[] {
    return this.#identity.held?.().map(({ poolId }) => poolId) ?? []
  }

  /** Returns the pools in `state` that this operator no longer needs to follow. */
  findIdlePools(state: NetworkState): readonly PoolId[] {
    const ownProducerIds = new Set(this.findOwnProducers(state))
    const held = new Set(this.listHeldPools())
    const isIdle = (pool: Pool): boolean =>
      pool.stage !== 'requested' && !held.has(pool.id) && !hasSeat(pool, ownProducerIds)
    return [...state.pools.values()].filter(isIdle).map(({ id }) => id)
  }

  /** Returns `state` without `pools`, and without the producers that are no longer needed. */
  prune(state: NetworkState, pools: readonly PoolId[]): NetworkState {
    // The network's highest producer id is not known here. But `last` is at least the highest sampled id, and ids above
    // that one have not entered the sample. So `sampleProducers` returns the same sample as for the whole network.
    const last = Math.max(0, ...state.producers.keys())
    const needed = new Set([
      ...this.findOwnProducers(state),
      ...this.#listClusterMembers(state),
      ...sampleProducers(this.#identity.operators[0] ?? '', last),
    ])
    return {
      producers: filterMap(state.producers, (id) => needed.has(id)),
      pools: filterMap(state.pools, (id) => !pools.includes(id)),
    }
  }

  #listClusterMembers(state: NetworkState): readonly ProducerId[] {
    const ownProducerIds = new Set(this.findOwnProducers(state))
    const seated = [...state.pools.values()].filter((pool) => hasSeat(pool, ownProducerIds))
    // After a rotation the contract lists only the new cluster, but the old one goes on signing for a few epochs. So
    // the members that belong to a held share count too.
    return [...seated.flatMap(listMembers), ...(this.#identity.held?.() ?? []).flatMap(({ members = [] }) => members)]
  }
}

const listMembers = ({ members, ceremony }: Pool): readonly ProducerId[] => [...members, ...(ceremony?.members ?? [])]
const hasSeat = (pool: Pool, ownProducerIds: ReadonlySet<ProducerId>): boolean =>
  listMembers(pool).some((id) => ownProducerIds.has(id))
const capIds = <Id extends number>(last: number, ids: readonly Id[]): readonly Id[] =>
  [...new Set(ids)].filter((id) => id <= last)

/**
 * Merges `found` into `known`. Returns `known` itself if nothing differs: listeners detect changes by object identity.
 */
function merge<Id extends number, T>(known: ReadonlyMap<Id, T>, found: ReadonlyMap<Id, T>): ReadonlyMap<Id, T> {
  const changed = [...found].filter(([id, entry]) => !isDeepStrictEqual(entry, known.get(id)))
  return changed.length === 0 ? known : new Map([...known, ...changed].sort(([a], [b]) => a - b))
}

function filterMap<Id, T>(known: ReadonlyMap<Id, T>, isKept: (id: Id) => boolean): ReadonlyMap<Id, T> {
  const kept = [...known].filter(([id]) => isKept(id))
  return kept.length === known.size ? known : new Map(kept)
}

/**
 * Returns a pseudo-random sample of the producer ids 1 to `last`, determined by `seed`. A small network is sampled
 * whole. When a producer registers, it takes over one bucket with its fair probability and the other buckets stay the
 * same (Lamping and Veach, jump consistent hash).
 */
export function sampleProducers(seed: string, last: number): readonly ProducerId[] {
  return listIds(Math.min(SAMPLED_PRODUCERS, last)).map((bucket) => {
    // Bucket `b` chooses among the ids that equal `b` modulo `SAMPLED_PRODUCERS`.
    const candidates = Math.floor((last - bucket) / SAMPLED_PRODUCERS) + 1
    let chosen = 0

    for (let next = 0; next < candidates; ) {
      chosen = next
      next = Math.floor(
        ((chosen + 1) * 2 ** 32) / (hash('sha256', `${seed}/${bucket}/${chosen}`, 'buffer').readUInt32BE() + 1),
      )
    }

    return toProducerId(bucket + chosen * SAMPLED_PRODUCERS)
  })
}
