import type { MemberIndex } from '#common/ids.ts'
import type { RoundChange } from './round-changes.ts'
import type { QbftEffect, QbftMessage, QbftSettings, SignedStatement } from './types.ts'
import { MAX_TIMEOUT_FACTOR } from './types.ts'

type Settings = Pick<
  QbftSettings,
  'size' | 'firstRoundMs' | 'roundsBeforeBackoff' | 'laterRoundMs' | 'getLeader' | 'isAway'
>

/** Collects the engine's effects (messages, timers, signing requests) in order. */
export class Effects {
  readonly #settings: Settings
  #effects: QbftEffect[] = []

  constructor(settings: Settings) {
    this.#settings = settings
  }

  push(effect: QbftEffect): void {
    this.#effects.push(effect)
  }

  /** Starts the timer of a round. As in the paper the timeout grows exponentially, but here only up to a cap. */
  startTimer(round: number): void {
    const { firstRoundMs, roundsBeforeBackoff = 1, laterRoundMs = firstRoundMs } = this.#settings
    const timeoutMs = round === 1 ? firstRoundMs : laterRoundMs * 2 ** Math.max(0, round - roundsBeforeBackoff)
    this.push({ kind: 'timer', round, afterMs: Math.min(timeoutMs, firstRoundMs * MAX_TIMEOUT_FACTOR) })
  }

  /** Like `startTimer`, but the round times out at once if its leader seems to be offline. */
  startLeaderTimer(round: number): void {
    const { isAway, getLeader, size } = this.#settings
    // Each leader is skipped only once. Otherwise Byzantine members that cut a few honest pairs could rush the cluster
    // through all rounds within seconds, and the last round never ends.
    if (round <= size && isAway?.(getLeader(round))) this.push({ kind: 'timer', round, afterMs: 0 })
    else this.startTimer(round)
  }

  broadcast(message: QbftMessage): void {
    this.push({ kind: 'broadcast', message })
  }

  /** Sends a prepare or a commit without a value. */
  broadcastVote(signed: SignedStatement): void {
    this.broadcast({ kind: 'statement', signed, roundChanges: [], prepares: [], value: undefined })
  }

  broadcastRoundChange(change: RoundChange): void {
    this.broadcast({ kind: 'statement', ...change, roundChanges: [] })
  }

  send(to: MemberIndex, message: QbftMessage): void {
    this.push({ kind: 'send', to, message })
  }

  /** Returns and clears the collected effects. */
  drain(): readonly QbftEffect[] {
    const effects = this.#effects
    this.#effects = []
    return effects
  }
}
