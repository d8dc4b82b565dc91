import type { MemberIndex } from '#common/ids.ts'
import type { Effects } from './effects.ts'
import type { Decision, SignedStatement } from './types.ts'
import { MAX_ROUND } from './types.ts'

/** Replies that each late member may get whatever their size, because the network can lose some. */
const MIN_REPLIES = 3
/** Beyond `MIN_REPLIES`, a member gets replies only while their total size stays within this budget. */
const REPLY_BUDGET_BYTES = 64 << 10
/** Approximate size of the commit signatures in a reply. */
const PROOF_BYTES = 512

type ReplyCount = { readonly round: number; readonly times: number; readonly bytes: number }

/**
 * Sends the decision to members that lag behind (algorithm 3:17 of Moniz 2020). Unlike in the paper the replies are
 * limited, so that a Byzantine member cannot use small requests to make us send large values.
 */
export class DecidedReplies {
  readonly #effects: Effects
  readonly #replies = new Map<MemberIndex, ReplyCount>()

  constructor(effects: Effects) {
    this.#effects = effects
  }

  /** Replies to a round change, which shows that its sender has not decided. Ignores other statements. */
  reply(signed: SignedStatement, decision: Decision): undefined {
    if (signed.type !== 'round-change') return
    if (!this.#takeFromBudget(signed.sender, { round: signed.round, value: decision.value })) return
    this.#effects.send(signed.sender, { kind: 'decided', proof: decision.proof, value: decision.value })
  }

  /** Returns whether a member may get one more reply with this value. If so, counts it. */
  #takeFromBudget(to: MemberIndex, { round, value }: { readonly round: number; readonly value: Uint8Array }): boolean {
    const last = this.#replies.get(to) ?? { round: 0, times: 0, bytes: 0 }
    const bytes = last.bytes + value.length + PROOF_BYTES
    if (round > MAX_ROUND || round < last.round || (last.times >= MIN_REPLIES && bytes > REPLY_BUDGET_BYTES))
      return false
    this.#replies.set(to, { round, times: last.times + 1, bytes })
    return true
  }
}
