import type { circuitRelayServer, circuitRelayTransport } from '@libp2p/circuit-relay-v2'
import type { Libp2p } from 'libp2p'

// These types come from libp2p itself, because its package of interfaces is no direct dependency.
export type Connection = ReturnType<Libp2p['getConnections']>[number]
export type Stream = Awaited<ReturnType<Connection['newStream']>>
export type PeerId = Connection['remotePeer']
/** The parts of a host, which libp2p hands to each transport and service. */
export type Components = Parameters<ReturnType<typeof circuitRelayTransport>>[0] & Parameters<ReturnType<typeof circuitRelayServer>>[0]

/** Returns an object that is like `original`, except for some members. */
export function withMembers<T extends object>(original: T, members: { readonly [Name in keyof T]?: unknown }): T {
  const get = (target: T, name: string | symbol): unknown => {
    const member: unknown = Reflect.get(Object.hasOwn(members, name) ? members : target, name)
    return typeof member === 'function' ? member.bind(target) : member
  }
  return new Proxy(original, { get })
}

/**
 * Has `see` look at each piece that comes on a stream. The library gets it if that returns true.
 */
export function beforeData(stream: object, see: (bytes: number) => boolean): void {
  const receiving = stream as { onData(data: { readonly byteLength: number }): void }
  const pass = receiving.onData.bind(stream)
  receiving.onData = (data) => {
    if (see(data.byteLength)) pass(data)
  }
}
