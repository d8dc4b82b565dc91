import type { Address, Root } from '../../../client/ids.ts'
import { toPoolId, toProducerId } from '../../../ethereum/core/parse.ts'
import type { ServedLog } from '../../../ethereum/execution/blocks.ts'
import type { Wanted } from '../../../ethereum/execution/logs.ts'
import { INTERFACES } from '../../../upkeep/contracts/interfaces.ts'
import type { Ids } from '../../../upkeep/contracts/views.ts'
import type { ContractAddresses, ContractName } from '../../../upkeep/core/ports/chain.ts'

/**
 * The contracts whose events change a `NetworkState`. Each such event names its producer or pool.
 * `LossBorne` names nobody, but what bonds are worth is no part of the state.
 */
const WATCHED: readonly ContractName[] = ['producers', 'clusters', 'pools']

/** Says which topic of an event names a producer or a pool. */
type Place = { readonly kind: keyof Ids; readonly topic: number }

const NAMES: Readonly<Record<string, keyof Ids>> = { producerId: 'producers', poolId: 'pools' }

const PLACES: ReadonlyMap<string, Place> = new Map(
  WATCHED.flatMap((contract) => {
    const places: [string, Place][] = []
    INTERFACES[contract].forEachEvent(({ topicHash, inputs }) => {
      const indexed = inputs.filter((input) => input.indexed)
      const at = indexed.findIndex(({ name }) => NAMES[name] !== undefined)
      const kind = NAMES[indexed[at]?.name ?? '']
      if (kind !== undefined) places.push([topicHash, { kind, topic: at + 1 }])
    })
    return places
  }),
)

/** Returns the events to ask the client for. */
export function wantedOf(addresses: ContractAddresses): Wanted {
  return new Map<Address, readonly Root[]>(
    WATCHED.map((contract) => {
      const topics: Root[] = []
      INTERFACES[contract].forEachEvent(({ topicHash }) => {
        if (PLACES.has(topicHash)) topics.push(topicHash as Root)
      })
      return [addresses[contract], topics]
    }),
  )
}

/** Remembers which producers and pools events name, with the last block of each. */
export class DirtySet {
  readonly #blocks = { producers: new Map<number, number>(), pools: new Map<number, number>() }

  /** Marks what these logs name. Returns whether anything is new. */
  add(logs: readonly ServedLog[]): boolean {
    let isNew = false
    for (const { topics, blockNumber } of logs) {
      const place = PLACES.get(topics[0] ?? '')
      const topic = place && topics[place.topic]
      if (place === undefined || topic === undefined) continue
      const [blocks, id] = [this.#blocks[place.kind], Number(topic)]
      if ((blocks.get(id) ?? -1) >= blockNumber) continue
      blocks.set(id, blockNumber)
      isNew = true
    }
    return isNew
  }

  /** Marks producers and pools as if an event of this block had told of them. */
  addAll(ids: Ids, block: number): void {
    for (const kind of ['producers', 'pools'] as const) {
      const blocks = this.#blocks[kind]
      for (const id of ids[kind]) blocks.set(id, Math.max(block, blocks.get(id) ?? 0))
    }
  }

  get size(): number {
    return this.#blocks.producers.size + this.#blocks.pools.size
  }

  /** Returns all that is marked. */
  get ids(): Ids {
    return { producers: [...this.#blocks.producers.keys()].map(toProducerId), pools: [...this.#blocks.pools.keys()].map(toPoolId) }
  }

  /** Forgets what changed in blocks up to this one. */
  prune(block: number): void {
    for (const blocks of Object.values(this.#blocks)) for (const [id, last] of blocks) if (last <= block) blocks.delete(id)
  }
}
