import type { Milliseconds } from './ids.ts'

/** The time, as workflows see it. Tests and simulations use a clock of their own. */
export type Clock = {
  /** Milliseconds since the Unix epoch. */
  now(): Milliseconds
  /** Calls back once, at the given time or later. Returns a function that cancels it. */
  at(time: Milliseconds, callback: () => void): () => void
}
