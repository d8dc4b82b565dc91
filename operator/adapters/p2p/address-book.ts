import { hash } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Multiaddr } from '@multiformats/multiaddr'
import { getErrorMessage } from '#common/errors.ts'
import type { Address, ProducerId } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import { monotonicClock } from '../clock.ts'
import { hasEndpoint, type PeerAddress, parsePeerAddress, tryParsePeerAddress } from './identity.ts'
import { TokenBucket } from './token-bucket.ts'

/** A registered producer with its operator key and its on-chain peer address. */
export type RegisteredPeer = { readonly producer: ProducerId; readonly operator: Address; readonly address: string }

/**
 * Reads producers that this node does not follow from the chain.
 * @throws ChainError from both functions if the execution client fails.
 */
export type ProducerLookup = {
  /** Returns the highest producer id. */
  last(): Promise<number>
  /** Returns those of `producers` that have a bond, or after a wind-down all that are registered. */
  read(producers: readonly ProducerId[]): Promise<readonly RegisteredPeer[]>
}

/** Another node, and the producers that it serves. */
export type PeerNode = {
  readonly peerId: string
  /** Producers that have registered this peer id. */
  readonly producers: readonly ProducerId[]
  /**
   * The endpoints that those producers have registered: usually one, two while the node moves, none without an open
   * port.
   */
  readonly endpoints: readonly Multiaddr[]
}

/** The limit for endpoints of one node that are dialed. */
const MAX_ENDPOINTS = 4
/** How long the result of a lookup is cached. */
const LOOKUP_TTL_MS = 600_000
const LOOKUP_TIMEOUT_MS = 5_000
/** Lookups for unknown peers are collected for this long, and then sent as one contract call. */
const BATCH_WINDOW_MS = 100
/** `draw` looks up producers in pages of this size, and at most `MAX_DRAW_READS` in all. */
const DRAW_PAGE_SIZE = 32
const MAX_DRAW_READS = 1_024
/**
 * How often a producer's change of address takes effect. Each new peer id starts with fresh rate limits and no ban, so
 * unlimited changes would bypass both (docs/decisions/0021-bounded-work.md).
 */
export const ADDRESS_CHANGE_RATE = { burst: 3, perSecond: 1 / 600 }

type Options = {
  /** The producers that this node serves. */
  readonly ownProducerIds: readonly ProducerId[]
  /** The peer id of this node. */
  readonly peerId: string
  readonly producerLookup?: ProducerLookup | undefined
  readonly log: Log
}

/**
 * Maps producers to nodes. There is no peer discovery: each producer registers a peer address on chain, and one node
 * (an operator process) can serve several producers. The addresses of the producers that this node follows are passed
 * to `follow`, and others are looked up on demand. Each address is parsed and verified only once.
 */
export class AddressBook {
  readonly #options: Options
  readonly #parsed = new Map<ProducerId, { readonly text: string; readonly found: PeerAddress | undefined }>()
  /** The producers that this node follows. `#lookups` caches the others. */
  #followed: ReadonlyMap<ProducerId, RegisteredPeer> = new Map()
  readonly #lookups = new Map<ProducerId, { readonly registration: RegisteredPeer | undefined; readonly at: number }>()
  readonly #changes = new Map<ProducerId, TokenBucket>()
  #batch: { readonly producers: Set<ProducerId>; readonly done: Promise<unknown> } | undefined
  #lastId: Promise<number | undefined> | undefined

  constructor(options: Options) {
    this.#options = options
  }

  /**
   * Sets the producers that this node follows. A producer that is no longer followed moves to `#lookups` as an expired
   * entry (`at: 0`), so that `refresh` reads it again if it is still in use, and otherwise forgets it.
   */
  follow(registered: readonly RegisteredPeer[]): void {
    if (this.#options.producerLookup !== undefined)
      for (const [producer, registration] of this.#followed) this.#lookups.set(producer, { registration, at: 0 })
    this.#followed = new Map(
      registered.map((registration) => [registration.producer, this.#limitChanges(registration)]),
    )
    for (const producer of this.#followed.keys()) this.#lookups.delete(producer)
  }

  /**
   * Returns the nodes of these producers by peer id, without this node. Unknown producers and invalid addresses are
   * left out. Each address carries a signature by which the node's key has agreed to serve that producer.
   */
  getNodes(producers: readonly ProducerId[]): Map<string, PeerNode> {
    const nodes = new Map<string, PeerNode>()

    for (const producer of [...new Set(producers)].sort((a, b) => a - b)) {
      const registration = this.#getRegistration(producer)
      const found = registration && this.#parseAddress(registration)
      if (found !== undefined) nodes.set(found.peerId, withProducer(nodes.get(found.peerId), producer, found))
    }

    return nodes
  }

  /** Returns the node with this peer id, with those of `producers` that have registered it. */
  getNode(peerId: string, producers: readonly ProducerId[]): PeerNode | undefined {
    return this.getNodes(producers.filter((producer) => this.#getRegistration(producer)?.address.includes(peerId))).get(
      peerId,
    )
  }

  /** Returns the node with this peer id if it serves `producer`. Looks the producer up on the chain if necessary. */
  async find(peerId: string, producer: ProducerId): Promise<PeerNode | undefined> {
    if (!this.#followed.has(producer) && this.getNode(peerId, [producer]) === undefined) {
      const producers = this.#batch?.producers ?? new Set<ProducerId>()
      producers.add(producer)

      const flush = (): Promise<boolean> => {
        this.#batch = undefined
        return this.#lookUp([...producers])
      }

      this.#batch ??= { producers, done: sleep(BATCH_WINDOW_MS, undefined, { ref: false }).then(flush) }
      await this.#batch.done
    }

    return this.getNode(peerId, [producer])
  }

  /**
   * Returns up to `count` other nodes with an open port, in a pseudo-random order determined by `seed`. New
   * registrations hardly change the order, except when the number of producers passes a power of two. Never throws.
   */
  async draw(seed: Uint8Array, count: number): Promise<readonly PeerNode[]> {
    // The draws of all pools often begin at once, and then share this call.
    this.#lastId ??= withTimeout(this.#options.producerLookup?.last()).finally(() => {
      this.#lastId = undefined
    })

    const lastOnChain = await this.#lastId
    const last = [...this.#followed.keys()].reduce((a: number, b) => Math.max(a, b), lastOnChain ?? 0)
    let isChainAvailable = lastOnChain !== undefined
    const size = 2 ** Math.ceil(Math.log2(last + 1))
    const random = hash('sha256', seed, 'buffer')
    // Walk through the ids from `first` in strides of `step`, modulo `size`. An odd step visits each residue modulo a
    // power of two exactly once.
    const first = random.readUInt32BE(0) % size
    const step = ((random.readUInt32BE(4) | 1) >>> 0) % size
    const drawn = new Map<string, PeerNode>()

    const take = (producers: readonly ProducerId[]): void => {
      for (const producer of producers) {
        // Skip unknown producers, and those without an open port, whose address starts with the peer id.
        if (drawn.size >= count || this.#getRegistration(producer)?.address.startsWith('/p2p/') !== false) continue
        for (const [peerId, node] of this.getNodes([producer])) if (!drawn.has(peerId)) drawn.set(peerId, node)
      }
    }

    let position = 0

    for (
      let readCount = 0;
      position < size && readCount < MAX_DRAW_READS && drawn.size < count;
      readCount += DRAW_PAGE_SIZE
    ) {
      const page: ProducerId[] = []

      for (; position < size && page.length < DRAW_PAGE_SIZE; position++) {
        const id = (first + position * step) % size
        if (id >= 1 && id <= last) page.push(id as ProducerId)
      }

      if (isChainAvailable)
        isChainAvailable = await this.#lookUp(
          page.filter((producer) => !this.#followed.has(producer) && !this.#lookups.has(producer)),
        )
      take(page)
    }

    // Fall back to the followed producers, which matters while the execution client is down.
    if (drawn.size < count) take([...this.#followed.keys()])
    return [...drawn.values()]
  }

  /** Drops expired lookups, and repeats those of the producers in `used`. */
  async refresh(used: ReadonlySet<ProducerId>, now: number): Promise<void> {
    const expired = [...this.#lookups].filter(([, { at }]) => now - at > LOOKUP_TTL_MS).map(([producer]) => producer)
    for (const producer of expired) if (!used.has(producer)) this.#lookups.delete(producer)
    for (const producer of this.#parsed.keys())
      if (this.#getRegistration(producer) === undefined) this.#parsed.delete(producer)
    for (const producer of this.#changes.keys())
      if (this.#getRegistration(producer) === undefined) this.#changes.delete(producer)
    await this.#lookUp(expired.filter((producer) => used.has(producer)))
  }

  /** Looks producers up on the chain, and caches the results. Returns false if that fails. */
  async #lookUp(producers: readonly ProducerId[]): Promise<boolean> {
    const registrations = producers.length === 0 ? [] : await withTimeout(this.#options.producerLookup?.read(producers))
    if (registrations === undefined) return false

    const at = monotonicClock.now()

    for (const producer of producers) {
      const registration = registrations.find((registration) => registration.producer === producer)
      this.#lookups.set(producer, { registration: registration && this.#limitChanges(registration), at })
    }

    return true
  }

  /** Returns `registration`, or the previous one if the producer has exceeded `ADDRESS_CHANGE_RATE`. */
  #limitChanges(registration: RegisteredPeer): RegisteredPeer {
    const known = this.#getRegistration(registration.producer)
    if (known === undefined || known.address === registration.address) return registration

    const changes =
      this.#changes.get(registration.producer) ?? new TokenBucket(ADDRESS_CHANGE_RATE, monotonicClock.now())
    this.#changes.set(registration.producer, changes)
    return changes.take(1, monotonicClock.now()) ? registration : known
  }

  #getRegistration(producer: ProducerId): RegisteredPeer | undefined {
    return this.#followed.get(producer) ?? this.#lookups.get(producer)?.registration
  }

  #parseAddress({ producer, operator, address: text }: RegisteredPeer): PeerAddress | undefined {
    const { ownProducerIds, peerId, log } = this.#options
    if (ownProducerIds.includes(producer)) return undefined

    const known = this.#parsed.get(producer)
    if (known?.text === text) return known.found

    let found: PeerAddress | undefined

    try {
      const parsed = parsePeerAddress(text, operator)
      if (parsed.peerId === peerId) throw new Error('its peer id is that of this node, which does not serve it')
      found = parsed
    } catch (error) {
      log.warn('a producer has registered an unusable peer address, so this operator cannot dial it', {
        producer,
        reason: getErrorMessage(error),
      })
    }

    this.#parsed.set(producer, { text, found })
    return found
  }
}

/** Resolves to undefined if the lookup fails or times out. */
const withTimeout = <T>(lookup: Promise<T> | undefined): Promise<T | undefined> =>
  Promise.race([lookup, sleep(LOOKUP_TIMEOUT_MS, undefined, { ref: false })]).catch(() => undefined)

/** Returns the distinct endpoints that this node's own producers have registered. */
export function listOwnAddresses(
  ownProducerIds: readonly ProducerId[],
  registered: readonly RegisteredPeer[],
): readonly PeerAddress[] {
  const own = registered.filter(({ producer }) => ownProducerIds.includes(producer))
  const endpoints = own
    .flatMap(({ operator, address }) => tryParsePeerAddress({ operator, peerAddress: address }))
    .filter(hasEndpoint)
  return [...new Map(endpoints.map((endpoint) => [endpoint.address.toString(), endpoint])).values()]
}

function withProducer(node: PeerNode | undefined, producer: ProducerId, found: PeerAddress): PeerNode {
  const { producers, endpoints } = node ?? { producers: [], endpoints: [] }
  const isKnown =
    !hasEndpoint(found) ||
    endpoints.length >= MAX_ENDPOINTS ||
    endpoints.some((endpoint) => endpoint.equals(found.address))
  return {
    peerId: found.peerId,
    producers: [...producers, producer],
    endpoints: isKnown ? endpoints : [...endpoints, found.address],
  }
}
