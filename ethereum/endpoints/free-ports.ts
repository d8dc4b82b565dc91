import { randomInt } from 'node:crypto'
import { type AddressInfo, createServer, type Server } from 'node:net'

const listening = (server: Server, host: string, port: number): Promise<number> =>
  new Promise((resolve, reject) => {
    server.once('error', reject)
    server.listen(port, host, () => resolve((server.address() as AddressInfo).port))
  })

/**
 * Throws if a port is in use: the execution client would end without a reason. `name` is the port's
 * option.
 */
export async function assertFree({ host, port, name }: { readonly host: string; readonly port: number; readonly name: string }) {
  const server = createServer()
  try {
    await listening(server, host, port)
  } catch (cause) {
    const taken = cause instanceof Error && 'code' in cause && cause.code === 'EADDRINUSE'
    const reason = taken ? 'it is taken' : String((cause as Error).message)
    throw new Error(`cannot listen on port ${port} of ${host}: ${reason}; give another ${name}, or 0 for any that is free`, { cause })
  } finally {
    await new Promise((resolve) => server.close(resolve))
  }
}

/**
 * Ports below the range that Linux, macOS and Windows give to outgoing connections. A connection
 * could take a port of that range before its server listens.
 */
const [FIRST, LAST] = [10_000, 32_000]

/** Returns free TCP ports, all different. Nothing reserves them. */
export async function freePorts(options: { readonly host: string; readonly count: number }): Promise<number[]> {
  const servers: Server[] = []
  const ports: number[] = []
  try {
    while (ports.length < options.count) {
      const server = createServer()
      const port = await listening(server, options.host, randomInt(FIRST, LAST)).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== 'EADDRINUSE') throw error
      })
      if (port === undefined) continue
      servers.push(server)
      ports.push(port)
    }
    return ports
  } finally {
    await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))))
  }
}
