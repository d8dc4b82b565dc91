import { getNextBackoff } from '#common/backoff.ts'
import { BoundedMap } from '#common/bounded-map.ts'
import type { Epoch, Milliseconds, Root, Slot } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import { logBug, logFailure } from '#ethereum/background.ts'
import type { AttestationDataValue, BeaconNode, Checkpoint, HeadEvent } from '#ethereum/ports/beacon.ts'
import { getDueTimes } from './deadlines.ts'
import { buildLateAttestation } from './late-attestation.ts'
import type { SlotClock } from './time.ts'

/** How many blocks are remembered: two epochs of mainnet. */
const MAX_RECENT_BLOCKS = 64
/** How many of the newest blocks are candidates for a slot's head. */
const MAX_HEAD_CANDIDATES = 4

/**
 * Delay between the first two requests for a slot's attestation data, as a fraction of a slot. It doubles with each
 * request, up to one slot.
 */
const FIRST_RETRY_FRACTION = 1 / 48

/** The attestation data that the beacon node has returned for a slot (`views`), and the latest request. */
type SlotData = {
  readonly views: AttestationDataValue[]
  pending: Promise<AttestationDataValue>
  hasFailed: boolean
  /** No request is sent before this time, however many pools need the data. */
  nextRequestAt: number
  delayMs: number
}

/**
 * Caches the local beacon node's view of the chain: recent blocks, and the attestation data of each slot. The duties of
 * all pools take their own values from it, and use it to judge the values that other cluster members propose.
 */
export class BeaconView {
  readonly #beacon: BeaconNode
  readonly #time: SlotClock
  readonly #log: Log
  readonly #heads = new BoundedMap<Root, Slot>(MAX_RECENT_BLOCKS)
  readonly #bySlot = new Map<Slot, SlotData>()
  readonly #pendingLookups = new Set<Root>()
  readonly #listeners = new Set<() => void>()
  #headSlot = -1
  /** The newest head that came before its slot's attestations were due. */
  #timelyHead: Root | undefined
  #sourceEpoch: Epoch | undefined

  constructor({ beacon, time, log }: { readonly beacon: BeaconNode; readonly time: SlotClock; readonly log: Log }) {
    this.#log = log
    this.#beacon = beacon
    this.#time = time
  }

  /** The slot of the newest head. −1 before the first one. */
  get headSlot(): number {
    return this.#headSlot
  }

  /** The source epoch of the latest plausible attestation data from the beacon node. */
  get sourceEpoch(): Epoch | undefined {
    return this.#sourceEpoch
  }

  /**
   * Calls the listener after each new block or attestation data, because another member's value that this node has
   * rejected may then have become valid. Returns a function that unsubscribes.
   */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  onHead({ slot, block }: Pick<HeadEvent, 'slot' | 'block'>): void {
    this.#headSlot = slot
    if (this.#time.clock.now() < this.#getAttestationDueTime(slot)) this.#timelyHead = block
    this.#remember(block, slot)
    // Attestation data that was requested before this block arrived is out of date.
    if (this.#bySlot.has(slot)) this.#request(slot).catch(logBug(this.#log, 'refreshing attestation data'))
    this.#notifyListeners()
  }

  /**
   * Returns whether a block is among the recent ones. An unknown block is looked up in the background, because its head
   * event may be late.
   */
  hasBlock(block: Root): boolean {
    if (this.#heads.has(block)) return true
    this.#lookUpBlock(block).catch(logFailure(this.#log, 'looking up a block'))
    return false
  }

  /** Returns the newest blocks up to a slot, the newest first. */
  getLatestBlocks(upTo: Slot): readonly { readonly root: Root; readonly slot: Slot }[] {
    const blocks = [...this.#heads].map(([root, slot]) => ({ root, slot })).filter(({ slot }) => slot <= upTo)
    return blocks.sort((a, b) => b.slot - a.slot).slice(0, MAX_HEAD_CANDIDATES)
  }

  /**
   * Returns the blocks on which honest nodes build the block of a slot: the head, and the block
   * before it if the head came late (`get_proposer_head` of the consensus specification).
   */
  getProposerHeads(slot: Slot): readonly Root[] {
    const roots = this.getLatestBlocks((slot - 1) as Slot).map(({ root }) => root)
    return roots.slice(0, roots[0] === this.#timelyHead ? 1 : 2)
  }

  /** Requests the beacon node's head, in case an event was missed. */
  async refreshHead(signal: AbortSignal): Promise<void> {
    const head = await this.#beacon.getHeader('head', signal)
    if (head === undefined || this.#heads.has(head.root)) return
    this.#remember(head.root, head.slot)
    this.#notifyListeners()
  }

  /** Resolves when the slot's block is the head, or when attestations are due. */
  waitUntilAttestable(slot: Slot, signal: AbortSignal): Promise<void> {
    const { clock } = this.#time
    const time = this.#getAttestationDueTime(slot)
    if (this.#headSlot >= slot || clock.now() >= time) return Promise.resolve()
    return new Promise((resolve, reject) => {
      const finish = (): void => {
        cancel()
        stop()
        signal.removeEventListener('abort', abort)
        resolve()
      }

      const abort = (): void => {
        cancel()
        stop()
        reject(signal.reason)
      }

      const cancel = clock.at(time, finish)
      const stop = this.onChange(() => this.#headSlot >= slot && finish())
      signal.addEventListener('abort', abort, { once: true })
    })
  }

  /**
   * Returns this node's attestation data for a slot. One request serves all pools. With `shouldRefresh` it is requested
   * again, unless the last request was too recent.
   */
  getAttestationData(slot: Slot, { shouldRefresh = false } = {}): Promise<AttestationDataValue> {
    const entry = this.#bySlot.get(slot)
    const canReuse =
      entry !== undefined && (this.#time.clock.now() < entry.nextRequestAt || !(shouldRefresh || entry.hasFailed))
    return canReuse ? entry.pending : this.#request(slot)
  }

  /**
   * Returns whether this node would sign this attestation data: it has the same source and target as the local data,
   * and a head block that this node knows.
   */
  supports(data: AttestationDataValue): boolean {
    const views = this.#bySlot.get(data.slot)?.views ?? []
    return views.some(
      (view) =>
        view.source.epoch === data.source.epoch &&
        view.source.root === data.source.root &&
        view.target.epoch === data.target.epoch &&
        view.target.root === data.target.root &&
        ((view.beaconBlockRoot === data.beaconBlockRoot && view.index === data.index) ||
          (this.hasBlock(data.beaconBlockRoot) && this.#isVotable(data))),
    )
  }

  /** Returns whether the beacon node's latest attestation for a slot has this target. */
  hasTarget(slot: Slot, target: Checkpoint): boolean {
    return this.#bySlot.get(slot)?.views.at(-1)?.target.root === target.root
  }

  /**
   * Returns whether beacon nodes would accept a vote for this head block. They reject one whose block is later than its
   * slot or earlier than its target. They also reject `index` 1 (payload present) before Gloas, or for a block of the
   * same slot (EIP-7732).
   */
  #isVotable({ slot, index, target, beaconBlockRoot }: AttestationDataValue): boolean {
    const blockSlot = this.#heads.get(beaconBlockRoot)
    if (blockSlot === undefined || blockSlot > slot) return false
    // Honest members wait for the slot's block until attestations are due. Accepting an older head before that would
    // let a Byzantine member win every round by proposing it first.
    if (blockSlot < slot && this.#time.clock.now() < this.#getAttestationDueTime(slot)) return false
    if (index === 1 && (blockSlot === slot || !this.#beacon.hasSeparatePayloads(slot))) return false
    return beaconBlockRoot === target.root || blockSlot >= target.epoch * this.#time.slotsPerEpoch
  }

  /** Forgets the slots before this one. */
  prune(before: number): void {
    for (const slot of this.#bySlot.keys()) if (slot < before) this.#bySlot.delete(slot)
  }

  async #request(slot: Slot): Promise<AttestationDataValue> {
    const isLate = slot < this.#time.now()
    const pending = isLate ? buildLateAttestation(this.#beacon, slot) : this.#beacon.getAttestationData(slot)
    const { slotMs, clock } = this.#time
    const entry = this.#bySlot.get(slot) ?? {
      views: [],
      pending,
      hasFailed: false,
      nextRequestAt: 0,
      delayMs: slotMs * FIRST_RETRY_FRACTION,
    }
    this.#bySlot.set(slot, entry)
    entry.pending = pending
    entry.hasFailed = false
    entry.nextRequestAt = clock.now() + entry.delayMs
    entry.delayMs = getNextBackoff(entry.delayMs, { max: slotMs })

    try {
      const view = await pending
      entry.views.push(view)
      if (entry.views.length > 4) entry.views.shift()
      if (!isLate && view.source.epoch <= this.#time.getEpoch(slot)) this.#sourceEpoch = view.source.epoch
      this.#notifyListeners()
      return view
    } catch (failure) {
      if (entry.pending === pending) entry.hasFailed = true
      throw failure
    }
  }

  async #lookUpBlock(block: Root): Promise<void> {
    if (this.#pendingLookups.has(block)) return
    this.#pendingLookups.add(block)

    const header = await this.#beacon.getHeader(block).catch(() => undefined)
    this.#pendingLookups.delete(block)
    if (header === undefined || header.slot < this.#time.now() - this.#time.slotsPerEpoch) return
    this.#remember(block, header.slot)
    this.#notifyListeners()
  }

  /** Returns when the attestations of a slot are due. */
  #getAttestationDueTime(slot: Slot): Milliseconds {
    return this.#time.getStartTime(slot + getDueTimes(this.#beacon, slot).attestation)
  }

  #remember(block: Root, slot: Slot): void {
    this.#heads.delete(block)
    this.#heads.set(block, slot)
  }

  #notifyListeners(): void {
    for (const listener of [...this.#listeners]) listener()
  }
}
