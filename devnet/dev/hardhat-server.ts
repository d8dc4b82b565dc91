import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { Socket } from 'node:net'
import type { JsonRpcServer } from 'hardhat/types/network'

/** Node announces each connection that a server accepts on this channel. Hardhat does not expose its HTTP server. */
const ACCEPTED = 'net.server.socket'

/**
 * Starts Hardhat's JSON-RPC server, and returns its port and a `close` that cuts all connections. Hardhat's own waits
 * for every connection that has not sent a request yet, and both its forks and browsers keep such spare connections.
 */
export async function listen(server: JsonRpcServer): Promise<{ readonly port: number; close(): Promise<void> }> {
  const { port } = await server.listen()
  const sockets = new Set<Socket>()

  const track = (message: unknown): void => {
    const { socket } = message as { readonly socket: Socket }
    if (socket.localPort === port) sockets.add(socket.once('close', () => sockets.delete(socket)))
  }

  subscribe(ACCEPTED, track)
  return {
    port,
    close() {
      unsubscribe(ACCEPTED, track)
      for (const socket of sockets) socket.destroy()
      return server.close()
    },
  }
}
