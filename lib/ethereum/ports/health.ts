import type { Milliseconds } from '#common/ids.ts'

/**
 * State of a server that this node depends on.
 * - `unknown`: it has not responded since this node started
 * - `down`: it has stopped responding
 * - `behind`: it responds, but its head lags behind another server's
 * - `otherChain`: it is on a different chain
 */
export type EndpointState = 'unknown' | 'up' | 'down' | 'behind' | 'otherChain'

export type EndpointHealth = {
  /** The URL without credentials or tokens. */
  readonly name: string
  readonly state: EndpointState
  readonly since: Milliseconds
  readonly reason: string
}
