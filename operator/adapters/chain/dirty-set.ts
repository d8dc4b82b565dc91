import { getInterface } from '#client/abi/contracts.ts'
import type { ContractName } from '#client/abi/typed-calls.ts'
import type { ContractAddresses } from '#client/deployment/deployment.ts'
import { getEventTopic } from '#client/logs/events.ts'
import type { NetworkState } from '#client/rules/network-state.ts'
import type { Address, ProducerId, Root } from '#common/ids.ts'
import { toPoolId, toProducerId } from '#common/parse.ts'
import type { Ids } from '#contracts/views.ts'
import type { RpcLog } from '#ethereum/execution/blocks.ts'
import type { EventTopics } from '#ethereum/execution/logs.ts'
import type { DirtyIds } from './operator-scope.ts'

/**
 * The contracts whose events change a `NetworkState`. Each such event has the id of its producer or pool as a topic.
 * `LossCovered` has none, but the value of bonds is not part of the state.
 */
const WATCHED: readonly ContractName[] = ['producers', 'clusters', 'pools']

/** The index of the topic in which an event has its producer id or pool id. */
type IdTopic = { readonly kind: keyof Ids; readonly topic: number }

const ID_KINDS: Readonly<Record<string, keyof Ids>> = { producerId: 'producers', poolId: 'pools' }

const ID_TOPICS: ReadonlyMap<string, IdTopic> = new Map(
  WATCHED.flatMap((contract) => {
    const idTopics: [string, IdTopic][] = []
    getInterface(contract).forEachEvent(({ topicHash, inputs }) => {
      const indexed = inputs.filter((input) => input.indexed)
      const index = indexed.findIndex(({ name }) => ID_KINDS[name] !== undefined)
      const kind = ID_KINDS[indexed[index]?.name ?? '']
      if (kind !== undefined) idTopics.push([topicHash, { kind, topic: index + 1 }])
    })
    return idTopics
  }),
)

/** Returns the topic hashes of the watched events, by contract address. */
export function listWatchedEvents(addresses: ContractAddresses): EventTopics {
  return new Map<Address, readonly Root[]>(
    WATCHED.map((contract) => {
      const topics: Root[] = []
      getInterface(contract).forEachEvent(({ topicHash }) => {
        if (ID_TOPICS.has(topicHash)) topics.push(topicHash as Root)
      })
      return [addresses[contract], topics]
    }),
  )
}

const REGISTERED = getEventTopic('producers', 'ProducerRegistered')

/** Returns the producer id or pool id in a log's topics. */
function parseSubject({ topics }: RpcLog): { readonly kind: keyof Ids; readonly id: number } | undefined {
  const idTopic = ID_TOPICS.get(topics[0] ?? '')
  const topic = idTopic && topics[idTopic.topic]
  return idTopic && topic ? { kind: idTopic.kind, id: Number(topic) } : undefined
}

/**
 * Returns whether a log may change this state: it concerns a pool, a new producer, or a producer that the state
 * contains. Most logs do not. They are check-ins (periodic proofs of being online) of producers that this operator does
 * not follow.
 */
export function mayChange({ producers }: NetworkState, log: RpcLog): boolean {
  const subject = parseSubject(log)
  return (
    subject !== undefined &&
    (subject.kind === 'pools' || log.topics[0] === REGISTERED || producers.has(subject.id as ProducerId))
  )
}

/**
 * Tracks the producers and pools that events have mentioned since the last finalized block. `NetworkFeed` computes the
 * state at the head by reading these ids again from the contracts. Each id is kept with the last block that mentioned
 * it, and stays dirty until that block is finalized.
 */
export class DirtySet {
  readonly #blocks = {
    producers: new Map<number, number>(),
    pools: new Map<number, number>(),
    newProducers: new Map<number, number>(),
  }

  /** Marks the id in a log as dirty. Returns false if it was marked already for this block or a later one. */
  add(log: RpcLog): boolean {
    const subject = parseSubject(log)
    if (subject === undefined) return false

    const isNewProducer = log.topics[0] === REGISTERED && this.#mark('newProducers', subject.id, log.blockNumber)
    return this.#mark(subject.kind, subject.id, log.blockNumber) || isNewProducer
  }

  /** Marks ids as dirty, as if an event in `block` had mentioned them. */
  addAll(marks: Partial<DirtyIds>, block: number): void {
    for (const kind of ['producers', 'pools', 'newProducers'] as const)
      for (const id of marks[kind] ?? []) this.#mark(kind, id, block)
  }

  #mark(kind: keyof DirtyIds, id: number, block: number): boolean {
    const isNew = (this.#blocks[kind].get(id) ?? -1) < block
    if (isNew) this.#blocks[kind].set(id, block)
    return isNew
  }

  get size(): number {
    return this.#blocks.producers.size + this.#blocks.pools.size
  }

  get marks(): DirtyIds {
    const { producers, pools, newProducers } = this.#blocks
    return {
      producers: [...producers.keys()].map(toProducerId),
      pools: [...pools.keys()].map(toPoolId),
      newProducers: [...newProducers.keys()].map(toProducerId),
    }
  }

  /**
   * Drops the newly registered producers except `ids`, which are this operator's own. Otherwise a wave of other
   * people's registrations would be read again with each block until it is finalized.
   */
  retainNewProducers(ids: readonly number[]): void {
    for (const id of this.#blocks.newProducers.keys()) if (!ids.includes(id)) this.#blocks.newProducers.delete(id)
  }

  /** Drops the marks of blocks up to and including `block`. */
  prune(block: number): void {
    for (const blocks of Object.values(this.#blocks))
      for (const [id, last] of blocks) if (last <= block) blocks.delete(id)
  }
}
