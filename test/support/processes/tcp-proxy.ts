import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'

/** A TCP connection to a server that can be silenced, unplugged and plugged in again, on one port. */
export class TcpProxy {
  readonly #target: { readonly host: string; readonly port: number }
  readonly #host: string
  readonly #sockets = new Set<Socket>()
  readonly #silenced = new WeakSet<Socket>()
  #server: Server | undefined
  #port: number
  /** How many connections it has accepted. */
  accepted = 0
  /** Whether new connections are silent from the start, as those of a tunnel whose far end is dead. */
  silencesNewConnections = false

  /** Takes the URL of the server, and the host and port on which the proxy listens. */
  constructor(url: string, { host = '127.0.0.1', port = 0 } = {}) {
    const target = new URL(url)
    this.#target = { host: target.hostname, port: Number(target.port) }
    this.#host = host
    this.#port = port
  }

  get url(): string {
    return `http://${this.#host}:${this.#port}`
  }

  async plugIn(): Promise<void> {
    const server = createServer((socket) => {
      this.accepted++

      const upstream = connect(this.#target)

      for (const [openSocket, other] of [
        [socket, upstream],
        [upstream, socket],
      ] as const) {
        this.#sockets.add(openSocket)
        openSocket.on('error', () => openSocket.destroy())
        openSocket.on('close', () => {
          this.#sockets.delete(openSocket)
          if (!this.#silenced.has(other)) other.destroy()
        })
        openSocket.pipe(other)
        if (this.silencesNewConnections) this.#silence(openSocket)
      }
    })
    server.listen(this.#port, this.#host)
    await once(server, 'listening')
    this.#port = (server.address() as AddressInfo).port
    this.#server = server
  }

  /** Makes the open connections drop everything for good. Neither end learns of it, or that the other end has closed. */
  silenceOpenConnections(): void {
    for (const socket of this.#sockets) this.#silence(socket)
  }

  #silence(socket: Socket): void {
    this.#silenced.add(socket)
    socket.allowHalfOpen = true
    socket.unpipe().resume()
  }

  async unplug(): Promise<void> {
    const server = this.#server
    if (server === undefined) return
    this.#server = undefined

    const closed = once(server, 'close')
    server.close()
    for (const socket of this.#sockets) socket.destroy()
    await closed
  }
}
