import type { Milliseconds } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import type { EndpointHealth, EndpointState } from '../ports/health.ts'

/** Keeps the state of one endpoint, and tells listeners about changes. */
export class HealthMonitor {
  #current: EndpointHealth
  readonly #listeners = new Set<(health: EndpointHealth) => void>()

  constructor({ name, state, reason }: Omit<EndpointHealth, 'since'>) {
    this.#current = { name, state, reason, since: Date.now() as Milliseconds }
  }

  get current(): EndpointHealth {
    return this.#current
  }

  set(state: EndpointState, reason: string): void {
    if (state === this.#current.state) {
      // Keep `since`, but show the latest reason.
      this.#current = { ...this.#current, reason }
      return
    }

    this.#current = { name: this.#current.name, state, reason, since: Date.now() as Milliseconds }
    for (const listener of this.#listeners) listener(this.#current)
  }

  /** Returns a function that removes the listener. */
  onChange(listener: (health: EndpointHealth) => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }
}

/** Why a server lags behind the others of its kind, and since when. */
export type Lag = Pick<EndpointHealth, 'since' | 'reason'>

/**
 * Returns a server's lag after a new check: undefined if there is no `reason`. A continuing lag keeps its start time.
 */
export const updateLag = (reason: string | undefined, before: Lag | undefined): Lag | undefined =>
  reason === undefined ? undefined : { reason, since: before?.since ?? (Date.now() as Milliseconds) }

/** Marks a server as `behind` if it is up and lags. */
export const withLag = (health: EndpointHealth, behind: Lag | undefined): EndpointHealth =>
  behind === undefined || health.state !== 'up' ? health : { ...health, ...behind, state: 'behind' }

/**
 * A server must be unhealthy for this long before it is logged, because a busy machine reads events late and sees short
 * false lags.
 */
const LOG_AFTER_MS = 10_000

/** Creates a function that logs when one of several servers stays unhealthy, and when it recovers. */
export function createHealthReport(kind: string, log: Log): (servers: readonly EndpointHealth[]) => void {
  const loggedStates = new Map<number, EndpointState>()

  return (servers) => {
    for (const [index, { name, state, since, reason }] of servers.entries()) {
      if ((loggedStates.get(index) ?? 'up') === state || (state !== 'up' && Date.now() - since < LOG_AFTER_MS)) continue
      loggedStates.set(index, state)
      if (state === 'up') log.info(`${kind} is healthy again`, { name })
      else log.warn(`${kind} is unhealthy`, { name, state, reason })
    }
  }
}
