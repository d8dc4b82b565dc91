import type { MemberIndex } from '../../../client/ids.ts'
import type { Effects } from './effects.ts'
import type { Decision, SignedStatement } from './types.ts'
import { MAX_ROUND } from './types.ts'

/**
 * Answers to each late member about one decision, whatever their size. A bad network loses some.
 */
const ANSWERS = 3
/** More answers are given if they have fewer bytes than this. A block can be megabytes long. */
const SMALL_BYTES = 64 << 10
/** Bytes that the proof adds to the value, about. */
const PROOF_BYTES = 512

type Given = { readonly round: number; readonly times: number; readonly bytes: number }

/** Tells late members the decision, and limits how often. */
export class DecidedReplies {
  readonly #effects: Effects
  readonly #given = new Map<MemberIndex, Given>()

  constructor(effects: Effects) {
    this.#effects = effects
  }

  /** Answers a round change with the decision. It shows that its sender has not decided. */
  give(signed: SignedStatement, decision: Decision): undefined {
    if (signed.type !== 'round-change') return
    if (!this.#owes(signed.sender, { round: signed.round, value: decision.value })) return
    this.#effects.send(signed.sender, { kind: 'decided', proof: decision.proof, value: decision.value })
  }

  /** Returns whether a member gets one more answer with this value, and counts it. */
  #owes(to: MemberIndex, { round, value }: { readonly round: number; readonly value: Uint8Array }): boolean {
    const last = this.#given.get(to) ?? { round: 0, times: 0, bytes: 0 }
    const bytes = last.bytes + value.length + PROOF_BYTES
    if (round > MAX_ROUND || round < last.round || (last.times >= ANSWERS && bytes > SMALL_BYTES)) return false
    this.#given.set(to, { round, times: last.times + 1, bytes })
    return true
  }
}
