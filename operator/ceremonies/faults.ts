import type { MemberIndex } from '#common/ids.ts'
import { type FaultKind, isSuspected } from '../protocol/qbft/types.ts'

/**
 * The rules of a ceremony that a member can break.
 * - EQUIVOCATION: signed two different joins or dealings
 * - BAD_DEALING: sent a dealing with a fault that everybody can see
 * - BAD_SHARE: sent a bad share, as the complaint of its receiver shows
 * - FALSE_COMPLAINT: complained about a good share, or without a proof
 */
export type CeremonyRule = 'EQUIVOCATION' | 'BAD_DEALING' | 'BAD_SHARE' | 'FALSE_COMPLAINT'

/** A rule that a member broke. `reason` is a sentence that begins with the member. */
export type CeremonyFault = { readonly member: MemberIndex; readonly rule: CeremonyRule; readonly reason: string }

/** A complaint after its judgement. `fault` says why `guilty` is at fault. */
export type JudgedComplaint = {
  readonly member: MemberIndex
  readonly dealer: MemberIndex
  readonly guilty: 'dealer' | 'complainer'
  readonly fault: string
}

/** Records the first violation of each rule by each member, and the complaints that were judged. */
export class FaultLog {
  /** Called after each new entry. */
  onChange: () => void = () => {}
  readonly #faults = new Map<string, CeremonyFault>()
  readonly #complaints: JudgedComplaint[] = []

  /** Returns false if this member is already known to have broken this rule. */
  add(fault: CeremonyFault): boolean {
    const key = `${fault.member}/${fault.rule}`
    if (this.#faults.has(key)) return false
    this.#faults.set(key, fault)
    this.onChange()
    return true
  }

  addComplaint(complaint: JudgedComplaint): void {
    this.#complaints.push(complaint)
    this.onChange()
  }

  listComplaints(): readonly JudgedComplaint[] {
    return [...this.#complaints]
  }

  has(member: MemberIndex, rule: CeremonyRule): boolean {
    return this.#faults.has(`${member}/${rule}`)
  }

  listFaults(): readonly CeremonyFault[] {
    return [...this.#faults.values()]
  }

  /**
   * Returns whether a member's dealing must not be chosen. All honest members have to reach the same answer, or they
   * might never accept the same proposal. So only faults whose evidence is forwarded to everybody count, which excludes
   * a false complaint. `BAD_DEALING` needs no entry here, because such a dealing never becomes a candidate.
   */
  isDisqualified(member: MemberIndex): boolean {
    return this.has(member, 'EQUIVOCATION') || this.has(member, 'BAD_SHARE')
  }
}

/**
 * Returns the log level of a QBFT fault. Ceremonies resend their messages, so an honest member's message of an earlier
 * round often arrives after one of a later round. Such merely suspected faults are logged at debug level.
 */
export const getFaultLogLevel = (fault: FaultKind): 'debug' | 'warn' => (isSuspected(fault) ? 'debug' : 'warn')
