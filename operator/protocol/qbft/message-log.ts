import type { MemberIndex, Root } from '#common/ids.ts'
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
 * Stores the messages of one QBFT instance, and detects equivocation.
 *
 * Memory is bounded: per member, one prepare and one commit for each of `MAX_ROUND` rounds, and the latest round
 * change.
 */
export class MessageLog {
  readonly prepares = new Tally()
  readonly commits = new Tally()
  readonly roundChanges = new RoundChanges()
  readonly #settings: QbftSettings
  readonly #effects: Effects
  readonly #signatures: SignatureCache
  /** Values that other members have proposed and that may still be decided, by root. */
  readonly #values = new Map<Root, Uint8Array>()
  readonly #dropped = new Set<MemberIndex>()
  readonly #suspected = new Set<MemberIndex>()

  constructor(settings: QbftSettings, effects: Effects) {
    this.#settings = settings
    this.#effects = effects
    this.#signatures = new SignatureCache(settings)
  }

  /** Returns whether the statement is signed by its sender. */
  readonly verifySignature = (signed: SignedStatement): boolean => this.#signatures.check(signed)

  /**
   * Stores a prepare without verifying its signature: the connection has authenticated the sender. The signature only
   * matters once the prepare becomes part of a certificate (see `dropForgedPrepares`).
   */
  addPrepare(signed: SignedStatement): ProvenFault | undefined {
    const earlier = this.prepares.get(signed.round, signed.sender)
    if (earlier !== undefined) return this.checkEquivocation(earlier, signed)
    this.prepares.add(signed)
    return undefined
  }

  addCommit(signed: SignedStatement): ProvenFault | undefined {
    const earlier = this.commits.get(signed.round, signed.sender)
    if (earlier !== undefined) return this.checkEquivocation(earlier, signed)
    if (!this.verifySignature(signed)) return 'bad-signature'
    this.commits.add(signed)
    return undefined
  }

  /** Verifies and stores a round change. Many members send the same value, so only one copy of it is kept. */
  addRoundChange({ signed, prepares, value }: StatementMessage, find: FindValue): ProvenFault | undefined {
    const { quorum, computeRoot } = this.#settings
    const earlier = this.roundChanges.get(signed.sender)?.signed
    if (earlier?.round === signed.round) return this.checkEquivocation(earlier, signed)
    if (earlier !== undefined && earlier.round > signed.round) return this.reportSuspicion(signed.sender, 'stale-round')
    if (!this.verifySignature(signed)) return 'bad-signature'
    if (!justifyRoundChange({ statement: signed, prepares, quorum }, this.verifySignature)) return 'bad-justification'

    const valueRoot = value === undefined ? ZERO_ROOT : computeRoot(value)
    if (valueRoot !== signed.preparedValue) return 'bad-value'
    this.roundChanges.set({ signed, prepares, value: value && (find(valueRoot) ?? value) })
    return undefined
  }

  /**
   * Compares two statements of one sender, type and round. An equal one is a harmless repetition. A different one is
   * reported as equivocation, if both signatures are valid.
   */
  checkEquivocation(earlier: SignedStatement, signed: SignedStatement): ProvenFault | undefined {
    if (isSameStatement(earlier, signed)) return undefined
    if (!this.verifySignature(earlier) || !this.verifySignature(signed)) return 'bad-signature'
    this.reportFault(signed.sender, 'equivocation')
    return undefined
  }

  /** Checks the commits of a decision for equivocation against those that their senders sent to this member. */
  checkCommits(proof: readonly SignedStatement[]): void {
    for (const signed of proof) {
      const earlier = this.commits.get(signed.round, signed.sender)
      if (earlier !== undefined) this.checkEquivocation(earlier, signed)
    }
  }

  /** Drops prepares with a bad signature. Returns how many. */
  dropForgedPrepares(prepares: readonly SignedStatement[]): number {
    const forged = prepares.filter((signed) => signed.sender !== this.#settings.self && !this.verifySignature(signed))

    for (const signed of forged) {
      this.prepares.drop(signed)
      this.reportFault(signed.sender, 'bad-signature')
    }

    return forged.length
  }

  /** Reports a provably faulty member. Its further messages are ignored. */
  reportFault(member: MemberIndex, fault: ProvenFault): void {
    this.#dropped.add(member)
    this.#effects.push({ kind: 'fault', member, fault })
  }

  /** Reports, once, a member that misbehaves in a way that an honest member can too. */
  reportSuspicion(member: MemberIndex, fault: SuspectedFault): undefined {
    if (!this.#suspected.has(member)) this.#effects.push({ kind: 'fault', member, fault })
    this.#suspected.add(member)
  }

  isDropped(member: MemberIndex): boolean {
    return this.#dropped.has(member)
  }

  /** Keeps a value that may still be decided. */
  addValue(root: Root, value: Uint8Array): void {
    this.#values.set(root, value)
  }

  /** Returns the value with this root, if a member has sent it. */
  findValue(root: Root): Uint8Array | undefined {
    return this.#values.get(root) ?? this.roundChanges.findValue(root)
  }

  /** Forgets everything but the faulty members. */
  clear(): void {
    this.prepares.dropBelow(MAX_ROUND + 1)
    this.commits.dropBelow(MAX_ROUND + 1)
    this.roundChanges.clear()
    this.#signatures.clear()
    this.#values.clear()
  }
}
