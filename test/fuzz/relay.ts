import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import type { Random } from '#test/support/simulation/random.ts'
import { mutate, mutateJson } from './mutations.ts'

/** Headers that belong to the answer as it came, not to the one that goes on. */
const OWN = ['content-length', 'content-encoding', 'transfer-encoding', 'connection', 'keep-alive']

/** An HTTP proxy. While `isCorrupting` is set, it corrupts most responses. */
export class CorruptingProxy {
  isCorrupting = false
  /** How many responses were corrupted. */
  mutated = 0
  readonly #target: string
  readonly #random: Random
  readonly #server: Server

  constructor(target: string, random: Random) {
    this.#target = target
    this.#random = random
    this.#server = createServer((request, response) => {
      this.#pass(request, response).catch(() => response.destroy())
    })
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  async start(): Promise<this> {
    await new Promise<void>((resolve) => this.#server.listen(0, '127.0.0.1', resolve))
    return this
  }

  stop(): void {
    this.#server.close()
    this.#server.closeAllConnections()
  }

  async #pass(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = 'GET', url = '/', headers } = request
    const disconnected = new AbortController()
    response.once('close', () => disconnected.abort())

    const forwarded = Object.entries(headers).filter(
      ([name]) => !['host', 'connection', 'content-length', 'accept-encoding'].includes(name),
    )
    const body = method === 'POST' ? { body: await text(request) } : {}
    const answer = await fetch(this.#target + url, {
      method,
      headers: Object.fromEntries(forwarded) as Record<string, string>,
      signal: disconnected.signal,
      ...body,
    })
    const back = Object.fromEntries([...answer.headers].filter(([name]) => !OWN.includes(name)))

    if (answer.headers.get('content-type')?.includes('event-stream')) {
      response.writeHead(answer.status, back)
      for await (const chunk of answer.body ?? []) response.write(this.#isSpoiling() ? this.#bytes(chunk) : chunk)
      return void response.end()
    }

    const honest = new Uint8Array(await answer.arrayBuffer())
    if (!this.#isSpoiling()) return void response.writeHead(answer.status, back).end(honest)
    this.mutated++
    this.#sendCorrupted(response, { status: answer.status, headers: back, body: honest })
  }

  #isSpoiling(): boolean {
    return this.isCorrupting && this.#random.chance(0.8)
  }

  #sendCorrupted(
    response: ServerResponse,
    { status, headers, body }: { status: number; headers: Record<string, string>; body: Uint8Array },
  ): void {
    const random = this.#random
    const kind = random.int(0, 19)
    if (kind === 0) response.destroy()
    else if (kind === 1) response.writeHead(random.pick([204, 400, 404, 429, 500, 503]), headers).end(body)
    else if (kind === 2) response.writeHead(200, { 'content-type': 'text/html' }).end('<html>502 Bad Gateway</html>')
    else if (kind <= 4) response.writeHead(status, headers).end(this.#bytes(body))
    else response.writeHead(status, headers).end(this.#json(body))
  }

  #bytes(body: Uint8Array): Uint8Array {
    return mutate(this.#random, body, [body])
  }

  #json(body: Uint8Array): string | Uint8Array {
    try {
      return JSON.stringify(mutateJson(this.#random, JSON.parse(Buffer.from(body).toString())))
    } catch {
      return this.#bytes(body)
    }
  }
}
