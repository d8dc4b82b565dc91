import type { MemberIndex } from '../../client/ids.ts'
import { type FaultKind, isSuspected } from '../protocol/qbft/types.ts'

/**
 * The rules of a ceremony that a member can break.
 * - EQUIVOCATION: signed two different joins or dealings
 * - TWO_WORDS: signed two different verdicts on the dealings, or two reveals
 * - BAD_JOIN_KEY: joined with bytes that are no point of the group
 * - BAD_DEALING: sent a dealing with a fault that everybody can see
 * - BAD_SHARE: sent a bad share, as the complaint of its receiver shows
 * - FALSE_COMPLAINT: complained about a good share, or without a proof
 * - BAD_REVEAL: revealed a point without a valid proof
 */
export type CeremonyRule = 'EQUIVOCATION' | 'TWO_WORDS' | 'BAD_JOIN_KEY' | 'BAD_DEALING' | 'BAD_SHARE' | 'FALSE_COMPLAINT' | 'BAD_REVEAL'

/** A rule that a member broke. `reason` is a sentence that begins with the member. */
export type CeremonyFault = { readonly member: MemberIndex; readonly rule: CeremonyRule; readonly reason: string }

/** A complaint after its judgement. `fault` says why `guilty` is at fault. */
export type JudgedComplaint = {
  readonly member: MemberIndex
  readonly dealer: MemberIndex
  readonly guilty: 'dealer' | 'complainer'
  readonly fault: string
}

const COMES_TO_ALL: ReadonlySet<CeremonyRule> = new Set(['EQUIVOCATION', 'BAD_DEALING', 'BAD_SHARE', 'FALSE_COMPLAINT'])

/** Keeps the first breach of each rule by each member, and the complaints that were judged. */
export class FaultLog {
  /** Called after each new entry. */
  onChange: () => void = () => {}
  readonly #faults = new Map<string, CeremonyFault>()
  readonly #complaints: JudgedComplaint[] = []

  /** Returns whether this breach is new. */
  add(fault: CeremonyFault): boolean {
    const place = `${fault.member}/${fault.rule}`
    if (this.#faults.has(place)) return false
    this.#faults.set(place, fault)
    this.onChange()
    return true
  }

  judged(complaint: JudgedComplaint): void {
    this.#complaints.push(complaint)
    this.onChange()
  }

  complaints(): readonly JudgedComplaint[] {
    return [...this.#complaints]
  }

  /** Returns the first rule that a member broke. */
  of(member: MemberIndex): CeremonyFault | undefined {
    return this.all().find((fault) => fault.member === member)
  }

  has(member: MemberIndex, rule: CeremonyRule): boolean {
    return this.#faults.has(`${member}/${rule}`)
  }

  all(): readonly CeremonyFault[] {
    return [...this.#faults.values()]
  }

  /**
   * Returns whether a member's dealing does not count, because it broke a rule of joining or
   * dealing. Only what reaches all members decides that. Otherwise they would never agree on the
   * dealers.
   */
  isDisqualified(member: MemberIndex): boolean {
    return this.all().some(({ member: guilty, rule }) => guilty === member && COMES_TO_ALL.has(rule))
  }
}

/**
 * Returns the level at which a fault in an agreement is logged. Ceremonies send their messages
 * again, so an honest member's earlier round often comes after a later one.
 */
export const levelOf = (fault: FaultKind): 'debug' | 'warn' => (isSuspected(fault) ? 'debug' : 'warn')
