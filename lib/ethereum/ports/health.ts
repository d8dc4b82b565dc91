import type { Milliseconds } from '#common/ids.ts'

/**
 * State of a server that this node depends on.
 * - `unknown`: no answer since this node started
 * - `down`: no answer any more
 * - `behind`: it answers, but its head lags behind that of another server
 * - `otherChain`: the server answers for another chain
 */
export type EndpointState = 'unknown' | 'up' | 'down' | 'behind' | 'otherChain'

export type EndpointHealth = {
  /** The URL without credentials or tokens. */
  readonly name: string
  readonly state: EndpointState
  readonly since: Milliseconds
  readonly reason: string
}
