import type { Effects } from './effects.ts'
import type { Tally } from './tally.ts'
import type { QbftSettings } from './types.ts'

type Settings = Pick<QbftSettings, 'self' | 'size' | 'quorum' | 'firstRoundMs' | 'allPropose'>

/** Fraction of the first round's timeout for which members still wait for missing prepares once the round is split. */
const GRACE_FRACTION = 1 / 8

/**
 * The rules of a leaderless round 1, in which every member prepares its own value without waiting for a proposal.
 * Honest members usually have the same value. Not in the paper: see docs/decisions/0019-consensus-on-duties.md.
 */
export class FirstRound {
  readonly #settings: Settings
  readonly #prepares: Tally
  readonly #effects: Effects
  /** Whether the round's timer was shortened, because no value has a quorum or members have left the round. */
  #isShortened = false

  constructor(settings: Settings, parts: { readonly prepares: Tally; readonly effects: Effects }) {
    this.#settings = settings
    this.#prepares = parts.prepares
    this.#effects = parts.effects
  }

  /** Returns whether all members propose in this round. */
  isLeaderless(round: number): boolean {
    return round === 1 && this.#settings.allPropose === true
  }

  /**
   * Returns whether all members have sent a prepare and no value has a quorum. The leader of round 2 then chooses. If a
   * quorum has sent prepares without agreeing and others are still missing, shortens the round's timer instead.
   */
  isSplit(round: number): boolean {
    const { size, quorum, self, firstRoundMs } = this.#settings
    if (!this.isLeaderless(round) || this.#prepares.get(1, self) === undefined) return false

    const prepareCount = this.#prepares.count(1)
    if (prepareCount < quorum || this.#prepares.findQuorum(1, quorum) !== undefined) return false
    if (prepareCount === size) return true
    if (!this.#isShortened) this.#effects.push({ kind: 'timer', round, afterMs: firstRoundMs * GRACE_FRACTION })
    this.#isShortened = true
    return false
  }

  /**
   * Shortens round 1, when this member has committed but another has already moved to round 2. The cluster may then be
   * stuck until the timeout: the members that moved can be fewer than the f + 1 that make the others follow, while
   * those that stayed are fewer than the quorum that a decision needs.
   */
  shorten(round: number): void {
    if (!this.isLeaderless(round) || this.#isShortened) return
    this.#isShortened = true
    this.#effects.push({ kind: 'timer', round, afterMs: this.#settings.firstRoundMs * GRACE_FRACTION })
  }

  /** Restarts a shortened timer with the full timeout, because a value has a quorum of prepares now. */
  restoreTimeout(round: number): void {
    if (this.#isShortened && round === 1) this.#effects.startTimer(round)
    this.#isShortened = false
  }
}
