import { once } from 'node:events'
import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { createServer as createHttpServer, request as requestHttp } from 'node:http'
import { type AddressInfo, connect, createServer, type Server } from 'node:net'
import { join } from 'node:path'
import { createServer as createTlsServer } from 'node:tls'
import { ENCRYPTION, onLines } from '#operator/adapters/remote-signer/channel.ts'
import { dialSigner } from '#operator/adapters/remote-signer/transport.ts'
import { sendJson } from '../adapters/http.ts'
import { nameBeaconRequest, nameRpcRequest } from './requests.ts'

export type FaultMode = 'fails' | 'hangs'

/** Returns the text of an injected error, by which the operator's status can be seen to name its cause. */
export const getMarker = (kind: string): string => `injected into ${kind}`

/** Stands between an operator or a signer and all that they use, and breaks the chosen kinds of request. */
export class FaultInjector {
  /** Every kind of request that has come by. */
  readonly seen = new Set<string>()
  readonly #hits = new Set<string>()
  readonly #servers: Server[] = []
  readonly #mode: FaultMode
  readonly #folder: string
  readonly #streams = new Set<() => void>()
  /** The broken kinds, each with what lets its hanging requests end. */
  readonly #broken = new Map<string, (() => void)[]>()

  /** @param folder is shared with `failing-disk.ts` */
  constructor(mode: FaultMode, folder: string) {
    this.#mode = mode
    this.#folder = folder
    mkdirSync(folder, { recursive: true })
    this.#writeDiskFaults()
  }

  /** The environment in which a process has the failing disk. */
  get env(): NodeJS.ProcessEnv {
    return { FAULTS_DIR: this.#folder, NODE_OPTIONS: `--import=${import.meta.resolve('./failing-disk.ts')}` }
  }

  /** Breaks a kind of request until `repair`. */
  inject(kind: string): void {
    this.#broken.set(kind, [])
    this.#hits.delete(kind)
    rmSync(join(this.#folder, kind.replace('disk ', 'hit-')), { force: true })
    this.#writeDiskFaults()
    if (kind === 'beacon eventstream') for (const cut of this.#streams) cut()
  }

  repair(kind: string): void {
    const hanging = this.#broken.get(kind) ?? []
    this.#broken.delete(kind)
    this.#writeDiskFaults()
    for (const release of hanging) release()
  }

  #writeDiskFaults(): void {
    const parts = [...this.#broken.keys()].flatMap((kind) => /^disk (.*)/.exec(kind)?.[1] ?? [])
    writeFileSync(join(this.#folder, 'next'), parts.join('\n'))
    renameSync(join(this.#folder, 'next'), join(this.#folder, 'broken'))
  }

  /** Returns whether a request of this kind has met its fault since `inject`. */
  wasHit(kind: string): boolean {
    return this.#hits.has(kind) || existsSync(join(this.#folder, kind.replace('disk ', 'hit-')))
  }

  close(): void {
    for (const server of this.#servers) server.close().unref()
  }

  /** Returns the URL of a proxy to an execution client or a beacon node. */
  async proxyHttp(target: 'client' | 'signer-client' | 'beacon', upstreamUrl: string): Promise<string> {
    const server = createHttpServer({ keepAliveTimeout: 120_000 }, (incoming, response) => {
      const { method = 'GET', url = '/', headers } = incoming

      const pass = (chunks: readonly Buffer[]): void => {
        const body = Buffer.concat(chunks)
        const call = target === 'beacon' ? undefined : JSON.parse(body.toString())
        const kind = `${target} ${call ? nameRpcRequest(target, call.method, call.params) : nameBeaconRequest(method, url)}`

        if (this.#isBroken(kind)) {
          const message = getMarker(kind)
          if (this.#mode === 'hangs') return void this.#broken.get(kind)?.push(() => response.destroy())
          if (call) sendJson(response, { jsonrpc: '2.0', id: call.id, error: { code: -32_603, message } })
          else sendJson(response, { code: 500, message }, 500)
          return
        }

        const upstream = requestHttp(new URL(url, upstreamUrl), { method, headers }, (reply) => {
          response.writeHead(reply.statusCode ?? 502, reply.headers).flushHeaders()
          reply.on('error', () => response.destroy()).pipe(response)
        })
        const cut = (): void => void response.destroy()
        if (kind === 'beacon eventstream') this.#streams.add(cut)
        response.on('close', () => {
          this.#streams.delete(cut)
          upstream.destroy()
        })
        upstream.on('error', cut).end(body)
      }

      incoming.toArray().then(pass, () => response.destroy())
    })
    return `http://127.0.0.1:${await this.#listen(server)}`
  }

  /** Returns the host and port of a proxy to a signer. */
  async proxySigner(port: number, accessKey: Uint8Array): Promise<string> {
    const server = createTlsServer({ ...ENCRYPTION, pskCallback: () => accessKey }, (socket) => {
      const upstream = dialSigner({ host: '127.0.0.1', port, accessKey }).socket
      socket
        .setNoDelay(true)
        .on('error', () => undefined)
        .on('close', () => upstream.destroy())
      upstream.on('close', () => socket.destroy())
      onLines(upstream, (line) => socket.write(`${line}\n`))
      onLines(socket, (line) => {
        const { id, call } = JSON.parse(line)
        const failure = { code: 'CALL_FAILED', message: getMarker(`signer ${call}`) }
        const refuse = (): void => void socket.write(`${JSON.stringify({ id, failure })}\n`)
        if (!this.#isBroken(`signer ${call}`)) upstream.write(`${line}\n`)
        else if (this.#mode === 'fails') refuse()
        else this.#broken.get(`signer ${call}`)?.push(refuse)
      })
    })
    return `127.0.0.1:${await this.#listen(server)}`
  }

  /** Returns the URL of a proxy to Redis. */
  async proxyRedis(port: number): Promise<string> {
    const server = createServer((socket) => {
      const upstream = connect(port, '127.0.0.1')
      for (const [one, other] of [
        [socket, upstream],
        [upstream, socket],
      ] as const)
        one.on('error', () => undefined).on('close', () => other.destroy())
      upstream.pipe(socket)
      socket.on('data', (chunk) => {
        const user = chunk.includes('openpools:lease')
          ? 'lease'
          : chunk.includes('openpools:jobs')
            ? 'queue'
            : undefined
        if (user === undefined || !this.#isBroken(`redis redis-${user}`)) upstream.write(chunk)
        else if (this.#mode === 'fails') socket.destroy()
        else this.#broken.get(`redis redis-${user}`)?.push(() => socket.destroy())
      })
    })
    return `redis://127.0.0.1:${await this.#listen(server)}`
  }

  #isBroken(kind: string): boolean {
    this.seen.add(kind)
    if (this.#broken.has(kind)) this.#hits.add(kind)
    return this.#broken.has(kind)
  }

  async #listen(server: Server): Promise<number> {
    this.#servers.push(server.on('connection', (socket) => socket.unref()))
    await once(server.listen(0, '127.0.0.1'), 'listening')
    return (server.address() as AddressInfo).port
  }
}
