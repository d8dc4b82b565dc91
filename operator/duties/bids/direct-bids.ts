// Direct bids from builders (docs/decisions/0087-blocks-by-turn.md). A builder answers only a request that the
// validator has signed for its host. So the first leader of a block collects those signatures ahead, for the builders
// that its own producer has listed. The other members sign the hosts, and never contact them.
import { getErrorMessage } from '#common/errors.ts'
import type { MemberIndex, Milliseconds, PartialSignature, ProducerId, Slot } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import { logBug } from '#ethereum/background.ts'
import type { BeaconNode, BidRequest } from '#ethereum/ports/beacon.ts'
import { computeSigningRoot } from '#ethereum/spec/signing-roots.ts'
import type { Peers } from '#operator/ports/peers.ts'
import { combineChecked } from '#operator/protocol/bls/combine-checked.ts'
import { decodeBidsMessage, encodeBidsMessage } from '#operator/protocol/messages/bids.ts'
import { CodecError } from '#operator/protocol/messages/bytes.ts'
import { listTurns } from '../block-offers.ts'
import type { DroppedMessages } from '../dropped-messages.ts'
import { type SlotClock, withDeadline } from '../time.ts'
import type { DutyScheme } from '../types.ts'
import { type Block, FirstLists, getBlockId, type SigningPorts, toSignRequest } from './signing.ts'

type Ports = SigningPorts & {
  readonly beacon: Pick<BeaconNode, 'announceBidRequest' | 'hasSeparatePayloads'>
  readonly network: Pick<Peers, 'send'>
  readonly scheme: DutyScheme
  readonly time: SlotClock
  readonly log: Log
  readonly droppedMessages: Pick<DroppedMessages, 'record'>
  /** Each has another host, and there are at most `MAX_BUILDERS`. */
  readonly builderUrls: readonly string[]
  /** Returns the blocks of later slots that this node's beacon node has announced. */
  readonly listUpcoming: () => readonly Block[]
  readonly signal: AbortSignal
}

/** What became of a listed builder in the last block that this member led. */
export type BuilderOutcome = { readonly host: string; readonly slot: Slot; readonly problem: string | null }

/** What the first leader has collected for a block. */
type Collection = Block & {
  askedIn: number
  /** The first answer of each member. It is emptied if it has a bad signature. */
  readonly answers: Map<MemberIndex, readonly PartialSignature[]>
  /** The complete requests, by host. */
  readonly requests: Map<string, BidRequest>
  /** By host, why no announcement has reached the builder. Null once one has. */
  readonly failures: Map<string, string | null>
}

/** A beacon node waits for the builder, so an announcement ends after this part of a slot, and before a timeout. */
const ANNOUNCEMENT_SLOTS = 1 / 6

const isLedBy = (block: Block, member: number): boolean => listTurns(block)[0] === member

/** Both sides of the channel `bids`. */
export class DirectBids {
  readonly #ports: Ports
  /** The URL of each listed builder, by its host. */
  readonly #urls: ReadonlyMap<string, string>
  readonly #firstLists: FirstLists
  readonly #collections = new Map<string, Collection>()
  #outcomes: readonly BuilderOutcome[] = []

  constructor(ports: Ports) {
    this.#ports = ports
    this.#urls = new Map(ports.builderUrls.map((url) => [new URL(url).hostname, url]))
    this.#firstLists = new FirstLists(ports)
  }

  /** Is empty until this member has led a block. */
  get outcomes(): readonly BuilderOutcome[] {
    return this.#outcomes
  }

  /** Asks the silent members for their signatures, for each block that this member leads, and at most once in a slot. */
  ask(): void {
    if (this.#urls.size === 0) return

    const { network, time, listUpcoming } = this.#ports
    const hosts = [...this.#urls.keys()]

    for (const block of listUpcoming().filter((upcoming) => isLedBy(upcoming, upcoming.pool.self))) {
      const { pool, slot } = block
      const empty = { pool, slot, askedIn: -1, answers: new Map(), requests: new Map(), failures: new Map() }
      const collection = this.#collections.get(getBlockId(block)) ?? empty
      this.#collections.set(getBlockId(block), collection)
      if (collection.askedIn === time.now() || collection.requests.size === hosts.length) continue
      collection.askedIn = time.now()

      const request = encodeBidsMessage({ kind: 'request', poolId: pool.poolId, slot, hosts })
      for (const [index, producer] of pool.members.entries())
        if (index + 1 !== pool.self && !collection.answers.has((index + 1) as MemberIndex))
          network.send(producer, 'bids', request)
      this.#sign(block, hosts, (partials) => this.#addAnswer(collection, pool.self, partials))
    }
  }

  /** Handles a message. One about an unknown block is no offense: this node's beacon node may be the one that lags. */
  receive(from: ProducerId, bytes: Uint8Array): void {
    const { network, listUpcoming, droppedMessages } = this.#ports

    try {
      const message = decodeBidsMessage(bytes)
      const { poolId, slot } = message
      const block = listUpcoming().find((upcoming) => upcoming.pool.poolId === poolId && upcoming.slot === slot)
      const member = (block?.pool.members.indexOf(from) ?? -1) + 1
      if (block === undefined || member === 0) return

      if (message.kind === 'answer') {
        const collection = this.#collections.get(getBlockId(block))
        if (collection !== undefined) this.#addAnswer(collection, member as MemberIndex, message.partials)
      } else if (isLedBy(block, member)) {
        // The leader alone gets them. Whoever holds a complete request could lower the cap on promises at its builder.
        this.#sign(block, message.hosts, (partials) =>
          network.send(from, 'bids', encodeBidsMessage({ kind: 'answer', poolId, slot, partials })),
        )
      }
    } catch (failure) {
      if (!(failure instanceof CodecError)) throw failure
      droppedMessages.record(from, 'malformed')
    }
  }

  /** Repeats all announcements, because builders and beacon nodes forget them in a restart. */
  announceAgain(): void {
    if (this.#collections.size === 0) return

    for (const block of this.#ports.listUpcoming()) {
      const collection = this.#collections.get(getBlockId(block))
      if (collection === undefined) continue
      for (const [host, request] of collection.requests) this.#announce(collection, host, request)
    }
  }

  /**
   * Returns the requests that are complete when a block is first built, and warns of each builder that was not reached.
   * A repeated build gets none, because a builder may have spoiled the first.
   */
  takeRequests(block: Block): readonly BidRequest[] {
    const { pool, slot } = block
    const { beacon, log } = this.#ports
    if (this.#urls.size === 0 || this.#outcomes[0]?.slot === slot) return []
    if (!isLedBy(block, pool.self) || !beacon.hasSeparatePayloads(slot)) return []

    const { requests, answers, failures } = this.#collections.get(getBlockId(block)) ?? {}
    const unsigned = `it got no request, which needs ${pool.quorum} members to sign this list; ${answers?.size ?? 0} answered`
    this.#outcomes = [...this.#urls.keys()].map((host) => {
      const problem = requests?.has(host) ? (failures?.get(host) ?? null) : unsigned
      if (problem !== null) log.warn('a listed builder was not reached', { builder: host, slot, reason: problem })
      return { host, slot, problem }
    })
    return [...(requests?.values() ?? [])]
  }

  prune(before: Slot): void {
    this.#firstLists.prune(before)
    for (const [id, { slot }] of this.#collections) if (slot < before) this.#collections.delete(id)
  }

  /** The block does not need these signatures, and the leader asks again, so a refusal is no missed duty. */
  #sign(block: Block, hosts: readonly string[], use: (partials: readonly PartialSignature[]) => void): void {
    const { time, log } = this.#ports
    this.#firstLists
      .sign(block, hosts, time.now())
      .then(use)
      .catch((failure: unknown) => log.debug('cannot sign bid requests', { reason: getErrorMessage(failure) }))
  }

  #addAnswer(collection: Collection, member: MemberIndex, partials: readonly PartialSignature[]): void {
    const { pool, slot, answers, requests } = collection
    if (answers.has(member)) return
    answers.set(member, partials)

    for (const [position, [host, url]] of [...this.#urls].entries()) {
      const signed = [...answers].flatMap(([index, all]) => (all[position] ? { index, signature: all[position] } : []))
      if (requests.has(host) || signed.length < pool.quorum) continue

      const { message, fork } = toSignRequest(this.#ports, collection, host)
      const { signature, culprits } = combineChecked(
        this.#ports.scheme,
        pool,
        computeSigningRoot(message, fork),
        signed,
      )
      // Otherwise each further answer would have all signatures verified one by one again.
      for (const culprit of culprits) answers.set(culprit, [])
      if (signature === undefined) continue

      const request = { url, slot, signature }
      requests.set(host, request)
      this.#announce(collection, host, request)
    }
  }

  /** Each builder has its own call, so that a silent one hides no other's result. */
  #announce({ pool, failures }: Collection, host: string, request: BidRequest): void {
    const { beacon, time } = this.#ports
    const until = (time.clock.now() + time.slotMs * ANNOUNCEMENT_SLOTS) as Milliseconds
    const { signal, done } = withDeadline(time.clock, until, this.#ports.signal)

    const onFailure = (failure: unknown): void => {
      const reason = signal.aborted ? 'no answer in time' : getErrorMessage(failure).replace(/\s+/g, ' ')
      if (failures.get(host) !== null) failures.set(host, `it has confirmed no announcement of the block: ${reason}`)
    }

    beacon
      .announceBidRequest(request, pool.publicKey, signal)
      .then(() => failures.set(host, null), onFailure)
      .finally(done)
      .catch(logBug(this.#ports.log, 'announcing a block to a builder'))
  }
}
