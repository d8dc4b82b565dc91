import { hash } from 'node:crypto'
import type { Clock } from '#common/clock.ts'
import type { MemberIndex, Milliseconds, Root } from '#common/ids.ts'
import { QbftEngine } from './engine.ts'
import type { QbftIdentity, QbftResumption } from './identity.ts'
import type { Decision, QbftEffect, QbftFault, QbftMessage, QbftSettings } from './types.ts'

export type QbftSessionOptions = Pick<
  QbftSettings,
  | 'size'
  | 'quorum'
  | 'self'
  | 'getLeader'
  | 'isAway'
  | 'firstRoundMs'
  | 'maxRound'
  | 'roundsBeforeBackoff'
  | 'laterRoundMs'
  | 'allPropose'
  | 'isValid'
> & {
  readonly identity: QbftIdentity
  readonly clock: Clock
  readonly broadcast: (message: QbftMessage) => void
  readonly send: (to: MemberIndex, message: QbftMessage) => void
  readonly onDecided: (decision: Decision) => void
  /** Receives errors that a callback throws after an asynchronous signature, where no caller could catch them. */
  readonly onError: (error: unknown) => void
  readonly onFault: (fault: QbftFault) => void
  /**
   * Called when a round begins, and when it times out before a quorum has reached it. The caller should then call
   * `propose` with a fresh value.
   */
  readonly onRound: (round: number) => void
}

/** Returns the root of a value: SHA-256 of its bytes. */
export function computeValueRoot(value: Uint8Array): Root {
  return `0x${hash('sha256', value)}` as Root
}

/** Runs one QBFT instance: feeds the engine, and performs its effects with real timers, network and signer. */
export class QbftSession {
  readonly #options: QbftSessionOptions
  readonly #engine: QbftEngine
  #cancelTimer: () => void = () => {}
  /** The round for which `onRound` was last called. */
  #notifiedRound = 0
  #closed = false

  constructor(options: QbftSessionOptions) {
    this.#options = options
    this.#engine = new QbftEngine({ ...options, verify: options.identity.verify, computeRoot: computeValueRoot })
  }

  get decision(): Decision | undefined {
    return this.#engine.decision
  }

  /** Whether a statement waits for the signer. */
  get isSigning(): boolean {
    return this.#engine.isSigning
  }

  /** Enters the round that `QbftIdentity.resume` has returned. Messages before that are ignored. */
  start(resumption: QbftResumption): void {
    this.#step(() => this.#engine.start(resumption))
  }

  /** Sets this member's input value for the current round. */
  propose(value: Uint8Array): void {
    this.#step(() => this.#engine.propose(value))
  }

  /** Validates a rejected proposal again. Call it when something that `isValid` reads has changed. */
  reconsider(): void {
    this.#step(() => this.#engine.reconsider())
  }

  receive(from: MemberIndex, message: QbftMessage): void {
    this.#step(() => this.#engine.receive(from, message))
  }

  /** Stops the timer and all replies. A statement that is still being signed is not sent. */
  close(): void {
    this.#closed = true
    this.#cancelTimer()
  }

  #step(advance: () => readonly QbftEffect[]): void {
    if (!this.#closed) this.#perform(advance())
  }

  #perform(effects: readonly QbftEffect[]): void {
    for (const effect of effects) {
      switch (effect.kind) {
        case 'broadcast':
          this.#options.broadcast(effect.message)
          break
        case 'send':
          this.#options.send(effect.to, effect.message)
          break
        case 'sign':
          void this.#options.identity
            .sign(effect.statement, effect.certificate)
            .then((signature) => this.#step(() => this.#engine.signed(signature)))
            .catch(this.#options.onError)
          break
        case 'timer':
          this.#setTimer(effect)
          break
        case 'decided':
          this.#cancelTimer()
          this.#options.onDecided(effect.decision)
          break
        case 'fault':
          this.#options.onFault(effect)
          break
      }
    }
  }

  #setTimer({ round, afterMs }: { readonly round: number; readonly afterMs: number }): void {
    this.#cancelTimer()
    this.#cancelTimer = this.#after(afterMs, () => {
      // After a timeout `onRound` is called again, even if the engine stays in this round.
      this.#notifiedRound = 0
      return this.#engine.timeout(round)
    })
    // A restarted timer of the same round needs no new input value.
    if (this.#notifiedRound === round) return
    this.#notifiedRound = round
    this.#options.onRound(round)
  }

  #after(delayMs: number, advance: () => readonly QbftEffect[]): () => void {
    const { clock } = this.#options
    return clock.at((clock.now() + delayMs) as Milliseconds, () => this.#step(advance))
  }
}
