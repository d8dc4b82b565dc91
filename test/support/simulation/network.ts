import type { ProducerId } from '#common/ids.ts'
import type { Peers } from '#operator/ports/peers.ts'
import type { Random } from './random.ts'
import type { Scheduler } from './scheduler.ts'

type Handler = (from: ProducerId, bytes: Uint8Array) => void

/** How bad the network is until it heals. */
export type NetworkConditions = {
  readonly drop: number
  /** On top of `drop`, for prepares and commits: some members decide and others do not, where agreement is hardest. */
  readonly dropPrepares?: number
  readonly dropCommits?: number
  readonly duplicate: number
  readonly maxDelayMs: number
  readonly partitions: number
}

const PREPARE = 2
const COMMIT = 3

/** A QBFT message's type on the wire: frame kind 1, an instance of 13 bytes, the type. */
function qbftType(bytes: Uint8Array): number | undefined {
  return bytes[0] === 1 ? bytes[14] : undefined
}

/** Makes a network of another kind for a run. */
export type NetworkFactory = (scheduler: Scheduler, random: Random) => Pick<SimNetwork, 'port'>

/**
 * Drops, delays, duplicates and reorders messages, and partitions the cluster at times. All of that ends at `healAt`.
 */
export class SimNetwork {
  readonly #scheduler: Scheduler
  readonly #random: Random
  readonly #conditions: NetworkConditions
  readonly #healAt: number
  readonly #size: number
  readonly #partitions: { readonly from: number; readonly to: number; readonly side: ReadonlySet<number> }[] = []
  readonly #handlers = new Map<number, Set<Handler>>()

  constructor(options: {
    readonly scheduler: Scheduler
    readonly random: Random
    readonly networkConditions: NetworkConditions
    readonly start: number
    readonly healAt: number
    readonly size: number
  }) {
    this.#scheduler = options.scheduler
    this.#random = options.random
    this.#conditions = options.networkConditions
    this.#healAt = options.healAt
    this.#size = options.size

    const ids = Array.from({ length: options.size }, (_, i) => i + 1)

    for (let i = 0; i < options.networkConditions.partitions; i++) {
      const from = options.random.int(options.start, options.healAt)
      const side = new Set(options.random.shuffle(ids).slice(0, options.random.int(1, options.size - 1)))
      this.#partitions.push({ from, to: from + options.random.int(100, 3_000), side })
    }
  }

  send(from: ProducerId, to: ProducerId, bytes: Uint8Array): void {
    const { now } = this.#scheduler

    if (now >= this.#healAt) {
      this.#deliverAfter(this.#random.int(1, 10), from, to, bytes)
      return
    }

    if (this.#random.chance(this.#conditions.drop) || this.#isPartitioned(from, to)) return

    const type = qbftType(bytes)
    if (type === PREPARE && this.#random.chance(this.#conditions.dropPrepares ?? 0)) return
    if (type === COMMIT && this.#random.chance(this.#conditions.dropCommits ?? 0)) return

    const copies = this.#random.chance(this.#conditions.duplicate) ? 2 : 1

    // Cubing the random number makes most messages quick, and a few very late.
    for (let i = 0; i < copies; i++) {
      this.#deliverAfter(1 + Math.floor(this.#random.next() ** 3 * this.#conditions.maxDelayMs), from, to, bytes)
    }
  }

  /** The port of one process; `isAlive` ends it with the process. `reaches` limits whom it talks to. */
  port(self: ProducerId, isAlive: () => boolean, reaches: (to: ProducerId) => boolean = () => true): Peers {
    return {
      self,
      send: (to, channel, bytes) => {
        if (channel === 'bids') throw new Error('a producer without builders has sent a message about bids')
        if (isAlive() && reaches(to)) this.send(self, to, bytes)
      },
      hasOpenPort: (producer) => this.#hasOpenPort(producer),
      isDirect: (to) => this.#hasOpenPort(self) || this.#hasOpenPort(to),
      onMessage: (channel, handler) => {
        // This network does not tell channels apart, and no simulated producer lists a builder.
        if (channel === 'bids') return () => {}

        const guarded: Handler = (from, bytes) => {
          if (isAlive()) handler(from, bytes)
        }

        const handlers = this.#handlers.get(self) ?? new Set()
        this.#handlers.set(self, handlers.add(guarded))
        return () => handlers.delete(guarded)
      },
    }
  }

  /** In a cluster of 16, only three members have an open port, so that they forward the messages of the others. */
  #hasOpenPort(producer: ProducerId): boolean {
    return this.#size !== 16 || producer <= 3
  }

  #isPartitioned(from: number, to: number): boolean {
    const { now } = this.#scheduler
    return this.#partitions.some((cut) => now >= cut.from && now < cut.to && cut.side.has(from) !== cut.side.has(to))
  }

  #deliverAfter(delayMs: number, from: ProducerId, to: ProducerId, bytes: Uint8Array): void {
    this.#scheduler.at(this.#scheduler.now + delayMs, () => {
      for (const handler of this.#handlers.get(to) ?? []) handler(from, bytes)
    })
  }
}
