import type { MemberIndex, Root } from '../../../client/ids.ts'
import type { Effects } from './effects.ts'
import { justifyRoundChange } from './justify.ts'
import { RoundChanges } from './round-changes.ts'
import { isSameStatement, SignatureCache } from './signature-cache.ts'
import { Tally } from './tally.ts'
import type { ProvenFault, QbftSettings, SignedStatement, StatementMessage, SuspectedFault } from './types.ts'
import { MAX_ROUND, ZERO_ROOT } from './types.ts'

/** Returns the value with this root, if this member has it. */
type FindValue = (root: Root) => Uint8Array | undefined

/**
 * Keeps what members have said in an agreement, and finds those that contradict themselves.
 *
 * Its memory has a bound: for each member one prepare and one commit a round, and the latest round
 * change. There are `MAX_ROUND` rounds.
 */
export class MessageLog {
  readonly prepares = new Tally()
  readonly commits = new Tally()
  readonly roundChanges = new RoundChanges()
  readonly #settings: QbftSettings
  readonly #effects: Effects
  readonly #verified: SignatureCache
  /** Values of others that may still be decided. */
  readonly #offers = new Map<Root, Uint8Array>()
  readonly #dropped = new Set<MemberIndex>()
  readonly #doubted = new Set<MemberIndex>()

  constructor(settings: QbftSettings, effects: Effects) {
    this.#settings = settings
    this.#effects = effects
    this.#verified = new SignatureCache(settings)
  }

  /** Returns whether the signature holds. */
  readonly check = (signed: SignedStatement): boolean => this.#verified.check(signed)

  /**
   * Takes a prepare. Its signature is verified only when others have to see it. The connection has
   * proven the sender.
   */
  prepare(signed: SignedStatement): ProvenFault | undefined {
    const earlier = this.prepares.get(signed.round, signed.sender)
    if (earlier !== undefined) return this.compare(earlier, signed)
    this.prepares.add(signed)
    return undefined
  }

  commit(signed: SignedStatement): ProvenFault | undefined {
    const earlier = this.commits.get(signed.round, signed.sender)
    if (earlier !== undefined) return this.compare(earlier, signed)
    if (!this.check(signed)) return 'bad-signature'
    this.commits.add(signed)
    return undefined
  }

  /** Takes a round change. Many members send the same value, so one copy of it is kept. */
  roundChange({ signed, prepares, value }: StatementMessage, find: FindValue): ProvenFault | undefined {
    const { quorum, rootOf } = this.#settings
    const earlier = this.roundChanges.of(signed.sender)?.signed
    if (earlier?.round === signed.round) return this.compare(earlier, signed)
    if (earlier !== undefined && earlier.round > signed.round) return this.doubt(signed.sender, 'stale-round')
    if (!this.check(signed)) return 'bad-signature'
    if (!justifyRoundChange({ statement: signed, prepares, quorum }, this.check)) return 'bad-justification'
    const named = value === undefined ? ZERO_ROOT : rootOf(value)
    if (named !== signed.preparedValue) return 'bad-value'
    this.roundChanges.set({ signed, prepares, value: value && (find(named) ?? value) })
    return undefined
  }

  /**
   * Compares two statements for one place. The same one is a repetition. Another one is a fault if
   * its signature holds.
   */
  compare(earlier: SignedStatement, signed: SignedStatement): ProvenFault | undefined {
    if (isSameStatement(earlier, signed)) return undefined
    if (!this.check(earlier) || !this.check(signed)) return 'bad-signature'
    this.fault(signed.sender, 'equivocation')
    return undefined
  }

  /**
   * Compares the statements of a proof with what their senders said to this member. A sender that
   * said something else is found out here.
   */
  compareAll(proof: readonly SignedStatement[]): void {
    for (const signed of proof) {
      const earlier = this.commits.get(signed.round, signed.sender)
      if (earlier !== undefined) this.compare(earlier, signed)
    }
  }

  /** Drops prepares with a bad signature. Returns how many. */
  dropUnsigned(prepares: readonly SignedStatement[]): number {
    const bad = prepares.filter((signed) => signed.sender !== this.#settings.self && !this.check(signed))
    for (const signed of bad) {
      this.prepares.drop(signed)
      this.fault(signed.sender, 'bad-signature')
    }
    return bad.length
  }

  /** Names a faulty member. Nothing is taken from it any more. */
  fault(member: MemberIndex, fault: ProvenFault): void {
    this.#dropped.add(member)
    this.#effects.ask({ kind: 'fault', member, fault })
  }

  /** Names a member that may be honest. */
  doubt(member: MemberIndex, fault: SuspectedFault): undefined {
    if (!this.#doubted.has(member)) this.#effects.ask({ kind: 'fault', member, fault })
    this.#doubted.add(member)
  }

  isDropped(member: MemberIndex): boolean {
    return this.#dropped.has(member)
  }

  /** Keeps a value that may still be decided. */
  offer(root: Root, value: Uint8Array): void {
    this.#offers.set(root, value)
  }

  /** Returns the value with this root, if a member has sent it. */
  valueOf(root: Root): Uint8Array | undefined {
    return this.#offers.get(root) ?? this.roundChanges.valueOf(root)
  }

  /** Forgets everything but the faulty members. */
  clear(): void {
    this.prepares.dropBelow(MAX_ROUND + 1)
    this.commits.dropBelow(MAX_ROUND + 1)
    this.roundChanges.clear()
    this.#verified.clear()
    this.#offers.clear()
  }
}
