import { hash } from 'node:crypto'
import type { MemberIndex, Milliseconds, Root } from '../../../client/ids.ts'
import type { Clock } from '../../../ethereum/core/ports/clock.ts'
import { QbftEngine } from './engine.ts'
import type { QbftIdentity } from './identity.ts'
import type { Decision, QbftEffect, QbftFault, QbftMessage, QbftSettings } from './types.ts'

export type QbftSessionOptions = Pick<
  QbftSettings,
  | 'size'
  | 'quorum'
  | 'self'
  | 'leaderOf'
  | 'isAway'
  | 'isPresent'
  | 'firstRoundMs'
  | 'evenRounds'
  | 'laterRoundMs'
  | 'allPropose'
  | 'followsLeader'
  | 'isValid'
> & {
  readonly identity: QbftIdentity
  readonly clock: Clock
  readonly broadcast: (message: QbftMessage) => void
  readonly send: (to: MemberIndex, message: QbftMessage) => void
  readonly onDecided: (decision: Decision) => void
  readonly onFault: (fault: QbftFault) => void
  /**
   * Called when a round begins, and when it is over before a quorum has come to it. `propose` is
   * needed again.
   */
  readonly onRound: (round: number) => void
}

/** Returns the root of a value: SHA-256 of its bytes. */
export function valueRoot(value: Uint8Array): Root {
  return `0x${hash('sha256', value)}` as Root
}

/** Runs one agreement: the engine with its timers and its messages. */
export class QbftSession {
  readonly #options: QbftSessionOptions
  readonly #engine: QbftEngine
  #cancelTimer: () => void = () => {}
  /** The round for which the own value was last requested. */
  #askedFor = 0
  #closed = false

  constructor(options: QbftSessionOptions) {
    this.#options = options
    const { sign, verify } = options.identity
    this.#engine = new QbftEngine({ ...options, sign, verify, rootOf: valueRoot })
  }

  get decision(): Decision | undefined {
    return this.#engine.decision
  }

  /** Enters round 1. After a restart it enters the round in which this member was. */
  start(): void {
    this.#step(() => this.#engine.start(this.#options.identity.resume()))
  }

  /** Sets this member's own value for the present round. */
  propose(value: Uint8Array): void {
    this.#step(() => this.#engine.propose(value))
  }

  /** Judges proposals again, because something that `isValid` reads has changed. */
  reconsider(): void {
    this.#step(() => this.#engine.reconsider())
  }

  receive(from: MemberIndex, message: QbftMessage): void {
    this.#step(() => this.#engine.receive(from, message))
  }

  /** Stops timers and answers. */
  close(): void {
    this.#closed = true
    this.#cancelTimer()
  }

  /**
   * Writes all records of a step to the disk, then does what the step asks for. If that fails, this
   * member is silent.
   */
  #step(advance: () => readonly QbftEffect[]): void {
    if (this.#closed) return
    const effects = this.#options.identity.durably(advance)
    if (effects === undefined) this.close()
    else this.#perform(effects)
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
      this.#askedFor = 0
      return this.#engine.timeout(round)
    })
    // A round can get more time. Its value stays.
    if (this.#askedFor === round) return
    this.#askedFor = round
    this.#options.onRound(round)
  }

  #after(pauseMs: number, advance: () => readonly QbftEffect[]): () => void {
    const { clock } = this.#options
    return clock.at((clock.now() + pauseMs) as Milliseconds, () => this.#step(advance))
  }
}
