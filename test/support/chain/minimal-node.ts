import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'

/**
 * Which minimal node to imitate.
 * - `old`: JSON alone, in both directions. It has no route or topic that replaces a deprecated one
 * - `new`: SSZ where it is wanted, without a content type. It has nothing that is deprecated
 */
export type Age = 'old' | 'new'

const LACKING: Readonly<Record<Age, RegExp>> = {
  old: /\/v2\/validator\/duties\/proposer\/|head_v2|\/attestation_data\?(?!.*committee_index)/,
  new: /\/v1\/validator\/duties\/proposer\/|topics=(.*,)?head(,|&|$)|\/v1\/node\/version/,
}
const STATE_BY_ROOT = /\/debug\/beacon\/states\/0x/
/** What a client cannot learn from the data. All else beside the data is left out. */
const NEEDED_FIELDS = ['data', 'dependent_root']
/** Values of the configuration that some clients do not serve. */
const OPTIONAL_VALUES: Readonly<Record<Age, RegExp>> = {
  old: /_BPS|^SLOT_DURATION_MS$|^CONFIG_NAME$/,
  new: /^SECONDS_PER_SLOT$/,
}
const PASSED_HEADERS = /^(accept|content-type|eth-.*)$/

export type MinimalNode = Awaited<ReturnType<typeof startMinimalNode>>

/**
 * Starts a proxy in front of a beacon node that serves only the minimum that the Beacon API requires, or that real
 * nodes and proxies are known to serve. Responses have no Eth-* headers, and states cannot be looked up by root.
 */
export async function startMinimalNode(target: string, age: Age) {
  async function pass(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = 'GET', url = '/' } = request
    const refuse = (status: number): void => void response.writeHead(status).end('no')
    const body = await buffer(request)
    const headers = Object.fromEntries(
      Object.entries(request.headers).filter(([name]) => PASSED_HEADERS.test(name)),
    ) as Record<string, string>
    if (method === 'POST' && request.headers['content-length'] === undefined) return refuse(411)
    if (LACKING[age].test(url)) return refuse(url.includes('?') ? 400 : 404)
    if (STATE_BY_ROOT.test(url)) return refuse(500)
    if (age === 'old' && headers['content-type'] === 'application/octet-stream') return refuse(415)
    if (age === 'old' && !url.includes('/events')) headers.accept = 'application/json'

    const disconnected = new AbortController()
    response.once('close', () => disconnected.abort())

    const answer = await fetch(target + url, {
      method,
      headers,
      signal: disconnected.signal,
      ...(method === 'POST' && { body }),
    })
    const type = answer.headers.get('content-type') ?? ''

    if (answer.ok && type.includes('json')) {
      const minimized = minimize((await answer.json()) as Record<string, unknown>, url)
      return void response
        .writeHead(answer.status, { 'content-type': 'application/json' })
        .end(JSON.stringify(minimized))
    }

    response.writeHead(answer.status, type.includes('event-stream') ? { 'content-type': type } : {}).flushHeaders()
    for await (const chunk of answer.body ?? []) response.write(chunk)
    response.end()
  }

  function minimize(json: Record<string, unknown>, url: string): unknown {
    const only = (all: object, isKept: (name: string) => boolean) =>
      Object.fromEntries(Object.entries(all).filter(([name]) => isKept(name)))
    if (url.endsWith('/config/spec'))
      return { data: only(json.data as object, (name) => !OPTIONAL_VALUES[age].test(name)) }
    return only(json, (name) => NEEDED_FIELDS.includes(name))
  }

  const server = createServer({ keepAliveTimeout: 120_000 }, (request, response) => {
    pass(request, response).catch(() => response.destroy())
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    stop(): void {
      server.close()
      server.closeAllConnections()
    },
  }
}
