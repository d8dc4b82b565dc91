import type { EcdsaSignature, Hex, MemberIndex } from '../../../client/ids.ts'
import { logged } from '../../../ethereum/core/background.ts'
import { slotsInMs } from '../../../ethereum/core/slots.ts'
import { CodecError } from '../../protocol/messages/bytes.ts'
import { decodeRoster, encodeRoster, type SignedJoin } from '../../protocol/messages/ceremony-codec.ts'
import type { Agreement } from '../agreement.ts'
import { membersTo, pause, waitForMembers, waitForSlots } from '../run.ts'
import type { KeygenRun } from './session.ts'

/**
 * Slots in which the last members can join, once enough are there. If all join in time, no
 * agreement on the participants is needed.
 */
const JOIN_SLOTS = 4
/** Slots in which a message reaches all members. */
const SPREAD_SLOTS = 1

type Joins = ReadonlyMap<MemberIndex, SignedJoin>

/**
 * Finds out which members take part. If all have joined in time, all do. Otherwise they agree on it
 * by QBFT. Every honest member must deal to the same members. Three moments, a slot apart, make
 * sure of that:
 * - A member that begins with all does so before the first one.
 * - By the second one, every honest member knows all joins. It refuses any list without a member
 *   that it knows then.
 * - At the third one, a leader knows what any honest member knew at the second one.
 */
export class Roster {
  readonly #run: KeygenRun
  readonly #agreement: Agreement
  readonly #decided: Promise<void>
  #joins: Joins | undefined
  #required: readonly MemberIndex[] | undefined

  constructor(run: KeygenRun) {
    this.#run = run
    const { session } = run
    const { size, threshold } = run.ceremony.context
    this.#agreement = session.agreeOn('roster', {
      input: () => (session.board.got('join').size < threshold ? undefined : encodeRoster(session.board.got('join'), size)),
      isValid: (value, vouched) => this.#isValid(value, vouched),
    })
    this.#decided = this.#agreement.decided.then((value) => this.#decide(value))
  }

  /** The participants in ascending order. Undefined until they are known. */
  get members(): readonly MemberIndex[] | undefined {
    return this.#joins && [...this.#joins.keys()].sort((a, b) => a - b)
  }

  includes(member: MemberIndex): boolean {
    return this.#joins?.has(member) ?? false
  }

  /** The join keys in the order of places. Null for members that do not take part. */
  get joinKeys(): readonly (Hex | null)[] {
    return this.#run.session.board.authors().map((member) => this.#joins?.get(member)?.joinKey ?? null)
  }

  /** The signatures of their joins, in the same order. */
  get signatures(): readonly (EcdsaSignature | null)[] {
    return this.#run.session.board.authors().map((member) => this.#joins?.get(member)?.signature ?? null)
  }

  /** Resolves when the participants are known, or when they are no longer needed. */
  async settle(isNeedless: () => boolean): Promise<void> {
    const { session, progress } = this.#run
    const { board } = session
    const isKnown = (): true | undefined => (this.#joins !== undefined || isNeedless() ? true : undefined)
    const all = membersTo(this.#run.ceremony.context.size)
    progress.enter('join')
    // Nobody deals or agrees while too few members are there for a result.
    await waitForMembers(this.#run, () => (isKnown() ? all : [...board.got('join').keys()]))
    progress.enter('join', slotsInMs(this.#run.ports, JOIN_SLOTS))
    await waitForSlots(
      this.#run,
      () => {
        const missing = board.missing('join')
        progress.waitFor(missing)
        return missing.length === 0 ? true : isKnown()
      },
      JOIN_SLOTS,
    )
    if (isKnown()) return
    if (board.missing('join').length === 0) {
      this.#set(board.got('join'))
      this.#helpOthers().catch(logged(this.#run.ports.log, 'agreeing on who takes part', this.#run.signal))
      return
    }
    await waitForSlots(this.#run, isKnown, SPREAD_SLOTS)
    this.#required = [...board.got('join').keys()]
    await waitForSlots(this.#run, isKnown, SPREAD_SLOTS)
    this.#agreement.start()
    await board.until(() => {
      progress.waitFor(board.missing('join'))
      this.#agreement.reconsider()
      return isKnown()
    }, this.#run.signal)
  }

  /**
   * Takes part in the agreement for members that heard of the last join late. They cannot know that
   * the others have begun.
   */
  async #helpOthers(): Promise<void> {
    try {
      await pause(this.#run, JOIN_SLOTS + 2 * SPREAD_SLOTS)
      if (this.#run.session.board.missing('dealing').length > 0) this.#agreement.start()
      await this.#decided
    } catch {
      // The attempt is over.
    }
  }

  #isValid(value: Uint8Array, vouched: boolean): boolean {
    const { session, ceremony } = this.#run
    const { size, threshold } = ceremony.context
    try {
      const joins = decodeRoster(value, size)
      // A member that signed a different join for each of the others is out. Its joins must not
      // stop the agreement.
      const isOut = (member: MemberIndex): boolean => session.faults.isDisqualified(member)
      const stands = (join: SignedJoin): boolean => session.learnJoin(join) || (isOut(join.member) && session.isGenuine(join))
      if (joins.length < threshold || !joins.every(stands)) return false
      const named = new Set(joins.map(({ member }) => member))
      const required = this.#required ?? [...session.board.got('join').keys()]
      return vouched || required.every((member) => named.has(member) || isOut(member))
    } catch (error) {
      if (error instanceof CodecError) return false
      throw error
    }
  }

  #decide(value: Uint8Array): void {
    const { session, ceremony, ports } = this.#run
    const joins = decodeRoster(value, ceremony.context.size)
    for (const join of joins) session.learnJoin(join)
    if (this.#agreement.decision !== undefined) session.keepDecision('roster', this.#agreement.decision)
    this.#set(new Map(joins.map((join) => [join.member, join])))
    const { poolId, round } = ceremony.context
    ports.log.info('agreed on who takes part in a ceremony', { pool: poolId, round, members: this.members })
    session.board.wake()
  }

  #set(joins: Joins): void {
    this.#joins = joins
    this.#run.progress.agreed({ roster: this.members ?? [] })
  }
}
