import type { MemberIndex } from '#common/ids.ts'
import type { DutyType } from './types.ts'

/**
 * The duties whose messages are forwarded, each with the bytes that one author's copies may bring one recipient. A
 * proposal needs about 2,000. An attestation needs about 1,000, but its budget must outlast five Byzantine leaders.
 * The budget of a RANDAO reveal is renewed in each slot.
 * The limits are tight, because a Byzantine author can make each forwarder send that much junk to each member.
 */
export const MAX_COPIED_BYTES: Readonly<Partial<Record<DutyType, number>>> = {
  proposal: 3_072,
  randao: 1_536,
  payload: 1_536,
  attestation: 16_384,
  'sync-message': 4_096,
}

/**
 * The copies of one author for one duty. Each costs a signature check. A member can make an author copy at most three
 * replies, so five Byzantine members leave two thirds of these.
 */
export const MAX_COPIES = 48

/** An upper bound of the bytes that a copy adds to its frame. */
const OVERHEAD_BYTES = 128

/**
 * Limits one author's copies for one duty. The author, the forwarders and the recipients all count by this rule, and
 * only what the author has signed. So nobody else can use up an honest author's budget.
 */
export class CopyBudget {
  readonly #maxBytes: number
  /** Bytes are counted by recipient, so that replies to one member take nothing from the others. */
  readonly #bytes = new Map<MemberIndex, number>()
  readonly #replies = new Set<string>()
  #copies = 0

  constructor(type: DutyType) {
    this.#maxBytes = MAX_COPIED_BYTES[type] ?? 0
  }

  /** Returns those of the recipients that may still get a copy of this frame. */
  listAllowed(recipients: readonly MemberIndex[], frame: Uint8Array): readonly MemberIndex[] {
    if (this.#copies >= MAX_COPIES) return []
    return recipients.filter((member) => this.#getBytesWith(member, frame) <= this.#maxBytes)
  }

  /** Returns true once for each reply. Otherwise an attacker could use up the budget by asking again and again. */
  takeReply(id: string): boolean {
    if (this.#replies.has(id)) return false
    this.#replies.add(id)
    return true
  }

  spend(recipients: readonly MemberIndex[], frame: Uint8Array): void {
    this.#copies++
    for (const member of recipients) this.#bytes.set(member, this.#getBytesWith(member, frame))
  }

  #getBytesWith(member: MemberIndex, frame: Uint8Array): number {
    return (this.#bytes.get(member) ?? 0) + frame.length + OVERHEAD_BYTES
  }
}
