import { getBackoff } from '#common/backoff.ts'
import type { Clock } from '#common/clock.ts'
import type { Address, EcdsaSignature, MemberIndex, Milliseconds, ProducerId, Root } from '#common/ids.ts'
import type { Peers } from '../ports/peers.ts'
import type { EcdsaVerifier } from '../protocol/messages/ecdsa.ts'

/**
 * A member of the ceremony. Its position in the list, from 1, is its member index. In a rotation a producer that is in
 * both clusters is listed twice.
 */
type Participant = { readonly id: ProducerId; readonly operator: Address }

/** A signature with the digest that it signs. The digest is computed only when it is needed. */
type SignedDigest = { readonly digest: () => Root; readonly signature: EcdsaSignature }

/** A decoded statement of a member. */
export type Posting<Kind extends string, Body> = {
  readonly kind: Kind
  readonly author: MemberIndex
  readonly body: Body
  /** The encoded message, which is forwarded unchanged. */
  readonly bytes: Uint8Array
  /** Null if the statement has no operator signature. Then it is accepted only from its author. */
  readonly signed: SignedDigest | null
}

/**
 * - `known`: nothing new
 * - `conflict`: the author signed two different statements
 * - `forged`: the author did not sign it
 */
export type ReceiveOutcome = 'new' | 'known' | 'conflict' | 'forged'

/** Rebroadcasts without a new statement, after which the interval begins to double. */
const REPEATS_BEFORE_BACKOFF = 8
/**
 * The longest interval between rebroadcasts, as a multiple of `repeatMs`. It keeps the traffic low while a cluster
 * waits days for a member. It also bounds how long a restarted member waits for the next rebroadcast.
 */
const MAX_BACKOFF_FACTOR = 8

type Stored<Body> = { readonly body: Body; readonly bytes: Uint8Array; readonly digest: Root | undefined }

export type BulletinBoardOptions = {
  readonly participants: readonly Participant[]
  readonly network: Peers
  readonly clock: Clock
  readonly verifyEcdsa: EcdsaVerifier
  /** The interval between rebroadcasts while the ceremony makes progress. */
  readonly repeatMs: number
  /** Called after each rebroadcast, so that the ceremony can send single members what they lack. */
  readonly onRepeat: () => void
}

/**
 * The bulletin board of a ceremony: it stores the members' statements, and rebroadcasts this node's own until it is
 * closed.
 *
 * It keeps one statement for each author and kind. If an author signs a second one, it keeps both and broadcasts them
 * as evidence of equivocation. It ignores a third, unless the cluster has decided on that one (`expect`).
 *
 * The board does not interpret statements:
 * - `Kinds` maps each kind to the type of its body. The caller decodes a message to a `Posting`, and calls `receive`.
 * - `post` publishes an own statement. The signer makes sure that a restarted node signs the same one again.
 * - `until` waits for a condition, and `onConflict` reports equivocation.
 * - Complaints and QBFT messages are not stored. `rebroadcast` and `send` only transport them.
 */
export class BulletinBoard<Kinds extends object> {
  readonly #options: BulletinBoardOptions
  readonly #statements = new Map<string, Stored<unknown>[]>()
  /** The bytes of all received statements, grouped by length for `hasBytes`. */
  readonly #bytesByLength = new Map<number, Uint8Array[]>()
  readonly #rebroadcasts = new Set<Uint8Array>()
  readonly #expected = new Map<string, (body: unknown) => boolean>()
  readonly #waiters = new Set<() => void>()
  readonly #peers: readonly ProducerId[]
  #onConflict: (author: MemberIndex, kind: string, digests: readonly Root[]) => void = () => {}
  #cancelRebroadcast: () => void = () => {}
  /** Rebroadcasts since the ceremony last made progress. */
  #idleRepeats = 0
  #closed = false

  constructor(options: BulletinBoardOptions) {
    this.#options = options
    this.#peers = [...new Set(options.participants.map(({ id }) => id))].filter((id) => id !== options.network.self)
    this.#scheduleRebroadcast()
  }

  /**
   * Calls the listener once for each author and kind with two different signed statements, with
   * both digests.
   */
  onConflict(listener: (author: MemberIndex, kind: string, digests: readonly Root[]) => void): void {
    this.#onConflict = listener
  }

  /** Stores a statement of this node, and rebroadcasts it until the board closes. */
  post<K extends keyof Kinds & string>(posting: Posting<K, Kinds[K]>): void {
    const { kind, author, body, bytes, signed } = posting
    const stored = this.#getOrCreateStored(kind, author)
    if (stored.length === 0) stored.push({ body, bytes, digest: signed?.digest() })
    this.rebroadcast(bytes)
    this.notifyWaiters()
  }

  /**
   * Makes the board accept the statement that matches `isExpected`, even if it already holds two others of that author.
   * Otherwise a Byzantine dealer could send a late member two other dealings first. That member would then ignore the
   * dealing on which the cluster has agreed, and could not compute its share.
   */
  expect<K extends keyof Kinds & string>(kind: K, author: MemberIndex, isExpected: (body: Kinds[K]) => boolean): void {
    this.#expected.set(`${kind}/${author}`, isExpected as (body: unknown) => boolean)
  }

  /** Returns whether exactly these bytes are stored. Most messages are repeats, and this saves decoding them. */
  hasBytes(bytes: Uint8Array): boolean {
    return this.#bytesByLength.get(bytes.length)?.some((known) => Buffer.compare(known, bytes) === 0) ?? false
  }

  /** Returns whether the board would ignore this statement. */
  isFull<K extends keyof Kinds & string>(kind: K, author: MemberIndex, body: Kinds[K]): boolean {
    const stored = this.#getStored(kind, author)
    const isExpected = this.#expected.get(`${kind}/${author}`)
    return (
      stored.length > 1 &&
      (isExpected === undefined || !isExpected(body) || stored.some((entry) => isExpected(entry.body)))
    )
  }

  /** Verifies and stores a statement that the producer `from` has sent or forwarded. Never throws. */
  receive<K extends keyof Kinds & string>(from: ProducerId, posting: Posting<K, Kinds[K]>): ReceiveOutcome {
    const { kind, author, body, bytes, signed } = posting
    const participant = this.#options.participants[author - 1]
    if (this.#closed || participant === undefined) return 'forged'

    const stored = this.#getOrCreateStored(kind, author)
    if (this.isFull(kind, author, body) || stored.some((entry) => Buffer.compare(entry.bytes, bytes) === 0))
      return 'known'

    if (signed === null) {
      if (participant.id !== from) return 'forged'
      if (stored.length > 0) return 'known'
      this.#store(stored, { body, bytes, digest: undefined })
      return 'new'
    }

    const digest = signed.digest()
    if (!this.#options.verifyEcdsa({ digest, signature: signed.signature, address: participant.operator }))
      return 'forged'

    const [first] = stored
    // The bytes differ but the signed content is the same, for example with a second signature. This is no
    // equivocation.
    if (first?.digest === digest) return 'known'
    this.#store(stored, { body, bytes, digest })
    if (first === undefined) return 'new'
    this.rebroadcast(first.bytes)
    this.rebroadcast(bytes)
    if (first.digest !== undefined) this.#onConflict(author, kind, [first.digest, digest])
    return 'conflict'
  }

  /** Returns the first statement of each author, for one kind. */
  getFirstStatements<K extends keyof Kinds & string>(kind: K): ReadonlyMap<MemberIndex, Kinds[K]> {
    const found = new Map<MemberIndex, Kinds[K]>()

    for (const author of this.listAuthors()) {
      const [first] = this.getStatements(kind, author)
      if (first !== undefined) found.set(author, first)
    }

    return found
  }

  /** Returns an author's statements of one kind. More than one means that it has equivocated. */
  getStatements<K extends keyof Kinds & string>(kind: K, author: MemberIndex): readonly Kinds[K][] {
    return this.#getStored(kind, author).map(({ body }) => body as Kinds[K])
  }

  has(kind: keyof Kinds & string, author: MemberIndex): boolean {
    return this.#getStored(kind, author).length > 0
  }

  listMissing(kind: keyof Kinds & string, among: readonly MemberIndex[] = this.listAuthors()): readonly MemberIndex[] {
    return among.filter((author) => !this.has(kind, author))
  }

  listAuthors(): readonly MemberIndex[] {
    return this.#options.participants.map((_, i) => (i + 1) as MemberIndex)
  }

  /** Rebroadcasts an author's stored statements. A member that has another one can then prove the equivocation. */
  rebroadcastStatements(kind: keyof Kinds & string, author: MemberIndex): void {
    for (const { bytes } of this.#getStored(kind, author)) this.rebroadcast(bytes)
  }

  /** Sends the member `to` the stored statements of these authors, except its own. */
  forward(to: MemberIndex, kind: keyof Kinds & string, authors: readonly MemberIndex[] = this.listAuthors()): void {
    for (const author of authors) if (author !== to) this.sendStatements(to, kind, author)
  }

  /** Sends the member `to` the stored statements of one author. */
  sendStatements(to: MemberIndex, kind: keyof Kinds & string, author: MemberIndex): void {
    for (const { bytes } of this.#getStored(kind, author)) this.send(to, bytes)
  }

  /** Sends a member that has just joined everything that this node rebroadcasts. */
  sendBacklog(to: MemberIndex): void {
    for (const bytes of this.#rebroadcasts) this.send(to, bytes)
  }

  /** Broadcasts a message now, and at each interval until the board closes. */
  rebroadcast(bytes: Uint8Array): void {
    if (this.#closed || this.#rebroadcasts.has(bytes)) return
    this.#rebroadcasts.add(bytes)
    this.resetBackoff()
    this.broadcast(bytes)
  }

  broadcast(bytes: Uint8Array): void {
    for (const id of this.#peers) this.#options.network.send(id, 'ceremony', bytes)
  }

  send(to: MemberIndex, bytes: Uint8Array): void {
    const { participants, network } = this.#options
    const id = participants[to - 1]?.id
    if (id !== undefined && id !== network.self) network.send(id, 'ceremony', bytes)
  }

  /** Returns to the shortest interval, because the ceremony has made progress. */
  resetBackoff(): void {
    const isBackedOff = this.#idleRepeats > REPEATS_BEFORE_BACKOFF
    this.#idleRepeats = 0
    if (!isBackedOff || this.#closed) return
    this.#cancelRebroadcast()
    this.#scheduleRebroadcast()
  }

  /** Runs the probes of all pending `until` calls again. Call it when state outside the board has changed. */
  notifyWaiters(): void {
    for (const waiter of [...this.#waiters]) waiter()
  }

  /**
   * Resolves with the first value other than undefined that `probe` returns. Calls it now, and after each new statement
   * or `notifyWaiters`.
   * @throws The error of `probe`, or the signal's reason.
   */
  until<T>(probe: () => T | undefined, signal: AbortSignal): Promise<T> {
    return new Promise((resolve, reject) => {
      const stop = (): void => {
        this.#waiters.delete(check)
        signal.removeEventListener('abort', abort)
      }

      const check = (): void => {
        try {
          const value = probe()
          if (value === undefined) return
          stop()
          resolve(value)
        } catch (error) {
          stop()
          reject(error)
        }
      }

      const abort = (): void => {
        stop()
        reject(signal.reason)
      }

      if (signal.aborted) return abort()
      signal.addEventListener('abort', abort, { once: true })
      this.#waiters.add(check)
      check()
    })
  }

  /** Drops all statements and timers. Nothing is rebroadcast or accepted afterwards. */
  close(): void {
    this.#closed = true
    this.#cancelRebroadcast()
    this.#waiters.clear()
    this.#rebroadcasts.clear()
    this.#statements.clear()
    this.#bytesByLength.clear()
  }

  #getStored(kind: string, author: MemberIndex): readonly Stored<unknown>[] {
    return this.#statements.get(`${kind}/${author}`) ?? []
  }

  #getOrCreateStored(kind: string, author: MemberIndex): Stored<unknown>[] {
    const key = `${kind}/${author}`
    const stored = this.#statements.get(key) ?? []
    this.#statements.set(key, stored)
    return stored
  }

  #store(stored: Stored<unknown>[], statement: Stored<unknown>): void {
    const { bytes } = statement
    stored.push(statement)
    this.#bytesByLength.set(bytes.length, [...(this.#bytesByLength.get(bytes.length) ?? []), bytes])
    this.resetBackoff()
    this.notifyWaiters()
  }

  #scheduleRebroadcast(): void {
    const { clock, repeatMs, onRepeat } = this.#options
    const intervalMs = getBackoff(this.#idleRepeats - REPEATS_BEFORE_BACKOFF, {
      first: repeatMs,
      max: repeatMs * MAX_BACKOFF_FACTOR,
    })
    this.#cancelRebroadcast = clock.at((clock.now() + intervalMs) as Milliseconds, () => {
      if (this.#closed) return
      this.#idleRepeats += 1
      this.#scheduleRebroadcast()
      for (const bytes of this.#rebroadcasts) this.broadcast(bytes)
      onRepeat()
    })
  }
}
