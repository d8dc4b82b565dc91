import type { Milliseconds } from '../../../client/ids.ts'

/**
 * State of a server that this node depends on.
 * - `unknown`: no answer since this node started
 * - `down`: no answer any more
 * - `behind`: it answers, but another server of its kind is further
 * - `otherChain`: the server answers for another chain
 */
export type EndpointState = 'unknown' | 'up' | 'down' | 'behind' | 'otherChain'

export type EndpointHealth = {
  /** The address without anything secret. */
  readonly name: string
  readonly state: EndpointState
  readonly since: Milliseconds
  readonly reason: string
}
